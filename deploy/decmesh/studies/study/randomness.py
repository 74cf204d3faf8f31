"""Whether the seed can affect a run.

Every draw comes from `protocol.robot.random_hash`, and needs one of the settings below. A new kind
of draw must be added here, or a study would give the run of its first seed to all others.

The answer errs towards randomness, which only costs time. Custom code and traces always count, and
so does a fault that never gets to act.
"""

from collections.abc import Iterator, Mapping
from typing import assert_never

from decmesh.scenario.user_code.inventory import CustomCode
from protocol.robot.body_changes import Load, Swap
from protocol.robot.events import (
    PERFECT,
    Command,
    LinkChange,
    LinkRepair,
    MotorFault,
    Plug,
    Push,
    ReferenceChange,
    SensorFault,
    Tilt,
    Translation,
    Unplug,
    Wrench,
)
from protocol.robot.hardware import ClockSpec
from protocol.robot.link_stack import TraceStep
from protocol.robot.modules import Attach, decode_module
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import noises

WITHOUT_DRAW = frozenset({"delay_ticks", "cut", "burst_end", "burst_loss"})
"""The link parameters that cause no draw. The last two act only after a `burst_start`."""
RANDOM_SENSOR_FAULTS = frozenset({"garbage", "intermittent"})


def uses_randomness(scenario: Scenario) -> bool:
    """Return False only if all seeds give the same run, with the same follow-up and repeats."""
    return (
        not CustomCode.of(scenario).is_built_in
        or bool(scenario.external)
        or scenario.election.air is not None
        or any(noises(board.sensors) or _is_random_clock(board.clock) for board in scenario.boards)
        or any(_is_random_link(link.changes) for link in scenario.link_faults)
        or any(map(_is_random_command, _commands(scenario)))
    )


def _commands(scenario: Scenario) -> Iterator[Command]:
    """Yield all commands. The link schedule also has the faults that others hide until the end."""
    if schedule := scenario.rig.link_schedule:
        yield from schedule.initial
        yield from (action for _, action in schedule.events)
    yield from (event.command for event in scenario.events)
    yield from (event.action.plain for event in scenario.leader_events)


def _is_random_command(command: Command) -> bool:
    match command:
        case TraceStep():  # The seed selects the start of a trace.
            return True
        case LinkChange():
            return _is_random_link(command.changes)
        case SensorFault():
            return command.fault in RANDOM_SENSOR_FAULTS
        case Attach():
            return bool(noises(decode_module(command.module).sensors))
        case LinkRepair() | ReferenceChange() | MotorFault() | Unplug() | Plug():
            return False
        case Push() | Wrench() | Tilt() | Translation() | Load() | Swap():
            return False
        case _:
            assert_never(command)


def _is_random_link(changes: Mapping[str, float]) -> bool:
    return any(
        value != getattr(PERFECT, name) and (name, value) != ("loss", 1.0)
        for name, value in changes.items()
        if name not in WITHOUT_DRAW
    )


def _is_random_clock(clock: ClockSpec) -> bool:
    """A skewed clock draws its phase."""
    return not clock.even or clock.start_up_jitter_ticks > 0
