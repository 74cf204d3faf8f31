"""The properties of each kind of event, for code that a forgotten kind would mislead.

A filter such as `isinstance(event, Push)` skips a new kind of command without an error. Where that
could turn a failure into a pass, the caller reads a property instead. The record has no defaults
and the `match` is exhaustive, so mypy requires every property of a new command.
"""

from typing import NamedTuple, assert_never

from protocol.robot import events
from protocol.robot.body_changes import BodyCommand, Load, Swap
from protocol.robot.modules import Attach
from protocol.robot.stimuli import Stimulus

ElectronicCommand = (
    events.LinkCommand | events.PartCommand | events.Plugging | events.ReferenceChange
)
MechanicalCommand = events.Perturbation | BodyCommand | Attach


class EventProperties(NamedTuple):
    """The effects of an event that the judgement and the conflict checks depend on."""

    is_fault: bool
    """Whether it starts or ends a fault. A plug or unplug of a socket only changes the body."""
    force: events.Disturbance | None
    """The external force that it applies to a segment."""
    reference: events.ReferenceChange | None
    """The setpoint against which its joint is judged from then on."""
    ticks: int
    """The time after which it ends without a further command; 0 if it has no such timer."""
    stimulus: Stimulus | None
    """The waveform that it starts."""
    planar_feature: str | None
    """The name of the feature, if a robot with two legs cannot execute it."""


_NO_COMMAND = EventProperties(
    is_fault=False, force=None, reference=None, ticks=0, stimulus=None, planar_feature=None
)
_NETWORK_FAULT = EventProperties(
    is_fault=True, force=None, reference=None, ticks=0, stimulus=None, planar_feature=None
)


def properties_of(event: events.Event) -> EventProperties:
    """Return the properties of an event. Only commands have any."""
    if not isinstance(event, events.Command):
        return _NO_COMMAND
    if isinstance(event, ElectronicCommand):
        return _of_electronic_command(event)
    if isinstance(event, MechanicalCommand):
        return _of_mechanical_command(event)
    assert_never(event)


def _of_electronic_command(command: ElectronicCommand) -> EventProperties:
    match command:
        case events.LinkChange() | events.LinkRepair() | events.Unplug() | events.Plug():
            return _NETWORK_FAULT
        case events.SensorFault() | events.MotorFault():
            return EventProperties(
                is_fault=True,
                force=None,
                reference=None,
                ticks=command.ticks,
                stimulus=None,
                planar_feature=None,
            )
        case events.ReferenceChange():
            return EventProperties(
                is_fault=False,
                force=None,
                reference=command,
                ticks=0,
                stimulus=None,
                planar_feature=None,
            )
        case _:
            assert_never(command)


def _of_mechanical_command(command: MechanicalCommand) -> EventProperties:
    match command:
        case events.Push():
            return EventProperties(
                is_fault=False,
                force=command,
                reference=None,
                ticks=command.ticks,
                stimulus=None,
                planar_feature=None,
            )
        case events.Wrench():
            return EventProperties(
                is_fault=False,
                force=command,
                reference=None,
                ticks=0,
                stimulus=command.stimulus,
                planar_feature=None,
            )
        case events.Tilt() | events.Translation():
            return EventProperties(
                is_fault=False,
                force=None,
                reference=None,
                ticks=0,
                stimulus=command.stimulus,
                planar_feature="a moving support",
            )
        case Load() | Swap():
            return EventProperties(
                is_fault=False,
                force=None,
                reference=None,
                ticks=0,
                stimulus=None,
                planar_feature="a load or a replaced segment",
            )
        case Attach():
            return EventProperties(
                is_fault=False,
                force=None,
                reference=None,
                ticks=0,
                stimulus=None,
                planar_feature="a module",
            )
        case _:
            assert_never(command)
