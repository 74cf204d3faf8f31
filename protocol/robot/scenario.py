"""The resolved scenario: what every process of a run starts from, and its digest.

A scenario is written as TOML, and checked and completed by `deploy`, which has the libraries for
it. What comes out, JSON with every value filled in, in SI units and whole ticks, is a `Scenario`.
Plant, boards and whoever reads a recording decode it once and take from it by name what concerns
them (S23).

Rule 1: nothing but this module and `protocol.robot.hardware` knows the keys of the JSON.
Rule 2: values by themselves are bounded by their types, values beside each other by `conflicts`.
        What breaks a bound is refused, with its path.
Rule 3: the digest is of what a scenario means, as `canonical` writes it. It is part of enrolment,
        so processes started from different files refuse each other.
Rule 4: mark a new key `ADDED`, so that existing digests stay valid (`protocol.robot.added_keys`).
"""

import hashlib
from collections.abc import Sequence
from enum import StrEnum
from functools import cached_property
from typing import Annotated, Literal

import msgspec
from msgspec import Meta, Struct, field

from protocol.arithmetic.functions import ARITHMETICS, Arithmetic, ArithmeticName
from protocol.robot.added_keys import ADDED, to_tables
from protocol.robot.bus import BusSettings
from protocol.robot.canonical_json import canonical_json
from protocol.robot.decode_errors import with_key_path
from protocol.robot.events import (
    PERFECT,
    Command,
    LinkParameters,
    changed,
    check_changes,
)
from protocol.robot.hardware import (
    BOARDS_MAX,
    LUMPED_DELAY_TICKS_MAX,
    Angle,
    ClockSpec,
    EstimatorSpec,
    FootSpec,
    MotorSpec,
    PassiveElement,
    Positive,
    Segment,
    ServoGains,
    StopSpec,
    Ticks,
    UnattendedJoint,
)
from protocol.robot.mcu import McuSpec
from protocol.robot.scenario_conflicts import ConflictError, conflicts
from protocol.robot.sensors import SensorName, SensorSpec, sensors_of
from protocol.robot.structure import Near, Structure

TicksSome = Annotated[int, Meta(ge=1, lt=2**31)]
PeriodTicks = Annotated[int, Meta(ge=1, le=1_000_000)]
SUBSTEPS_MAX = 1000
EngineName = Literal["built-in", "mujoco"]
LinkEncoding = Literal["full", "compact"]
FRICTION_MIN, FRICTION_MAX = 0.01, 10.0
TEXT_LENGTH_MAX = PATH_LENGTH_MAX = 4096
SCENARIO_BYTES_MAX = 64 << 20
"""Limit of the canonical form, the largest record of a recording. Readers derive their limits."""
Name = Annotated[str, Meta(pattern=r"^[a-z][a-z0-9_]{0,15}\Z")]
"""Of a joint, a link or a rig, wherever it comes from: it stands in keys, on screens, in files."""
Text = Annotated[str, Meta(max_length=TEXT_LENGTH_MAX)]
ProtocolName = Literal["max-consensus", "event-triggered", "quorum"]
PARAMS_MAX, PARAM_LENGTH_MAX = 64, 64
PARAM_NAME_PATTERN = r"^[A-Za-z_][A-Za-z0-9_]{0,63}\Z"
_ParamText = Annotated[str, Meta(max_length=PARAM_LENGTH_MAX)]
_ParamList = Annotated[tuple[float, ...], Meta(max_length=PARAM_LENGTH_MAX)]
Params = Annotated[
    dict[
        Annotated[str, Meta(pattern=PARAM_NAME_PATTERN)],
        bool | int | float | _ParamText | _ParamList,
    ],
    Meta(max_length=PARAMS_MAX),
]
"""Keyword arguments for the constructor of a controller or election rule."""


class ScenarioError(Exception):
    """The scenario is invalid; the message is suitable for display to the user."""


class Controls(StrEnum):
    """The controlled variable alpha of a module (paper, section III-B)."""

    BODY_SWAY = "body-sway"
    """Sway of the centre of mass of all above the joint (the ankle's BS)."""
    JOINT_ANGLE = "joint-angle"
    """Angle of the joint itself (KNEE)."""
    LINK_ORIENTATION = "link-orientation"
    """Orientation in space of the link above the joint (the hip's TS)."""


