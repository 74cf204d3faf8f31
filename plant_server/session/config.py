"""The part of the resolved scenario that the plant needs, as typed values."""

from math import inf
from typing import NamedTuple

from msgspec.structs import replace

from plant_server.body.body import Spring
from plant_server.body.stops import Stops
from plant_server.bus.links import BusLayout, bus_layout
from plant_server.session.link_actions import link_actions
from protocol.robot.biped import Biped
from protocol.robot.cadence import Cadence, cadence_of
from protocol.robot.events import Command, LinkChange, LinkParameters
from protocol.robot.failsafe import BASIC, FailsafeSettings
from protocol.robot.hardware import (
    ClockSpec,
    FootSpec,
    MotorSpec,
    PassiveElement,
    Segment,
    StopSpec,
    UnattendedJoint,
)
from protocol.robot.leader_events import LeaderEvent
from protocol.robot.leg_rules import FIRST_LEG_RULES
from protocol.robot.scenario import RunSettings, Scenario
from protocol.robot.sensors import SensorName, SensorSpec
from protocol.robot.settings import TimedUnplug
from protocol.robot.structure import Adjacency, Structure
from protocol.wire.user_frames import FrameLimits, frame_limits


class ElectionHops(NamedTuple):
    """The distance that a vote travels in an election."""

    rounds: int
    reach: int
    """Hops per round."""
    phases: int = 1
    """The number of times that an election crosses the network."""
    slip_rounds: int = 0
    """The rounds that are reserved for the drift of gossiping timers."""

    @property
    def total(self) -> int:
        """Hops in the rounds of one phase."""
        return (self.rounds - self.slip_rounds) // self.phases * self.reach

    def rounds_needed(self, hops: int) -> int:
        """Return the fewest rounds whose `total` is at least `hops`."""
        return -(-hops // self.reach) * self.phases + self.slip_rounds


class PlantConfig(NamedTuple):
    """The parameters of the body and the run. Tuples have one entry per board."""

    joints: tuple[str, ...]
    segment_names: tuple[str, ...]
    segment_specs: tuple[Segment, ...]
    initial_angles_rad: tuple[float, ...]
    torque_limits_nm: tuple[float, ...]
    references_rad: tuple[float, ...]
    unattended: tuple[UnattendedJoint, ...]
    initial_link_faults: dict[tuple[int, int], LinkParameters]
    """Initial parameters of the imperfect links, by (sender, receiver)."""
    events: tuple[tuple[int, Command], ...]
    """The scenario's commands and their ticks. Those for links are actions of a `LinkStack`."""
    run: RunSettings
    warm_up_ticks: int
    structure: Structure
    """The parent segment of each joint."""
    adjacency: Adjacency
    """Neighbour indices of each board."""
    cadence: Cadence | None = None
    """None in lockstep."""
    sensors: tuple[tuple[SensorName, ...], ...] = ()
    """The names of each board's sensors."""
    sensor_specs: tuple[SensorSpec, ...] = ()
    clock_specs: tuple[ClockSpec, ...] = ()
    motor_specs: tuple[MotorSpec, ...] = ()
    """Empty tuples of specs mean ideal hardware."""
    rate_hysteresis: tuple[int, ...] = ()
    """The boards whose rate estimate ignores a reversal of the encoder by one count."""
    passive: tuple[Spring | None, ...] = ()
    """The joints' built-in springs and dampers."""
    stops: tuple[Stops | None, ...] = ()
    """The joints' end stops."""
    foot: FootSpec | None = None
    """None if the ground can bear any ankle torque."""
    lumped_delays_ticks: tuple[int, ...] = ()
    election_hops: ElectionHops | None = None
    """None if elections are disabled."""
    bus: BusLayout | None = None
    """None if links have unlimited bandwidth."""
    friction_nm: tuple[float, ...] = ()
    """Dry friction of each joint."""
    failsafe: FailsafeSettings = BASIC
    """Whether the joint of a board that has shut down or failed is undriven (S17)."""
    frame_limits: FrameLimits | None = None
    """The limits of user frames; None without step boards."""
    initial_link_actions: tuple[LinkChange, ...] = ()
    """The faults that give `initial_link_faults`."""
    body: Biped | None = None
    """None for a planar body."""
    soles: tuple[FootSpec, ...] = ()
    """The left and the right sole of `body`."""
    spare_links: tuple[tuple[int, int], ...] = ()
    """Sorted pairs of boards. `adjacency` includes them."""
    leader_events: tuple[LeaderEvent, ...] = ()
    timed_unplugs: tuple[TimedUnplug, ...] = ()
    link_ready_ms: float | None = None
    """Only for the status, from which clients convert delays."""
    programs: tuple[str, ...] = ()
    """The joints whose boards are external programs."""


def plant_config(scenario: Scenario) -> PlantConfig:
    """Extract the plant's configuration from a scenario."""
    run, boards, cadence = scenario.run, scenario.boards, cadence_of(scenario)
    initial_angles_rad = scenario.structure.joint_angles([board.initial_rad for board in boards])
    election = scenario.election
    reach = election.air.reach if election.air else 1
    protocol = election.active_protocol
    hops = ElectionHops(election.rounds, reach, len(protocol.phases), protocol.slip_rounds)
    initial_link_actions, events = link_actions(scenario)
    return PlantConfig(
        joints=tuple(scenario.joints),
        segment_names=scenario.link_names,
        segment_specs=tuple(board.link for board in boards),
        initial_angles_rad=tuple(initial_angles_rad),
        torque_limits_nm=tuple(board.servo.torque_limit_nm for board in boards),
        references_rad=tuple(board.reference_rad for board in boards),
        unattended=tuple(board.unattended for board in boards),
        initial_link_faults=scenario.initial_link_faults,
        initial_link_actions=initial_link_actions,
        events=events,
        leader_events=scenario.leader_events,
        timed_unplugs=scenario.timed_unplugs,
        link_ready_ms=scenario.rig.link_ready_ms,
        programs=tuple(scenario.rig.commands),
        run=run,
        warm_up_ticks=warm_up_ticks(scenario),
        structure=scenario.structure,
        adjacency=scenario.adjacency,
        spare_links=scenario.spare_links,
        cadence=cadence,
        sensors=tuple(map(scenario.sensor_names, range(len(boards)))),
        sensor_specs=tuple(board.sensors for board in boards),
        clock_specs=tuple(_clock(board.clock, cadence) for board in boards),
        motor_specs=tuple(board.actuator for board in boards),
        rate_hysteresis=() if scenario.leg_rules == FIRST_LEG_RULES else tuple(scenario.holders),
        passive=tuple(_spring(board.passive) for board in boards),
        stops=tuple(_stops(board.stops) for board in boards),
        foot=boards[0].foot,
        lumped_delays_ticks=tuple(board.lumped_delay_ticks for board in boards),
        election_hops=hops if election.enabled else None,
        bus=bus_layout(scenario),
        friction_nm=tuple(board.friction_nm for board in boards),
        failsafe=scenario.failsafe,
        frame_limits=frame_limits(scenario.bus, run.tick_s) if scenario.has_step_boards else None,
        body=scenario.body,
        soles=tuple(board.foot for board in boards if board.foot and scenario.body),
    )


def warm_up_ticks(scenario: Scenario) -> int:
    """Return the number of ticks before the body is released."""
    settle_ticks = cadence.settle_ticks if (cadence := cadence_of(scenario)) else 0
    return max(board.lumped_delay_ticks for board in scenario.boards) + settle_ticks


def _clock(spec: ClockSpec, cadence: Cadence | None) -> ClockSpec:
    """Remove the simulated skew in realtime, where each board runs its own clock."""
    return spec if cadence is None else replace(spec, skew_ppm=0.0)


def _stops(spec: StopSpec | None) -> Stops | None:
    if spec is None:
        return None
    low_rad, high_rad = spec.low_rad, spec.high_rad
    return Stops(-inf if low_rad is None else low_rad, inf if high_rad is None else high_rad)


def _spring(element: PassiveElement) -> Spring | None:
    """Return a joint's built-in spring and damper, or None if both are 0."""
    if not (element.stiffness_nm_rad or element.damping_nm_s_rad):
        return None
    return Spring(element.rest_rad, element.stiffness_nm_rad, element.damping_nm_s_rad)
