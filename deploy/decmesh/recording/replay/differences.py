"""Where a recording and its replay differ first, value by value and to the bit.

Rule: what foreign boards said is compared with nothing: it comes from the recording itself.
"""

from collections.abc import Iterator, Sequence
from itertools import zip_longest
from struct import pack
from typing import Any, NamedTuple

from decmesh.recording.replay.deviation import Deviation
from decmesh.recording.replay.engine import ImpossibleRunError, Replay, ReplayedTick
from decmesh.recording.replay.torque_comparison import NOTHING, Pair, answer_values, first_pair
from plant_server.body.foot_state import FootState
from plant_server.session.record import BY_ITSELF, Outcome, TickRecord
from protocol.robot.events import BoardFault


class Difference(NamedTuple):
    """The first value of a recording that its replay does not give."""

    tick: int
    what: str
    """Which value, in words."""
    recorded: Any
    replayed: Any

    @property
    def facts(self) -> dict[str, Any]:
        """The same for a program; values as text, for some are no numbers to JSON."""
        return {
            "tick": self.tick,
            "what": self.what,
            "recorded": repr(self.recorded),
            "replayed": repr(self.replayed),
        }

    def __str__(self) -> str:
        """Name it as a line for people."""
        return (
            f"tick {self.tick}: {self.what}: recorded {self.recorded!r}, replayed {self.replayed!r}"
        )


class MismatchError(Exception):
    """A replay has departed so far from its recording that it cannot continue."""


class TickComparison:
    """Replays ticks in lockstep; finds the first difference and the largest deviation."""

    def __init__(self) -> None:
        self.first: Difference | None = None
        self.deviation = Deviation()

    def play(self, replay: Replay, recorded: TickRecord) -> ReplayedTick:
        """Replay and compare one tick. Raises `MismatchError`."""
        if self.first and replay.twin.lockstep.plant.over:
            raise MismatchError
        try:
            played = replay.play(recorded)
        except ImpossibleRunError as error:
            impossible = Difference(recorded.tick, f"event ({error})", recorded.events, NOTHING)
            self.first = self.first or impossible
            raise MismatchError from error
        if not _same(recorded, played.record):
            self.deviation.add(recorded, played.record)
            joints = replay.twin.scenario.joints
            self._note(recorded.tick, _tick_values(recorded, played.record, joints))
        return played

    def end(self, replay: Replay, outcome: Outcome) -> None:
        """Compare the outcome."""
        self._note(outcome.tick, _outcome_values(outcome, replay))

    def _note(self, tick: int, values: Iterator[Pair]) -> None:
        if self.first is None and (found := first_pair(values)):
            self.first = Difference(tick, *found)


def _same(recorded: TickRecord, played: TickRecord) -> bool:
    """Whether two ticks are equal, bytes and all; most are, and this is quick."""
    return (
        recorded.tick == played.tick
        and recorded.answers == played.answers
        and recorded.events == played.events
        and _bits(recorded) == _bits(played)
    )


def _bits(record: TickRecord) -> bytes:
    numbers = (*record.angles_rad, *record.rates_rad_s, *record.torques_nm, *(record.foot or ()))
    return pack(f"<{len(numbers)}d", *numbers)


def _tick_values(recorded: TickRecord, played: TickRecord, joints: Sequence[str]) -> Iterator[Pair]:
    """Every value of a tick, in the order in which one follows from another."""
    yield "tick", recorded.tick, played.tick
    for past, now in zip_longest(recorded.events, played.events, fillvalue=NOTHING):
        yield "event", _without_text(past), _without_text(now)
    for name in ("angles_rad", "rates_rad_s"):
        yield from _by_joint(name, getattr(recorded, name), getattr(played, name), joints)
    yield from _foot_values(recorded.foot, played.foot)
    answers = zip_longest(joints, recorded.answers, played.answers, fillvalue=b"")
    for joint, past_frame, frame in answers:
        yield from answer_values(str(joint), bytes(past_frame), bytes(frame))
    yield from _by_joint("torques_nm", recorded.torques_nm, played.torques_nm, joints)


def _foot_values(recorded: FootState | None, played: FootState | None) -> Iterator[Pair]:
    if recorded or played:
        values = zip_longest(FootState._fields, recorded or (), played or (), fillvalue=NOTHING)
        yield from ((f"{name} of the foot", past, now) for name, past, now in values)


def _without_text(event: object) -> object:
    """Drop the message of a fault: its wording depends on the versions of decmesh and Python."""
    return BoardFault(event.board, event.code, "") if isinstance(event, BoardFault) else event


def _by_joint(
    name: str, recorded: Sequence[float], played: Sequence[float], joints: Sequence[str]
) -> Iterator[Pair]:
    for joint, past, now in zip_longest(joints, recorded, played, fillvalue=NOTHING):
        yield f"{name} of {joint}", past, now


def _outcome_values(outcome: Outcome, replay: Replay) -> Iterator[Pair]:
    """How it ended: a run that came to its own end must have come to it here too."""
    by_itself = outcome.ending in BY_ITSELF
    ended = replay.twin.lockstep.plant.outcome(
        outcome.wall_s, None if by_itself else outcome.ending
    )
    for name, past, now in zip(Outcome._fields, outcome, ended, strict=True):
        yield f"{name} of the outcome", past, now
    if by_itself:
        yield "the run is over", True, replay.twin.lockstep.plant.over