class CustomClass(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """A controller or an election rule from outside: which class, and with which bytes."""

    reference: Annotated[
        str,
        Meta(pattern=r"^([A-Za-z_]\w*\.){0,16}[A-Za-z_]\w*:[A-Za-z_]\w*\Z", max_length=256),
    ] = field(name="class")
    """Such as `my_module:MyServo`."""
    sha256: Annotated[str, Meta(pattern="^[0-9a-f]{64}$")]
    """Of the bytes of its file, in hex."""

    @property
    def module(self) -> str:
        """Name of the module that the class is in."""
        return self.reference.partition(":")[0]


class RunSettings(
    Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True
):
    """How long, in which steps, and what counts as a fall."""

    seed: Annotated[int, Meta(ge=0, le=2**63 - 1)]
    """Of all chance: link faults, noise, clocks."""
    ticks: TicksSome
    tick_s: Annotated[float, Meta(gt=0.0, le=1.0)]
    substeps: Annotated[int, Meta(ge=1, le=SUBSTEPS_MAX)]
    """Steps of the integration in a tick."""
    fallen_below: Annotated[float, Meta(lt=1.0)]
    """The body has fallen when its centre of mass is below this fraction of its upright height.

    Below -1 for a body that hangs, and never falls."""
    pace: Positive | None = None
    """Seconds of the body in a second of the wall, in lockstep; None: as fast as it goes."""
    arithmetic: Annotated[ArithmeticName, ADDED] = "libm"
    engine: Annotated[EngineName, ADDED] = "built-in"
    ground_friction: Annotated[float, Meta(ge=FRICTION_MIN, le=FRICTION_MAX), ADDED] = 1.0
    """Coefficient of friction under a free foot."""
    link_frame: Annotated[LinkEncoding, ADDED] = "full"

    @property
    def free_foot(self) -> bool:
        """Whether the foot can tip, lift and slip."""
        return self.engine == "mujoco"

    @property
    def math(self) -> Arithmetic:
        """The elementary functions that `arithmetic` selects."""
        return ARITHMETICS[self.arithmetic]


Host = Annotated[str, Meta(pattern=r"^[A-Za-z0-9_.:\[\]-]{1,255}\Z")]
"""A name, an IPv4 address, or an IPv6 address with or without brackets."""
Port = Annotated[int, Meta(ge=1024, le=65_535)]


class BoardAddress(Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """Where a board lives, as far as that is not where the rig has it."""

    host: Host | None = None
    """What its neighbours dial; None: the rig's."""
    port: Port | None = None
    """None: 1 + i above the rig's, for board i."""
    listen: Host | None = None
    """What it listens on, where others reach it by another address; None: its host."""


class Security(StrEnum):
    """Who may take part in a run, and command it."""

    SECRET = "secret"  # noqa: S105 - what it rests on, not the secret itself
    """Processes of one user on one machine: they share a secret, made for the run."""
    MTLS = "mtls"
    """Who has a certificate of this robot, each on the keys of its own role."""
    OPEN = "open"
    """Whoever reaches its addresses."""


class RigSettings(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """Where the robot lives, which is no part of what it is."""

    name: Name
    host: Host
    """What everybody dials the plant at."""
    base_port: Port
    """The plant's."""
    listen: Host | None = None
    """What the plant listens on, where others reach it by another address; None: its host."""
    addresses: dict[Name, BoardAddress] = {}
    """Of boards that do not live beside the plant, by joint."""
    security: Security = Security.SECRET
    """Who may take part."""
    keys: Annotated[str, Meta(max_length=PATH_LENGTH_MAX)] | None = None
    """Folder with the certificates that this machine needs, for `Security.MTLS`."""
    sources: dict[str, Annotated[str, Meta(max_length=PATH_LENGTH_MAX)]] = {}
    """File of each module from outside, on this machine."""
    commands: dict[Name, Annotated[tuple[Text, ...], Meta(min_length=1, max_length=256)]] = {}
    """Of boards that are other people's programs: what to start, by joint."""
    transport: Annotated[Literal["stream", "datagram"], ADDED] = "stream"
    """How periodic frames travel in realtime (`protocol.wire.datagrams`)."""
    firmware: Annotated[dict[Name, Text], ADDED] = {}
    """Path of each custom ELF file on this machine, by joint."""


class AirSettings(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The air that carries elections: all in range speak at once, and only sums arrive."""

    reach: Annotated[int, Meta(ge=1, le=BOARDS_MAX)]
    """How many joints away a board is heard."""
    weakest: Annotated[int, Meta(ge=1, le=1024)]
    """The least coefficient of a channel, of 1024."""
    noise: Annotated[int, Meta(ge=0, le=511)]
    """Added to each sum, or taken away, at most; less than half the weakest coefficient."""


class ElectionSettings(
    Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True
):
    """Who may move: elected in every epoch, or everybody always (the original DEC)."""

    enabled: bool
    period_ticks: TicksSome
    """T_e."""
    rounds: TicksSome
    """Of agreement, from the start of an epoch to its latch."""
    disabled_holds: Literal["controlled-variable", "link-orientation"]
    """What a disabled board holds: the controlled variable (the paper's equation for epsilon), or
    its link's orientation in space (the paper's figure 4)."""
    incomplete: Literal["each-side", "keep-last"]
    """What a board does at the latch when it has not heard from everybody."""
    rule: CustomClass | None
    """An election from outside; None: ours."""
    air: AirSettings | None = None
    """None: the cables carry it."""
    protocol: Annotated[ProtocolName, ADDED] = "max-consensus"
    """The built-in protocol; unused with a `rule`."""
    params: Annotated[Params, ADDED] = {}
    """For the protocol or the rule."""

    @property
    def in_python_only(self) -> bool:
        """Whether neither the C firmware nor the analyses implement the election's rule."""
        return self.rule is not None or self.protocol == "event-triggered"

    @property
    def has_quorum(self) -> bool:
        """Whether quorum elections take place."""
        return self.enabled and self.rule is None and self.protocol == "quorum"


class RealtimeSettings(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """How boards behave when nobody is waited for."""

    ticks_per_round: PeriodTicks
    """Of the plant, in one round of an election."""
    settle_ticks: Annotated[int, Meta(ge=0, le=LUMPED_DELAY_TICKS_MAX)]
    """How much longer than a delay line the body is held before it is released."""
    ahead_ticks_max: Ticks
    """What was said more than this ahead of time is of another run: clocks differ by less."""
    age_ticks_max: Ticks
    """What is older is not acted on: a torque by the plant, an observation by a board."""
    missed: Literal["skip", "catch-up"]
    """What a board does about periods that it has missed."""


class LinkFaults(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """How bad a directed network link is from the start: `[sender, receiver, changes]`."""

    sender: Annotated[int, Meta(ge=0)]
    receiver: Annotated[int, Meta(ge=0)]
    changes: dict[str, float]
    """What of `protocol.robot.events.LinkParameters` is not perfect."""

    def __post_init__(self) -> None:
        """Refuse what no link can have. Raises ValueError."""
        check_changes(self.changes)


class ScenarioEvent(Struct, frozen=True, array_like=True, forbid_unknown_fields=True):
    """What is done to the robot, and in which tick: `[tick, command]`."""

    tick: Ticks
    command: Command


class BoardSettings(
    Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True
):
    """One joint board, the joint that it drives, and the link above it."""

    joint: Name
    controls: Controls
    reference_rad: Angle
    """Of the controlled variable, until a command gives another."""
    initial_rad: Angle
    """Orientation in space of the link, at first."""
    lumped_delay_ticks: Annotated[int, Meta(ge=0, le=LUMPED_DELAY_TICKS_MAX)]
    """From a sample to the torque that follows from it."""
    imu: bool
    """Whether the link carries one."""
    force_plate: bool
    """Whether the board reads one under the foot."""
    controller: CustomClass | None
    """A servo from outside; None: ours."""
    servo: ServoGains
    unattended: UnattendedJoint
    link: Segment
    clock: ClockSpec
    sensors: SensorSpec
    actuator: MotorSpec
    passive: PassiveElement
    foot: FootSpec | None
    """Of the lowest board; None: the ground takes any torque."""
    ticks_per_period: PeriodTicks | None = None
    """Of the plant, in one period of the board's own loop; None: in lockstep it has none."""
    estimators: EstimatorSpec | None = None
    """None: the paper's printed equation, which has none."""
    stops: StopSpec | None = None
    """Of the joint; None: it turns as far as it likes."""
    parent: Annotated[int, Meta(ge=0, lt=BOARDS_MAX)] | None = None
    """The board on whose link the joint stands, which comes before; None: the board before, and of
    the first one the ground."""
    socket: Annotated[bool, ADDED] = False
    """True for a free socket, whose entry is a placeholder (`protocol.robot.modules`)."""
    mcu: Annotated[McuSpec | None, ADDED] = None
    """The emulated microcontroller that runs the firmware; None: it runs on the host."""
    params: Annotated[Params, ADDED] = {}
    """For the custom controller."""
    friction_nm: Annotated[float, Meta(ge=0.0, le=1e12), ADDED] = 0.0
    """Dry friction of the joint. Unlike `passive`, it is unknown to the board."""

    @property
    def sensor_names(self) -> tuple[SensorName, ...]:
        """Which sensors it has."""
        return sensors_of(self.sensors, imu=self.imu, force_plate=self.force_plate)


class Scenario(
    Struct,
    frozen=True,
    kw_only=True,
    forbid_unknown_fields=True,
    omit_defaults=True,
    dict=True,
    rename={"boards": "board", "events": "event", "link_faults": "link"},
):
    """A whole scenario, with every value filled in."""

    name: Text
    description: Text
    run: RunSettings
    rig: RigSettings
    election: ElectionSettings
    link_faults: tuple[LinkFaults, ...]
    """Of the network's links that are not perfect from the start."""
    events: tuple[ScenarioEvent, ...]
    """In the order of their ticks."""
    boards: Annotated[tuple[BoardSettings, ...], Meta(min_length=1, max_length=BOARDS_MAX)]
    """From the ground up."""
    link_names: tuple[Name, ...]
    """Names of the body's links, from the ground up."""
    realtime: RealtimeSettings | None = None
    """None: lockstep."""
    bus: Annotated[BusSettings | None, ADDED] = None
    """None: links have unlimited bandwidth."""

    def __post_init__(self) -> None:
        """Refuse what does not go together. Raises ValueError."""
        for conflict in conflicts(self):
            raise ConflictError(conflict)

    @cached_property
    def joints(self) -> list[str]:
        """Names of the joints, from the ground up."""
        return [board.joint for board in self.boards]

    @property
    def sockets(self) -> frozenset[int]:
        """Indices of the free sockets."""
        return self.structure.sockets

    @property
    def built_in(self) -> range:
        """Indices of the boards with which a run starts: all but the sockets."""
        return range(len(self.boards) - len(self.sockets))

    @cached_property
    def foreign(self) -> frozenset[int]:
        """Boards whose output a replay cannot compute: external programs and custom ELF files."""
        return frozenset(map(self.joints.index, (*self.rig.commands, *self.rig.firmware)))

    @cached_property
    def emulated(self) -> frozenset[int]:
        """Boards that run on an emulated microcontroller."""
        return frozenset(i for i, board in enumerate(self.boards) if board.mcu is not None)

    @cached_property
    def structure(self) -> Structure:
        """Which board stands on which, and who is whose neighbour."""
        return structure_of(self.boards)

    @cached_property
    def near(self) -> Near:
        """Of each board, whom it hears, and who hears it: by cable, or over the air as well."""
        air = self.election.air
        return self.structure.near if air is None else self.structure.within(air.reach)

    @cached_property
    def standing_links(self) -> dict[tuple[int, int], LinkParameters]:
        """Parameters, other than perfect ones, of directed links (sender, receiver)."""
        return {
            (link.sender, link.receiver): changed(PERFECT, link.changes)
            for link in self.link_faults
        }

    def standing_link(self, sender: int, receiver: int) -> LinkParameters:
        """Parameters that a directed link has until a command says otherwise."""
        return self.standing_links.get((sender, receiver), PERFECT)

    @cached_property
    def digest(self) -> bytes:
        """SHA-256 of what the scenario means. `rig` says where the robot lives, not what it is."""
        return hashlib.sha256(meaning(self)).digest()


def structure_of(boards: Sequence[BoardSettings]) -> Structure:
    """Which board stands on which."""
    return Structure(
        tuple(i - 1 if board.parent is None else board.parent for i, board in enumerate(boards)),
        frozenset(i for i, board in enumerate(boards) if board.socket),
    )


def canonical(scenario: Scenario) -> bytes:
    """The one way to write a resolved scenario down."""
    return canonical_json(to_tables(scenario))


def meaning(scenario: Scenario) -> bytes:
    """What a scenario says of the robot and the run, without where it is; of this is the digest."""
    tables = to_tables(scenario)
    del tables["rig"]
    return canonical_json(tables)


def check(scenario: Scenario) -> None:
    """See that a scenario is one that `decode` would read. Raises `ScenarioError`, as it does."""
    try:
        written = canonical(scenario)
    except ValueError as error:
        raise ScenarioError(f"a value is not a finite number: {error}") from error
    if len(written) > SCENARIO_BYTES_MAX:
        raise ScenarioError(
            f"the resolved scenario has {len(written):,} bytes, above the limit of"
            f" {SCENARIO_BYTES_MAX >> 20} MiB; use fewer stimulus rows, events or params"
        )
    decode(written)


_decoder = msgspec.json.Decoder(Scenario)


def decode(payload: bytes) -> Scenario:
    """Read what `canonical` writes. Raises `ScenarioError`: the path of what is wrong, and why."""
    try:
        return _decoder.decode(payload)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise ScenarioError(with_key_path(str(error))) from error
    except RecursionError as error:
        raise ScenarioError("tables are nested too deeply") from error


def run_id(digest: bytes) -> int:
    """Name of a run: 32 bits with the highest set, so that it always takes five bytes."""
    return int.from_bytes(digest[:4], "little") | 0x8000_0000


def next_run_id(former: int) -> int:
    """Name of the run that follows when a plant is started again before its boards have gone."""
    return (former + 1) & 0xFFFF_FFFF | 0x8000_0000
