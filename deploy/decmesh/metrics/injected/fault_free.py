"""The fault-free counterpart of a scenario, against which `astray_deg` is measured."""

from typing import assert_never

from msgspec.structs import replace

from protocol.robot import events
from protocol.robot.body_changes import Load, Swap
from protocol.robot.modules import Attach
from protocol.robot.scenario import BoardSettings, Scenario
from protocol.robot.sensors import noises


def without_faults(scenario: Scenario) -> Scenario:
    """Remove link, sensor and motor faults and board outages. The seed and the hardware stay."""
    kept = tuple(event for event in scenario.events if not _is_fault(event.command, scenario))
    references = tuple(
        event
        for event in scenario.leader_events
        if isinstance(event.action.command, events.ReferenceChange)
    )
    rig = replace(scenario.rig, link_schedule=None)
    return replace(scenario, rig=rig, link_faults=(), events=kept, leader_events=references)


def first_baseline_differs(scenario: Scenario) -> bool:
    """Return whether releases up to 0.2.0 may have compared with a different run.

    Their baseline kept the fault events and always had seed 1.
    """
    random = (
        scenario.election.air is not None
        or scenario.bus is not None
        or bool(scenario.rig.sources or scenario.sockets)
        or any(map(_may_be_noisy, scenario.boards))
    )
    return without_faults(scenario).events != scenario.events or (random and scenario.run.seed != 1)


def _may_be_noisy(board: BoardSettings) -> bool:
    return bool(noises(board.sensors)) or not board.clock.even


def _is_fault(command: events.Command, scenario: Scenario) -> bool:
    match command:
        case events.LinkChange() | events.LinkRepair() | events.SensorFault() | events.MotorFault():
            return True
        case events.Unplug() | events.Plug():
            # In a socket, these detach and attach a module, which changes the body.
            return command.board not in scenario.sockets
        case events.ReferenceChange() | events.Push() | events.Wrench():
            return False
        case events.Tilt() | events.Translation() | Load() | Swap() | Attach():
            return False
        case _:
            assert_never(command)
