"""What a board knows at boot: one entry of the resolved scenario, as typed values."""

from dataclasses import dataclass
from typing import NamedTuple

from module_agent.firmware.superposition import Air
from protocol.arithmetic.functions import ARITHMETICS, Arithmetic, ArithmeticName
from protocol.robot.cadence import Cadence, cadence_of
from protocol.robot.events import LinkParameters
from protocol.robot.hardware import (
    NO_ELEMENT,
    STEADY,
    ClockSheet,
    EstimatorSheet,
    Link,
    PassiveElement,
    ServoGains,
)
from protocol.robot.scenario import Controls, OutsideClass, Scenario
from protocol.robot.sensors import EXACT, SensorSheet
from protocol.wire.board_file import board_file, encode_board_file


class ElectionConfig(NamedTuple):
    """When boards elect, and what they do when they have not heard from everybody."""

    period_rounds: int
    """From one opening of an epoch to the next; in lockstep there is a round in every tick."""
    rounds: int
    keeps_last: bool
    ticks_per_round: int = 1

    @property
    def period_ticks(self) -> int:
        """Length of an epoch in plant ticks."""
        return self.period_rounds * self.ticks_per_round


class Source(NamedTuple):
    """A class in somebody's own file."""

    reference: str
    """As the scenario has it, such as `my_module:MyServo`."""
    path: str
    """Of the file, on this machine."""
    sha256: str
    """Of the file's bytes, in hex."""


@dataclass(frozen=True, slots=True, kw_only=True)
class BoardConfig:
    """One board: who it is, its own link, its sensors, its servo."""

    joint: str
    index: int
    """Its number in the body, the joint on the ground being 0."""
    boards: int
    """How many boards the body has."""
    scenario_digest: bytes
    """Of the whole scenario, which the plant has to share."""
    seed: int
    """Of the faults of its links."""
    standing_links: tuple[LinkParameters, ...]
    """How bad the link from each neighbour is, until a command says otherwise."""
    neighbours: tuple[int, ...]
    """Indices of the boards that it hears and that hear it, the lower ones first."""
    neighbour_joints: tuple[str, ...]
    foreign_links: tuple[int, ...] = ()
    """Places in `neighbours` of those that are other people's programs: only who hears them can
    tell what they have said."""
    above: tuple[int, ...]
    """Boards whose links its joint carries, besides its own."""
    tick_s: float
    controls: Controls
    reference_rad: float
    holds_orientation: bool
    """What a disabled board holds: its link's orientation in space (the paper's figure 4), or the
    controlled variable (its equation for epsilon)."""
    lumped_delay_ticks: int
    gains: ServoGains
    link: Link
    has_imu: bool
    has_force_plate: bool
    election: ElectionConfig | None
    """None: every board stays enabled (the original DEC)."""
    controller: Source | None = None
    """A servo from outside; None: ours."""
    rule: Source | None = None
    """An election from outside; None: ours."""
    cadence: Cadence | None = None
    """None: lockstep."""
    clock: ClockSheet = STEADY
    sensor_sheet: SensorSheet = EXACT
    estimators: EstimatorSheet | None = None
    """None: the paper's printed equation."""
    passive: PassiveElement = NO_ELEMENT
    """The joint's own spring and damper, which its torque sensor does not feel."""
    air: Air | None = None
    """What carries the election; None: cables."""
    no_cable_to: tuple[int, ...] = ()
    """Neighbours over the air alone: nothing is said to them of the body."""
    torque_rate_nm_s: float | None = None
    """How fast the motor's torque can change; None: at once."""
    file: bytes = b""
    """The same as a program gets it that is not ours (`protocol.wire.board_file`)."""
    arithmetic: ArithmeticName = "libm"

    @property
    def math(self) -> Arithmetic:
        """The elementary functions that `arithmetic` selects."""
        return ARITHMETICS[self.arithmetic]

    @property
    def top(self) -> bool:
        """Whether no other board is mounted above this one."""
        return not self.above

    @property
    def standing(self) -> tuple[int, ...]:
        """Boards whose joints stand on the end of its link."""
        cables = (other for other in self.neighbours if other not in self.no_cable_to)
        return tuple(other for other in cables if other in self.above)


def board_config(scenario: Scenario, joint: str) -> BoardConfig:
    """What the board of a joint has to know. Raises ValueError for another joint."""
    index = scenario.joints.index(joint)
    own, run, rule = scenario.boards[index], scenario.run, scenario.election
    adjacent, air = scenario.near[index], rule.air
    cables = scenario.structure.near[index]
    return BoardConfig(
        joint=joint,
        index=index,
        boards=len(scenario.boards),
        scenario_digest=scenario.digest,
        seed=run.seed,
        arithmetic=run.arithmetic,
        standing_links=tuple(scenario.standing_link(sender, index) for sender in adjacent),
        neighbours=adjacent,
        neighbour_joints=tuple(scenario.joints[i] for i in adjacent),
        foreign_links=tuple(
            link for link, other in enumerate(adjacent) if other in scenario.foreign
        ),
        above=tuple(scenario.structure.carried(index)[1:]),
        tick_s=run.tick_s,
        controls=own.controls,
        reference_rad=own.reference_rad,
        holds_orientation=rule.disabled_holds == "link-orientation",
        lumped_delay_ticks=own.lumped_delay_ticks,
        gains=own.servo,
        link=own.link,
        has_imu=own.imu,
        has_force_plate=own.force_plate,
        election=(
            ElectionConfig(rule.period_ticks, rule.rounds, rule.incomplete == "keep-last")
            if rule.enabled
            else None
        ),
        controller=_source(scenario, own.controller),
        rule=_source(scenario, rule.rule),
        cadence=cadence_of(scenario),
        clock=own.clock,
        sensor_sheet=own.sensors,
        estimators=own.estimators,
        passive=own.passive,
        torque_rate_nm_s=own.actuator.torque_rate_nm_s,
        air=None if air is None else Air(air.weakest, air.noise),
        no_cable_to=tuple(other for other in adjacent if other not in cables),
        file=encode_board_file(board_file(scenario, joint)),
    )


def _source(scenario: Scenario, named: OutsideClass | None) -> Source | None:
    """Join what class is meant, and with which bytes, with where its file is on this machine."""
    if named is None:
        return None
    return Source(named.reference, scenario.rig.sources[named.module], named.sha256)
