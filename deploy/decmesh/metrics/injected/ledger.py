"""The ledger of a run: each fault that was requested, when it applied, or why it had no effect.

It is derived from the recorded events, so it includes the commands of control clients. A fault has
no effect if it met an obstacle (`obstacles`), if no realtime board sampled it (`missed_faults`), or
if the robot rested exactly (`rest`). A fault that outlasts an unfinished run might still have
acted, so it is not reported.
"""

from collections.abc import Iterator
from enum import StrEnum
from functools import cached_property
from typing import Any, NamedTuple

from decmesh.metrics.injected.history import fault_history
from decmesh.metrics.injected.intervals import NEVER, Interval, hull
from decmesh.metrics.injected.link_history import Heal, LinkFault
from decmesh.metrics.injected.lost_events import (
    event_name,
    leaderless_lines,
    lost_event_lines,
    pending_events,
)
from decmesh.metrics.injected.missed_faults import Sampling
from decmesh.metrics.injected.motor_faults import unreached_limits
from decmesh.metrics.injected.obstacles import MASKS, Effects, Obstacle, link_fault_name
from decmesh.metrics.injected.part_history import PartFault
from decmesh.metrics.injected.rest import first_holder_motion_tick, first_motion_tick, rests_through
from decmesh.metrics.injected.unplugs import UnplugTicks, uncommanded_unplugs, unplug_ticks
from decmesh.recording.leader_events import named_events
from decmesh.recording.realtime_times import RealtimeTimes
from decmesh.recording.trajectory import Trajectory
from plant_server.session.record import COMPLETE
from protocol.robot.event_text import EventFormatter
from protocol.robot.events import Command, LinkChange, MotorFault, Unplug
from protocol.robot.leader_events import LeaderEvent
from protocol.robot.scenario import ScenarioEvent

RESTED = "the robot rested exactly, which needs no control; add a push, or set initial_deg"
RESTED_SIDEWAYS = "the roll and yaw joints rested exactly; add a sideways push"
KEPT_RUNNING, NOT_EXECUTED = "the board kept running", "the run ended before its turn"
REACTION_S = 1.0
"""Motion that begins this soon after a sensor fault may be its delayed effect."""


class FaultKind(StrEnum):
    """The kind of an injected fault."""

    CUT = "cut"
    LINK = "link"
    """Any other link fault, such as loss or delay."""
    SENSOR = "sensor"
    MOTOR = "motor"
    OUTAGE = "outage"


class InjectedFault(NamedTuple):
    """One requested fault."""

    kind: FaultKind
    name: str
    """For example `the event at 1 s (knee: motor off)`."""
    command: Command
    board: int | None
    """None for a fault of links, and for one of a leader that was not found."""
    requested: Interval
    """It can end after the run, at the latest in the tick `NEVER`."""
    applied: Interval | None
    """From the first to the last tick of the run in which it reached its target; None if none."""
    without_effect: str | None = None
    """Why it is no evidence, and the fix. A fault can be applied, but meet a robot at rest."""

    @property
    def message(self) -> str:
        """The warning for a fault without effect."""
        return f"{self.name} had no effect: {self.without_effect}"


