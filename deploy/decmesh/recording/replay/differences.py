"""Bit-exact comparison of a recording with its replay, to find the first difference.

The output of external boards comes from the recording itself, so this comparison cannot verify it.
"""

from collections.abc import Iterator, Sequence
from itertools import zip_longest
from struct import pack
from typing import Any, NamedTuple

from decmesh.recording.replay.deviation import Deviation
from decmesh.recording.replay.engine import ImpossibleRunError, Replay
from decmesh.recording.replay.replayed_tick import ReplayedTick
from decmesh.recording.replay.torque_comparison import NOTHING, Pair, answer_values, first_pair
from plant_server.body.foot_state import FootState
from plant_server.body.stance import STANCE_NAMES, Stance
from plant_server.session.record import NATURAL_ENDINGS, Outcome, TickRecord
from protocol.robot.events import BoardFault


class Difference(NamedTuple):
    """The first value of a recording that its replay does not reproduce."""

    tick: int
    name: str
    """Description of the value."""
    recorded: Any
    replayed: Any

    @property
    def json_fields(self) -> dict[str, Any]:
        """The difference for JSON output. Values are strings, because some are non-finite."""
        return {
            "tick": self.tick,
            "what": self.name,
            "recorded": repr(self.recorded),
            "replayed": repr(self.replayed),
        }

    def __str__(self) -> str:
        """Format the difference as one line."""
        return (
            f"tick {self.tick}: {self.name}: recorded {self.recorded!r}, replayed {self.replayed!r}"
        )


class MismatchError(Exception):
    """A replay has departed so far from its recording that it cannot continue."""


class TickComparison:
    """Replays ticks in lockstep; finds the first difference and the largest deviation."""

    def __init__(self) -> None:
        self.first: Difference | None = None
        self.deviation = Deviation()

    def step(self, replay: Replay, recorded: TickRecord) -> ReplayedTick:
        """Replay and compare one tick. Raises `MismatchError`."""
        if self.first and replay.twin.lockstep.plant.over:
            raise MismatchError
        try:
            replayed = replay.step(recorded)
        except ImpossibleRunError as error:
            impossible = Difference(recorded.tick, f"event ({error})", recorded.events, NOTHING)
            self.first = self.first or impossible
            raise MismatchError from error
        self.compare(replay, recorded, replayed.record)
        return replayed

    def compare(self, replay: Replay, recorded: TickRecord, replayed: TickRecord) -> None:
        """Compare one tick that has been replayed."""
        if not _same(recorded, replayed):
            self.deviation.add(recorded, replayed)
            self._note(recorded.tick, _tick_values(recorded, replayed, replay.twin.scenario.joints))

    def end(self, replay: Replay, outcome: Outcome) -> None:
        """Compare the outcome."""
        self._note(outcome.tick, _outcome_values(outcome, replay))

    def _note(self, tick: int, values: Iterator[Pair]) -> None:
        if self.first is None and (pair := first_pair(values)):
            self.first = Difference(tick, *pair)


def _same(recorded: TickRecord, replayed: TickRecord) -> bool:
    """Return whether two ticks are bit-identical. This is the fast path for most ticks."""
    return (
        recorded.tick == replayed.tick
        and recorded.answers == replayed.answers
        and recorded.events == replayed.events
        and _bits(recorded) == _bits(replayed)
    )


def _bits(record: TickRecord) -> bytes:
    numbers = (*record.angles_rad, *record.rates_rad_s, *record.torques_nm, *(record.foot or ()))
    numbers += record.stance.row if record.stance else ()
    return pack(f"<{len(numbers)}d", *numbers)


def _tick_values(
    recorded: TickRecord, replayed: TickRecord, joints: Sequence[str]
) -> Iterator[Pair]:
    """Yield every value of a tick, causes before their effects."""
    yield "tick", recorded.tick, replayed.tick
    for expected, actual in zip_longest(recorded.events, replayed.events, fillvalue=NOTHING):
        yield "event", _without_text(expected), _without_text(actual)
    for name in ("angles_rad", "rates_rad_s"):
        yield from _by_joint(name, getattr(recorded, name), getattr(replayed, name), joints)
    yield from _foot_values(recorded.foot, replayed.foot)
    yield from _stance_values(recorded.stance, replayed.stance)
    answers = zip_longest(joints, recorded.answers, replayed.answers, fillvalue=b"")
    for joint, recorded_frame, frame in answers:
        yield from answer_values(str(joint), bytes(recorded_frame), bytes(frame))
    yield from _by_joint("torques_nm", recorded.torques_nm, replayed.torques_nm, joints)


def _foot_values(recorded: FootState | None, replayed: FootState | None) -> Iterator[Pair]:
    if recorded or replayed:
        values = zip_longest(FootState._fields, recorded or (), replayed or (), fillvalue=NOTHING)
        yield from ((f"{name} of the foot", expected, actual) for name, expected, actual in values)


def _stance_values(recorded: Stance | None, replayed: Stance | None) -> Iterator[Pair]:
    if recorded or replayed:
        rows = (stance.row if stance else () for stance in (recorded, replayed))
        values = zip_longest(STANCE_NAMES, *rows, fillvalue=NOTHING)
        yield from (
            (f"{name} of the stance", expected, actual) for name, expected, actual in values
        )


def _without_text(event: object) -> object:
    """Drop the message of a fault: its wording depends on the versions of decmesh and Python."""
    return BoardFault(event.board, event.code, "") if isinstance(event, BoardFault) else event


def _by_joint(
    name: str, recorded: Sequence[float], replayed: Sequence[float], joints: Sequence[str]
) -> Iterator[Pair]:
    for joint, expected, actual in zip_longest(joints, recorded, replayed, fillvalue=NOTHING):
        yield f"{name} of {joint}", expected, actual


def _outcome_values(outcome: Outcome, replay: Replay) -> Iterator[Pair]:
    """Yield the values of the outcome. A run that ended by itself must do so in the replay too."""
    by_itself = outcome.ending in NATURAL_ENDINGS
    ended = replay.twin.lockstep.plant.outcome(
        outcome.wall_s, None if by_itself else outcome.ending
    )
    for name, expected, actual in zip(Outcome._fields, outcome, ended, strict=True):
        yield f"{name} of the outcome", expected, actual
    if by_itself:
        yield "the run is over", True, replay.twin.lockstep.plant.over
