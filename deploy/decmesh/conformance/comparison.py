"""Comparison of a program's replies with the expected ones, clause by clause.

Decoded values are compared instead of bytes, because a clause covers only some fields and a number
has several valid encodings. The optional tolerance is for firmware that computes in single
precision. It applies to floats only; integers must be equal.
"""

from contextlib import suppress
from enum import StrEnum
from math import isclose
from typing import Any, NamedTuple

from decmesh.conformance.clauses import Clause, ReplyValues
from decmesh.conformance.script import Cue, Reaction, Reply, Script, Step
from protocol.wire.frames import Observation, ProtocolError, decode
from protocol.wire.wire_features import missing_features

INPUTS = {
    Cue.ENROL: "enrolment",
    Cue.RECEIVE: "a link frame",
    Cue.OBSERVE: "an observation",
    Cue.END: "the end of the run",
    Cue.FREEZE: "suspension",
    Cue.PLANT_LOST: "loss of the plant",
}
RESPONSES = {
    Reaction.WAITS: "no response",
    Reaction.REQUESTS: "an enrolment request",
    Reaction.SENDS: "a torque frame",
    Reaction.STALLS: "a stall report",
    Reaction.RETRANSMITS: "a retransmission",
    Reaction.IGNORES: "no response (input ignored)",
    Reaction.EXITS: "a process exit",
    Reaction.RE_ENROLS: "a re-enrolment",
}
"""Names of the script's inputs and responses in failure messages."""


class ScriptRun(NamedTuple):
    """A program's responses to a script."""

    replies: tuple[Reply, ...]
    """One reply per step, up to the first of an unexpected kind."""
    response_times_s: tuple[float, ...] = ()
    """Time from each observation to its torque."""
    last_output: str = ""


class ClauseResult(StrEnum):
    """The possible results of checking a clause."""

    PASSED = "passed"
    FAILED = "failed"
    NOT_TRIED = "not tried"


class Verdict(NamedTuple):
    """The result of one clause, with its explanation."""

    clause: Clause
    result: ClauseResult
    detail: str = ""
    """The actual and expected values, or the reason why the clause was skipped."""
    sent: str = ""
    """The input frame that got a wrong reply, in hex."""


def check_clause(
    clause: Clause, script: Script, script_run: ScriptRun, *, tolerance: float = 0.0
) -> Verdict:
    """Compare a program's replies with the expected ones and return the clause's verdict."""
    for step, actual in zip(script.steps, script_run.replies, strict=False):
        if step.given.cue in clause.cues:
            difference = _reply_difference(clause, actual, step.expected, tolerance)
            if difference:
                last_line = script_run.last_output if actual.reaction is Reaction.EXITS else ""
                detail = f"{_describe_step(step)}: {difference}" + (
                    f"; last output: {last_line}" if last_line else ""
                )
                return Verdict(clause, ClauseResult.FAILED, detail, step.given.frame.hex())
    missed = script.steps[len(script_run.replies) :]
    if any(step.given.cue in clause.cues for step in missed):
        return Verdict(
            clause, ClauseResult.FAILED, "the test ended at an earlier unexpected response"
        )
    actual_counts = clause.counter_values(script_run.replies)
    expected_counts = clause.counter_values([step.expected for step in script.steps])
    detail = _difference(clause, actual_counts, expected_counts, tolerance)
    return Verdict(clause, ClauseResult.FAILED if detail else ClauseResult.PASSED, detail)


def _describe_step(step: Step) -> str:
    with suppress(ProtocolError):
        if step.given.cue is Cue.OBSERVE:
            return f"tick {decode(Observation, step.given.frame).tick}"
    return f"on {INPUTS[step.given.cue]}"


def _reply_difference(clause: Clause, actual: Reply, expected: Reply, tolerance: float) -> str:
    if actual.reaction is not expected.reaction:
        return f"got {RESPONSES[actual.reaction]}, expected {RESPONSES[expected.reaction]}"
    try:
        return _difference(clause, clause.values(actual), clause.values(expected), tolerance)
    except ProtocolError as error:
        return f"invalid frame: {error}"


def _difference(
    clause: Clause, actual: ReplyValues, expected: ReplyValues, tolerance: float
) -> str:
    for name, value in expected.items():
        if name not in actual:
            return f"{name} is missing, expected {value}"
        if not _same(actual[name], value, tolerance):
            lacking = missing_features(value, actual[name]) if name == "features" else None
            text = f"{name} is {actual[name]}, expected {value}" + f": {lacking}" * bool(lacking)
            cause = clause.causes.get(actual[name]) if clause.causes else None
            return f"{cause} ({text})" if cause else text
    return ""


def _same(actual: Any, expected: Any, tolerance: float) -> bool:
    if isinstance(actual, float) and isinstance(expected, float):
        return actual == expected or isclose(actual, expected, rel_tol=tolerance, abs_tol=tolerance)
    return bool(actual == expected)
