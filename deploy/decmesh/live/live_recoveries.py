"""The recovery times of a running robot, from the code that computes those of its final result.

That code evaluates a window of ticks, from just before the oldest repair whose recovery is awaited
to the newest tick of the spool. No frame is decoded while no recovery is awaited.
"""

from collections import defaultdict, deque
from collections.abc import Iterable, Sequence
from dataclasses import replace
from itertools import count

import numpy as np

from decmesh.live.event_feed import TimedEvent
from decmesh.live.spool_frames import Columns, decoded, motionless_trajectory
from decmesh.live.spool_tail import Answers, SpoolPart
from decmesh.metrics.injected.link_history import LinkHistory
from decmesh.metrics.network.plugs import PlugTiming
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.receipts import receipt_columns
from decmesh.recording.trajectory import Trajectory, frame_columns, frame_sources
from decmesh.text.fault_rows import Recovery, recoveries_of
from plant_server.body.stance import STANCE_COLUMNS
from protocol.robot.body_changes import Refit
from protocol.robot.event_text import Pair
from protocol.robot.events import (
    PERFECT,
    Admission,
    AnyDeparture,
    BoardFault,
    Command,
    Event,
    LinkChange,
    LinkCommand,
    LinkEvent,
    LinkRequest,
    Plug,
    Unplug,
    is_initial_admission,
    parameters_after,
)
from protocol.robot.link_traces import LinkTraces
from protocol.robot.modules import Attach, ModuleRejection
from protocol.robot.scenario import Scenario
from protocol.wire.frames import NO_FRAME

FRAMES_KEPT = 1_000_000
"""Bounds the memory and the cost of a recovery that never comes: 333 s with three boards."""
MARGIN_PERIODS = 3
"""No tick that is further from an election affects it, even with own timers."""
_Relevant = Command | LinkRequest | Refit | Admission | AnyDeparture | BoardFault | ModuleRejection


class LiveRecoveries:
    """Finds each recovery once. `expect` must get the events of a tick no later than `add`."""

    def __init__(self, scenario: Scenario) -> None:
        election = scenario.election
        self.awaited: set[int] = set()
        """The ticks of the repairs whose recovery is not known yet."""
        self._scenario, self._links = scenario, LinkHistory(scenario)
        self._history = _History(self._links.traces)
        margin_ticks = MARGIN_PERIODS * election.period_ticks + election.rounds
        self._window = _Window(scenario, margin_ticks)
        self._settling_ticks = _settling_ticks(scenario, margin_ticks)
        self._known: set[Recovery] = set()
        """The recoveries in the window that have been returned."""

    def expect(self, events: Iterable[TimedEvent]) -> None:
        """Await a recovery after each repair among the next events."""
        self.awaited.update(max(tick, 0) for tick, event in events if self._repairs(tick, event))

    def add(self, parts: Sequence[SpoolPart]) -> list[Recovery]:
        """Add the next ticks, and return the recoveries that they decide."""
        for part in parts:
            self._history.add(part.events)
            self._window.add(part.answers[max(-part.first_tick, 0) :])
        is_due = any(tick < self._window.end_tick for tick in self.awaited)
        found = self._decided() if is_due else []
        self._window.drop_before(min(self.awaited | {self._window.end_tick}))
        return found

    def _repairs(self, tick: int, event: Event) -> bool:
        if isinstance(event, LinkEvent):
            heals = len(self._links.heals)
            self._links.apply(tick, event)
            return len(self._links.heals) > heals and self._scenario.election.enabled
        if isinstance(event, Admission):
            return not is_initial_admission(tick, event)
        return isinstance(event, Plug | Attach)

    def _decided(self) -> list[Recovery]:
        """Evaluate the window, and stop awaiting the repairs that it decides."""
        first_tick = min(self.awaited)
        run = self._window.trajectory(self._history.events.values())
        metrics = RunMetrics(run)
        plugs = [plug for plug in metrics.plugs if plug.tick >= first_tick]
        heals = [heal for heal in metrics.heals if heal.tick >= first_tick]
        settled_tick = run.end_tick - self._settling_ticks
        gone = [plug for plug in plugs if _is_gone(run, plug, settled_tick)]
        found = recoveries_of(run, gone, []) if gone else []
        others = recoveries_of(run, [plug for plug in plugs if plug not in gone], heals)
        found += [each for each in others if each.is_complete and each.tick < settled_tick]
        undecided = [each for each in others if each not in found]
        limit_ticks = FRAMES_KEPT // len(run.joints)
        overdue = [
            each
            for each in undecided
            if not each.is_complete and each.tick + limit_ticks < run.end_tick
        ]
        within = f" within {limit_ticks * run.tick_s:.3g} s"
        found += [each._replace(text=each.text + within) for each in overdue]
        self.awaited = {each.repair_tick for each in undecided if each not in overdue} | {
            tick for tick in self.awaited if tick >= run.end_tick
        }
        new, self._known = [each for each in found if each not in self._known], {*found}
        return sorted(new)


