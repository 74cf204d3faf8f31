"""The only replay of a run's fault commands, which the fault log and the timeline read.

It depends only on the scenario and the events, so all views of a run's rows share one history. Its
intervals are not limited to the run: readers clip them.
"""

from collections import deque
from functools import cached_property
from operator import attrgetter
from typing import NamedTuple, assert_never

from decmesh.metrics.injected.boots import Boot, find_boots, starting_ticks
from decmesh.metrics.injected.intervals import NEVER, Interval, hull_within
from decmesh.metrics.injected.link_history import LinkHistory, link_history
from decmesh.metrics.injected.part_history import PartHistory
from decmesh.metrics.injected.unplugs import Timeline
from decmesh.recording.event_range import EventRange
from protocol.robot.body_changes import BodyCommand, Refit
from protocol.robot.events import (
    Admission,
    AnyDeparture,
    Command,
    HotPlug,
    LinkCommand,
    LinkParameters,
    MotorFault,
    PartCommand,
    Perturbation,
    ReferenceChange,
    SensorFault,
)
from protocol.robot.link_stack import Pair
from protocol.robot.modules import PLACEHOLDER
from protocol.robot.motor_stack import MotorStack
from protocol.robot.scenario import Scenario
from protocol.robot.sensor_stack import SensorStack


class MotorInterval(NamedTuple):
    """The ticks from `first_tick` to before `end_tick`, in which a command's fault applied."""

    first_tick: int
    end_tick: int
    command: MotorFault


class Outage(NamedTuple):
    """The ticks in which a joint had no board. Unplugging a socket only detaches its module."""

    first_tick: int
    end_tick: int
    board: int
    why: str


class FaultHistory:
    """The state of the links, motors, sensors and boards over time. Lists are by board."""

    def __init__(self, scenario: Scenario, events: Timeline) -> None:
        self.scenario, self.events = scenario, events
        self.motors = [PartHistory[MotorFault](MotorStack()) for _ in scenario.boards]
        self.sensors = [
            PartHistory[SensorFault](SensorStack(scenario.sensor_names(board)))
            for board in range(len(scenario.boards))
        ]
        self.presence: list[list[Interval]] = [[] for _ in scenario.boards]
        self.outages: list[Outage] = []
        """In order of their end."""
        self.disturbances: list[tuple[int, Perturbation | ReferenceChange | Refit]] = []
        """The events that act on the body without being faults, each with its tick."""
        self._replay_commands()
        self._replay_boards()

    @cached_property
    def links(self) -> LinkHistory:
        """The history of the links. With a trace, it takes far longer than the others."""
        return link_history(self.scenario, self.events)

    @cached_property
    def link_intervals(self) -> dict[Pair, list[tuple[int, int, LinkParameters, int]]]:
        """The `RequestedLinks.intervals` of each link. Links with one history share a list."""
        alike = self.links.representatives()
        intervals = {pair: [*self.links.requests.intervals(pair)] for pair in {*alike.values()}}
        return {pair: intervals[alike[pair]] for pair in alike}

    @cached_property
    def motor_intervals(self) -> list[list[MotorInterval]]:
        """The faults of each motor in order. Adjacent intervals of equal commands are merged."""
        return [_motor_intervals(motor) for motor in self.motors]

    @cached_property
    def boots(self) -> list[list[Boot]]:
        """The boots of each board in order, one for each plug."""
        return find_boots(self.scenario, self.events)

    @cached_property
    def starting(self) -> list[list[Interval]]:
        """The ticks in which each board had been plugged in, but was not yet admitted."""
        return [starting_ticks(boots) for boots in self.boots]

    def is_starting(self, board: int, tick: int) -> bool:
        """Return whether a board was in a boot."""
        return hull_within(self.starting[board], tick, tick + 1) is not None

    def _replay_commands(self) -> None:
        sockets = self.scenario.sockets
        empty = set(sockets)
        for tick, event in self.events:
            if isinstance(event, Command):
                self._apply(tick, event)
            elif isinstance(event, Refit):
                self.disturbances.append((tick, event))
                if event.link in sockets:
                    (empty.add if event.spec == PLACEHOLDER else empty.discard)(event.link)
            if isinstance(event, PartCommand | Refit):
                for board in empty:
                    self._end_faults(board, tick)
        for board in range(len(self.motors)):
            self._end_faults(board, NEVER)

    def _apply(self, tick: int, command: Command) -> None:
        """Note a command. The follow-up and the checks for late and lost faults see no others."""
        if isinstance(command, LinkCommand):
            pass  # `links` follows it.
        elif isinstance(command, MotorFault):
            self.motors[command.board].apply(tick, command)
        elif isinstance(command, SensorFault):
            self.sensors[command.board].apply(tick, command)
        elif isinstance(command, Perturbation | ReferenceChange):
            self.disturbances.append((tick, command))
        elif isinstance(command, BodyCommand | HotPlug):
            pass  # These can fail, so the refit, admission or departure that follows counts.
        else:
            assert_never(command)

    def _end_faults(self, board: int, tick: int) -> None:
        self.motors[board].end_faults(tick)
        self.sensors[board].end_faults(tick)

    def _replay_boards(self) -> None:
        since, absent = dict.fromkeys(self.scenario.built_in, 0), dict[int, Outage]()
        for tick, event in self.events:
            if isinstance(event, Admission):
                since.setdefault(event.board, max(tick, 0))
                if outage := absent.pop(event.board, None):
                    self.outages.append(outage._replace(end_tick=tick))
            elif isinstance(event, AnyDeparture):
                if (first_tick := since.pop(event.board, tick)) < tick:
                    self.presence[event.board].append(Interval(first_tick, tick))
                if event.why != "unplugged" or event.board not in self.scenario.sockets:
                    outage = Outage(max(tick, 0), NEVER, event.board, event.why)
                    # A board that fails to restart departs twice: unplugged, then dead.
                    absent[event.board] = absent.get(event.board, outage)._replace(why=event.why)
        self.outages += absent.values()
        for board, first_tick in since.items():
            self.presence[board].append(Interval(first_tick, NEVER))


def _motor_intervals(motor: PartHistory[MotorFault]) -> list[MotorInterval]:
    selected = (
        MotorInterval(*ticks, fault.command)
        for fault in motor.faults
        for ticks, _ in fault.selections
    )
    merged: list[MotorInterval] = []
    for interval in sorted(selected, key=attrgetter("first_tick")):
        if merged and merged[-1][1:] == (interval.first_tick, interval.command):
            merged[-1] = merged[-1]._replace(end_tick=interval.end_tick)
        else:
            merged.append(interval)
    return merged


_RECENT = deque[tuple[FaultHistory, int]](maxlen=6)
"""Each with its number of events. A run and its follow-up need three each with two legs."""


def fault_history(run: EventRange) -> FaultHistory:
    """Return the history of a run, which is cached by the identity of its scenario and events."""
    for history, count in tuple(_RECENT):
        is_same = history.events is run.events and history.scenario is run.scenario
        if is_same and count == len(run.events):
            return history
    history = FaultHistory(run.scenario, run.events)
    _RECENT.appendleft((history, len(run.events)))
    return history
