"""The elections and leaders of a spool's latest seconds, at a cost that does not grow with the run.

Only the end of the file is read. The figures are those that the whole recording has for the span:
its elections that began at least a period ago, and the leaders of each of its ticks. The events
before it are unknown, so three rules stand in for them.

1. The span begins after a lead-in, in which any earlier start-up ends. The boards count as admitted
   in the first tick that was read.
2. A failed election rule stays failed until its board is replaced. The caller supplies the current
   faults. Those of a replaced board are unknown, so with a custom election, the span begins no
   earlier than the last admission.
3. Boards whose tick can restart may have lost the plant's time, after which no election is judged.
   They get only the figures of their leaders.
"""

from collections.abc import Mapping, Sequence
from dataclasses import fields
from pathlib import Path
from typing import NamedTuple

from decmesh.live.election_tally import ElectionTally
from decmesh.live.live_timeline import ElectionTotals
from decmesh.live.spool_frames import decoded, motionless_trajectory
from decmesh.live.spool_tail import Answers, SpoolTail
from decmesh.metrics.network.election_latency import election_latency
from decmesh.metrics.network.leader_count import LeaderCount, stretches
from decmesh.recording.epochs import Epochs, epochs
from decmesh.recording.late_boards import unchecked_ticks
from decmesh.recording.legs import leg_event, leg_scenario, receipt_shifts
from decmesh.recording.plant_time import has_own_clocks
from decmesh.recording.receipts import receipt_columns
from decmesh.recording.trajectory import Trajectory, frame_columns, frame_sources
from decmesh.text.leader_rows import leader_lines
from protocol.robot.biped import SIDES
from protocol.robot.events import Admission, BoardFault, Event
from protocol.robot.modules import Attach
from protocol.robot.scenario import Scenario
from protocol.robot.states import FaultCode
from protocol.wire.frames import NO_FRAME

LATEST_BYTES = 4 << 20
"""About ten seconds of three boards. A limit in bytes gives every robot a similar cost."""
OWN_CLOCKS = "not counted, because boards that count from their boot need the whole run"
Events = list[tuple[int, Event]]


class LatestTotals(NamedTuple):
    """The totals of each leg in a span of simulated time."""

    first_s: float
    end_s: float
    legs: list[ElectionTotals]


class _Excerpt(NamedTuple):
    """Consecutive ticks after the release."""

    scenario: Scenario
    first_tick: int
    answers: list[Answers]
    events: Events


def latest_totals(spool: Path, faults: Mapping[int, FaultCode]) -> LatestTotals | None:
    """Count the end of a spool; None if elections are disabled, or no tick follows the lead-in.

    `faults` has the current fault by board, and must not be newer than the spool. Raises OSError,
    or one of `INVALID` for invalid content.
    """
    excerpt = _read_end(spool)
    if excerpt is None or not excerpt.scenario.election.enabled or not (span := _span(excerpt)):
        return None
    scenario = excerpt.scenario
    excerpt = excerpt._replace(events=_earlier_events(excerpt, faults) + excerpt.events)
    legs = [
        _leg_totals(side, _leg_run(excerpt, leg), span)
        for leg, side in enumerate(SIDES if scenario.has_two_legs else ("",))
    ]
    return LatestTotals(span.start * scenario.run.tick_s, span.stop * scenario.run.tick_s, legs)


def _read_end(spool: Path) -> _Excerpt | None:
    with spool.open("rb") as file:
        tail = SpoolTail(file)
        if tail.read() is None or tail.scenario is None:
            return None
        tail.seek_latest(LATEST_BYTES)
        parts = [part for part in iter(tail.read, None) if part.answers]
    if not parts:
        return None
    warm_up_ticks = max(-parts[0].first_tick, 0)
    return _Excerpt(
        tail.scenario,
        parts[0].first_tick + warm_up_ticks,
        [answers for part in parts for answers in part.answers][warm_up_ticks:],
        [entry for part in parts for entry in part.events],
    )


def _span(excerpt: _Excerpt) -> range:
    """Return the ticks to count. They begin at a multiple of the period, after the first one."""
    scenario, period = excerpt.scenario, excerpt.scenario.election.period_ticks
    delay_ticks = max(board.lumped_delay_ticks for board in scenario.boards)
    first = excerpt.first_tick + max(delay_ticks + unchecked_ticks(scenario), period)
    if scenario.has_custom_election:
        admissions = (tick for tick, event in excerpt.events if isinstance(event, Admission))
        first = max([first, *admissions])
    return range(-(-first // period) * period, excerpt.first_tick + len(excerpt.answers))


def _earlier_events(excerpt: _Excerpt, faults: Mapping[int, FaultCode]) -> Events:
    """Return events that have the effect of those before the excerpt (rules 1 and 2)."""
    recorded = {event.board for _, event in excerpt.events if isinstance(event, BoardFault)}
    events: Sequence[Event] = [
        *(Admission(board, 1) for board in range(len(excerpt.scenario.boards))),
        *(BoardFault(board, code, "") for board, code in faults.items() if board not in recorded),
    ]
    return [(excerpt.first_tick, event) for event in events]


def _leg_run(excerpt: _Excerpt, leg: int) -> Trajectory:
    robot, boards = excerpt.scenario, excerpt.scenario.legs[leg]
    scenario = leg_scenario(robot, leg) if robot.has_two_legs else robot
    frames = [decoded(answers, boards) for answers in excerpt.answers]
    columns = frame_columns(frames, frame_sources(scenario), len(boards))
    if scenario.realtime is not None:
        columns |= receipt_columns(frames, [NO_FRAME] * len(boards))
        columns["receipts"] >>= receipt_shifts(robot, leg)
    events = [
        (tick, own)
        for tick, event in excerpt.events
        if isinstance(event, Admission | Attach | BoardFault)
        if (own := leg_event(event, boards)) is not None
    ]
    return motionless_trajectory(scenario, events, excerpt.first_tick, columns)


def _leg_totals(side: str, run: Trajectory, span: range) -> ElectionTotals:
    rows = slice(span.start - run.start_tick, None)
    found = stretches(span.start, run.state[rows], run.enabled[rows])
    count = LeaderCount(range(span.start, span.start)).extended(found, span.stop)
    lines = [*leader_lines(run.scenario, count, is_running=True, is_excerpt=True)]
    if has_own_clocks(run.scenario):
        return ElectionTotals(side, 0, {}, count, lines, omission=OWN_CLOCKS)
    election, tally, completed = run.scenario.election, ElectionTally(), epochs(run)
    assert completed is not None
    opened = completed.first_tick
    counts = (opened >= span.start) & (opened + election.period_ticks <= span.stop)
    part = Epochs(
        **{field.name: getattr(completed, field.name)[counts] for field in fields(Epochs)}
    )
    tally.add(election, part, election_latency(run, completed).agreement_ms[counts])
    due_epochs = max(span.stop // election.period_ticks + -span.start // election.period_ticks, 0)
    return ElectionTotals(side, tally.failed, tally.figures(due_epochs), count, lines)