def _settling_ticks(scenario: Scenario, margin_ticks: int) -> int:
    """Return the ticks after a decision in which a late board can still change it."""
    election = scenario.election
    if not election.enabled:
        return 0
    if election.has_own_timers:
        return margin_ticks
    is_punctual = not any(
        board.clock.overrun_ticks or board.clock.skew_ppm for board in scenario.boards
    )
    return 0 if scenario.realtime is None and is_punctual else election.period_ticks


def _is_gone(run: Trajectory, plug: PlugTiming, end_tick: int) -> bool:
    """Return whether the board of a plug was rejected, or has left for good before a tick."""
    if plug.module is None and plug.first_torque_s is not None:
        return False  # Its successor can complete the recovery.
    board, is_admitted = run.joints.index(plug.joint), False
    for tick, event in run.events:
        if not plug.tick <= tick < end_tick or getattr(event, "board", None) != board:
            continue
        if isinstance(event, Admission):
            is_admitted = True
        elif isinstance(event, AnyDeparture):
            # In realtime, the previous board can depart after the plug.
            if is_admitted or (tick > plug.tick and event.why != "unplugged"):
                return True
        elif isinstance(event, Plug | Unplug) and tick > plug.tick and not is_admitted:
            return True
    return plug.rejected is not None


class _History:
    """The events that a recovery can depend on. Each evaluation replays them.

    A trace has far too many steps for that. While its links have only the values of its samples,
    and no command intervenes, only the first and the newest step can start or end a fault.
    """

    def __init__(self, traces: LinkTraces) -> None:
        self.events: dict[int, TimedEvent] = {}
        """By a serial number."""
        self._traces, self._numbers = traces, count()
        self._plain_steps = defaultdict[tuple[Pair, ...], list[int]](list)
        """For the links of each trace, the numbers of those two steps."""

    def add(self, events: Iterable[TimedEvent]) -> None:
        for tick, event in events:
            if isinstance(event, _Relevant):
                self.events[number := next(self._numbers)] = tick, event
                if isinstance(event, LinkChange) and self._is_plain_step(tick, event):
                    steps = self._plain_steps[event.pairs]
                    if len(steps) > 1:
                        del self.events[steps.pop()]
                    steps.append(number)
                elif isinstance(event, LinkCommand):
                    self._plain_steps.clear()

    def _is_plain_step(self, tick: int, change: LinkChange) -> bool:
        traces = self._traces
        return traces.is_step(tick, change) and traces.is_measured(
            parameters_after(change, PERFECT)
        )


class _Window:
    """The frames of the newest ticks since the release. Each is decoded at most once."""

    def __init__(self, scenario: Scenario, margin_ticks: int) -> None:
        self.end_tick = 0
        self._scenario, self._margin_ticks = scenario, margin_ticks
        self._columns: Columns = {}
        self._answers = deque[Answers]()
        """The ticks after those of `_columns`."""
        self._previous = [NO_FRAME] * len(scenario.boards)
        """The last frames that have been decoded."""

    @property
    def _decoded_ticks(self) -> int:
        return len(self._columns.get("state", ()))

    @property
    def _start_tick(self) -> int:
        return self.end_tick - len(self._answers) - self._decoded_ticks

    def add(self, answers: Sequence[Answers]) -> None:
        self._answers += answers
        self.end_tick += len(answers)

    def drop_before(self, tick: int) -> None:
        """Keep only the ticks from the margin before a tick."""
        dropped = max(tick - self._margin_ticks - self._start_tick, 0)
        for _ in range(dropped - self._decoded_ticks):
            self._answers.popleft()
        self._columns = {name: column[dropped:] for name, column in self._columns.items()}

    def trajectory(self, events: Iterable[TimedEvent]) -> Trajectory:
        if self._answers:
            self._decode()
        run = motionless_trajectory(self._scenario, events, self._start_tick, self._columns)
        if self._scenario.has_two_legs:
            return replace(run, stance=np.broadcast_to(0.0, (run.ticks + 1, STANCE_COLUMNS)))
        return run

    def _decode(self) -> None:
        size = len(self._scenario.boards)
        frames = [decoded(answers, range(size)) for answers in self._answers]
        columns = frame_columns(frames, frame_sources(self._scenario), size)
        if self._scenario.realtime is not None:
            columns |= receipt_columns(frames, self._previous)
        for name, earlier in self._columns.items():
            columns[name] = np.concatenate([earlier, columns[name]])
        self._columns, self._previous = columns, frames[-1]
        self._answers.clear()