class Ledger:
    """The injected faults of a run. `times` are the traces of its realtime boards."""

    def __init__(self, run: Trajectory, times: RealtimeTimes | None = None) -> None:
        self._run, self._history = run, fault_history(run)
        self._effects, self._sampling = Effects(self._history, run.end_tick), Sampling(run, times)
        self._formatter = EventFormatter.from_scenario(run.scenario)

    @cached_property
    def faults(self) -> list[InjectedFault]:
        """All faults in order of their start, including those before a time range."""
        found = *self._links.values(), *self._parts(), *self._outages(), *self._pending()
        return sorted(map(self._concluded, found), key=lambda fault: fault.requested.first_tick)

    @property
    def applied(self) -> list[InjectedFault]:
        """The faults that reached their target."""
        return [fault for fault in self.faults if fault.applied]

    @property
    def without_effect(self) -> list[InjectedFault]:
        """The faults that are no evidence."""
        return [fault for fault in self.faults if fault.without_effect]

    @property
    def missed_outages(self) -> list[InjectedFault]:
        """The faults that `recovery_ms` should cover, but that never happened."""
        return [
            fault
            for fault in self.without_effect
            if not fault.applied
            and fault.without_effect not in MASKS
            and fault.board not in self._run.scenario.holders
            and (
                fault.kind in (FaultKind.CUT, FaultKind.OUTAGE)
                or (fault.kind is FaultKind.LINK and fault.requested.end_tick < NEVER)
            )
        ]

    @property
    def heals(self) -> list[Heal]:
        """The commands that ended or reduced an applied link fault."""
        applied = {fault for fault, entry in self._links.items() if entry.applied}
        return [heal for heal in self._history.links.heals if not applied.isdisjoint(heal.faults)]

    @property
    def incidental_messages(self) -> set[str]:
        """The warnings that a search causes by placing faults, and that are not its findings."""
        reasons = *MASKS, Obstacle.EMPTY_SOCKET, RESTED, RESTED_SIDEWAYS
        messages = {fault.message for fault in self.faults if fault.without_effect in reasons}
        return messages.union(leaderless_lines(*named_events(self._run.scenario, self._run.events)))

    def lost_lines(self) -> list[tuple[str | None, str]]:
        """Return the joint and the warning of each fault or other event without effect."""
        run = self._run
        ignored = lost_event_lines(run.scenario, run.events, complete=run.ending == COMPLETE)
        lines = dict.fromkeys(
            (None if fault.board is None else run.joints[fault.board], fault.message)
            for fault in self.without_effect
            if fault.without_effect not in (KEPT_RUNNING, NOT_EXECUTED)  # These are in `ignored`.
        )
        return [*((None, line) for line in ignored), *lines]

    @cached_property
    def _links(self) -> dict[LinkFault, InjectedFault]:
        return {
            fault: InjectedFault(
                FaultKind.CUT if fault.aspect == "cut" else FaultKind.LINK,
                link_fault_name(self._formatter, fault),
                fault.command,
                None,
                Interval(fault.tick, max(fault.end_ticks.values())),
                *_outcome(effect, self._sampling.why_no_frame(fault)),
            )
            for fault, effect in self._effects.of_links().items()
        }

    def _parts(self) -> Iterator[InjectedFault]:
        run, unreached = self._run, dict(unreached_limits(self._run))
        histories: list[Any] = [*self._history.motors, *self._history.sensors]
        for fault in (
            each for part in histories for each in part.faults if each.tick < run.end_tick
        ):
            entry, board = self._part(fault), fault.command.board
            if fault.command.fault == "weak" and board in unreached:
                name = f"the weak motor of {run.joints[board]}"
                entry = entry._replace(name=name, without_effect=unreached[board])
            yield entry

    def _part(self, fault: PartFault[Any]) -> InjectedFault:
        command, selected = fault.command, hull(ticks for ticks, _ in fault.selections)
        is_motor = isinstance(command, MotorFault)
        cleared_tick = selected.end_tick if selected else NEVER
        unsampled = None if is_motor else self._sampling.why_unsampled(command.board, selected)
        return InjectedFault(
            FaultKind.MOTOR if is_motor else FaultKind.SENSOR,
            self._name(fault.tick, command),
            command,
            command.board,
            Interval(fault.tick, fault.tick + command.ticks if command.ticks else cleared_tick),
            *_outcome(self._effects.of_part(fault), unsampled),
        )

    def _outages(self) -> Iterator[InjectedFault]:
        run = self._run
        for position, unplug in unplug_ticks(run.scenario, run.events).items():
            _, command = run.events[position]
            assert isinstance(command, Unplug)
            yield self._outage(command, unplug)
        for board, unplug in uncommanded_unplugs(run.scenario, run.events):
            yield self._outage(Unplug(board), unplug)

    def _outage(self, command: Unplug, unplug: UnplugTicks) -> InjectedFault:
        effect: Interval | str = KEPT_RUNNING
        if unplug.departed is not None:
            effect = Interval(unplug.departed, unplug.admitted or self._run.end_tick)
        tick = unplug.requested
        name, ticks = self._name(tick, command), Interval(tick, unplug.plugged or NEVER)
        return InjectedFault(
            FaultKind.OUTAGE, name, command, command.board, ticks, *_outcome(effect)
        )

    def _pending(self) -> Iterator[InjectedFault]:
        """Yield the cuts and outages that were still in the plant's queue at the end."""
        scenario = self._run.scenario
        for event in pending_events(scenario, self._run.events):
            ticks = Interval(event.tick, NEVER)
            if isinstance(event, LeaderEvent):
                if isinstance(unplug := event.action.command, Unplug):
                    name = event_name(self._formatter, event)
                    yield InjectedFault(
                        FaultKind.OUTAGE, name, unplug, None, ticks, None, NOT_EXECUTED
                    )
                continue
            command = event.command
            if isinstance(command, Unplug) and command.board not in scenario.sockets:
                kind, board = FaultKind.OUTAGE, command.board
            elif isinstance(command, LinkChange) and command.changes.get("cut"):
                kind, board = FaultKind.CUT, None
            else:
                continue
            name = self._name(event.tick, command)
            yield InjectedFault(kind, name, command, board, ticks, None, NOT_EXECUTED)

    def _concluded(self, fault: InjectedFault) -> InjectedFault:
        """Apply the rules that depend on the whole run."""
        run = self._run
        if run.ending != COMPLETE:
            is_open = not fault.applied and fault.requested.end_tick >= run.end_tick
            return fault._replace(without_effect=None) if is_open else fault
        # Constant loss or delay describes the network, and is not a test of the body.
        is_condition = fault.kind is FaultKind.LINK and (
            fault.requested == (0, NEVER)
            or (fault.requested.first_tick == 0 and bool(self._history.links.traces.steps))
        )
        if not fault.applied or fault.without_effect or is_condition or run.start_tick:
            return fault
        tick = fault.applied.end_tick
        if fault.kind is FaultKind.SENSOR:
            tick += round(REACTION_S / run.tick_s)
        if rests_through(tick, self._moves_from, run.tick_s):
            return fault._replace(without_effect=RESTED)
        is_holder = fault.board in run.scenario.holders
        if is_holder and rests_through(tick, self._holders_move_from, run.tick_s):
            return fault._replace(without_effect=RESTED_SIDEWAYS)
        return fault

    @cached_property
    def _moves_from(self) -> int | None:
        return first_motion_tick(self._run)

    @cached_property
    def _holders_move_from(self) -> int | None:
        return first_holder_motion_tick(self._run)

    def _name(self, tick: int, command: Command) -> str:
        return event_name(self._formatter, ScenarioEvent(tick, command))


def _outcome(
    effect: Interval | str, missed: str | None = None
) -> tuple[Interval | None, str | None]:
    """Return `applied` and `without_effect`."""
    if isinstance(effect, str):
        return None, effect
    return (None, missed) if missed else (effect, None)
