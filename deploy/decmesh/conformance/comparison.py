"""What a program's answers say of a clause: kept, broken and where, or not tried.

Rule 1: values are compared, not bytes: a clause is about some fields, and a number that is written
        in another way is the same number.
Rule 2: with a tolerance, numbers with a point may differ by so much, for firmware that reckons in
        single precision. Whole numbers may not.
"""

from contextlib import suppress
from enum import StrEnum
from math import isclose
from typing import Any, NamedTuple

from decmesh.conformance.clauses import Clause, Said
from decmesh.conformance.script import Cue, Reaction, Reply, Script, Step
from protocol.wire.frames import Observation, ProtocolError, decode

INPUTS = {
    Cue.ENROL: "enrolment",
    Cue.HEAR: "a link frame",
    Cue.OBSERVE: "an observation",
    Cue.END: "the end of the run",
    Cue.FREEZE: "suspension",
    Cue.PLANT_GOES: "loss of the plant",
}
RESPONSES = {
    Reaction.WAITS: "no response",
    Reaction.ASKS: "an enrolment request",
    Reaction.SAYS: "a torque frame",
    Reaction.STALLS: "a stall report",
    Reaction.SAYS_AGAIN: "a retransmission",
    Reaction.IGNORES: "no response (input ignored)",
    Reaction.LEAVES: "a process exit",
    Reaction.BEGINS_ANEW: "a re-enrolment",
}
"""Names of the script's inputs and responses in failure messages."""


class Performance(NamedTuple):
    """What a program made of a script."""

    replies: tuple[Reply, ...]
    """To each step, until one is of another kind than is due."""
    answer_s: tuple[float, ...] = ()
    """From observations to their torques."""
    last_words: str = ""


class ClauseResult(StrEnum):
    """What came out for a clause."""

    PASSED = "passed"
    FAILED = "failed"
    NOT_TRIED = "not tried"


class Verdict(NamedTuple):
    """What came out for a clause, and why."""

    clause: Clause
    result: ClauseResult
    why: str = ""
    """What came and what was due, or why it was not tried."""
    sent: str = ""
    """The frame that was answered wrongly, in hex."""


def judged(
    clause: Clause, script: Script, performance: Performance, *, tolerance: float = 0.0
) -> Verdict:
    """Compare what a program did with what is due."""
    for step, came in zip(script.steps, performance.replies, strict=False):
        if step.given.cue in clause.cues:
            difference = _compared(clause, came, step.due, tolerance)
            if difference:
                words = performance.last_words if came.reaction is Reaction.LEAVES else ""
                why = f"{_where(step)}: {difference}" + (f"; last output: {words}" if words else "")
                return Verdict(clause, ClauseResult.FAILED, why, step.given.frame.hex())
    missed = script.steps[len(performance.replies) :]
    if any(step.given.cue in clause.cues for step in missed):
        return Verdict(
            clause, ClauseResult.FAILED, "the test ended at an earlier unexpected response"
        )
    told = clause.counted(performance.replies)
    due = clause.counted([step.due for step in script.steps])
    why = _difference(told, due, tolerance)
    return Verdict(clause, ClauseResult.FAILED if why else ClauseResult.PASSED, why)


def _where(step: Step) -> str:
    with suppress(ProtocolError):
        if step.given.cue is Cue.OBSERVE:
            return f"tick {decode(Observation, step.given.frame).tick}"
    return f"on {INPUTS[step.given.cue]}"


def _compared(clause: Clause, came: Reply, due: Reply, tolerance: float) -> str:
    if came.reaction is not due.reaction:
        return f"got {RESPONSES[came.reaction]}, expected {RESPONSES[due.reaction]}"
    try:
        return _difference(clause.values(came), clause.values(due), tolerance)
    except ProtocolError as error:
        return f"invalid frame: {error}"


def _difference(came: Said, due: Said, tolerance: float) -> str:
    for name, value in due.items():
        if name not in came:
            return f"{name} is missing, expected {value}"
        if not _same(came[name], value, tolerance):
            return f"{name} is {came[name]}, expected {value}"
    return ""


def _same(one: Any, other: Any, tolerance: float) -> bool:
    if isinstance(one, float) and isinstance(other, float):
        return one == other or isclose(one, other, rel_tol=tolerance, abs_tol=tolerance)
    return bool(one == other)
