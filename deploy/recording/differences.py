"""Where a recording and its replay differ first, value by value and to the bit.

Rule: what foreign boards said is compared with nothing: it comes from the recording itself.
"""

from collections.abc import Callable, Iterator, Sequence
from itertools import zip_longest
from struct import pack
from typing import Any, NamedTuple

from deploy.recording.answers import NOTHING, Pair, answer_values, first_pair
from deploy.recording.custom import RecordedParts
from deploy.recording.deviation import Deviation
from deploy.recording.foreign import ForeignBoards
from deploy.recording.replay import Replay, UnplayableError
from deploy.upgrade.origin import Origin
from module_agent.assembly import CustomParts
from plant_server.session.record import BY_ITSELF, Outcome, TickRecord
from plant_server.spool.spool import Spool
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


def first_difference(
    spool: Spool,
    on_tick: Callable[[int], None],
    custom: CustomParts | None = None,
    foreign: ForeignBoards | None = None,
    deviation: Deviation | None = None,
) -> Difference | None:
    """Play a recording again to its end; None if every value is the same.

    `custom` makes what is from outside; None: that stands as it was recorded. `foreign` then knows
    what foreign boards have said that ours would not have. With `deviation`, the replay continues
    after the first difference and measures it.
    """
    scenario = spool.scenario
    replay = Replay(
        scenario,
        custom or RecordedParts(spool),
        foreign or ForeignBoards(spool),
        origin=Origin(spool.facts),
    )
    first = None
    for recorded in spool.ticks:
        try:
            played = replay.play(recorded).record
        except UnplayableError as error:
            return first or Difference(recorded.tick, f"event ({error})", recorded.events, NOTHING)
        if not _same(recorded, played):
            if first is None:
                found = first_pair(_tick_values(recorded, played, scenario.joints))
                first = found and Difference(recorded.tick, *found)
            if deviation is not None:
                deviation.add(recorded, played)
            if first and (deviation is None or replay.twin.lockstep.plant.over):
                break
        on_tick(recorded.tick)
    if first or spool.outcome is None:
        return first
    found = first_pair(_outcome_values(spool.outcome, replay))
    return found and Difference(spool.outcome.tick, *found)


def _same(recorded: TickRecord, played: TickRecord) -> bool:
    """Whether two ticks are equal, bytes and all; most are, and this is quick."""
    return (
        recorded.tick == played.tick
        and recorded.answers == played.answers
        and recorded.events == played.events
        and _bits(recorded) == _bits(played)
    )


def _bits(record: TickRecord) -> bytes:
    numbers = (*record.angles_rad, *record.rates_rad_s, *record.torques_nm)
    return pack(f"<{len(numbers)}d", *numbers)


def _tick_values(recorded: TickRecord, played: TickRecord, joints: Sequence[str]) -> Iterator[Pair]:
    """Every value of a tick, in the order in which one follows from another."""
    yield "tick", recorded.tick, played.tick
    for past, now in zip_longest(recorded.events, played.events, fillvalue=NOTHING):
        yield "event", _without_text(past), _without_text(now)
    for name in ("angles_rad", "rates_rad_s"):
        yield from _by_joint(name, getattr(recorded, name), getattr(played, name), joints)
    answers = zip_longest(joints, recorded.answers, played.answers, fillvalue=b"")
    for joint, past_frame, frame in answers:
        yield from answer_values(str(joint), bytes(past_frame), bytes(frame))
    yield from _by_joint("torques_nm", recorded.torques_nm, played.torques_nm, joints)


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
