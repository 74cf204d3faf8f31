"""The resolved scenario, from which every process of a run starts, and its digest.

Users write scenarios in TOML, and `decmesh` validates and resolves them. The result is a
`Scenario`: JSON with every value filled in, in SI units and whole ticks. The plant, the boards and
the readers of a recording decode it once and then use its attributes (S23).

- Only this module, `settings` and `hardware` know the keys of the JSON.
- Types bound individual values, and `conflicts` checks their combinations. An invalid value is
  rejected with its key path.
- The digest is the hash of the canonical form without the `rig` table. Enrolment compares digests,
  so processes with different scenarios cannot join one run.
- Mark a new key `ADDED`, so that existing digests stay valid (`protocol.robot.added_keys`).
"""

import hashlib
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Annotated

import msgspec
from msgspec import Meta, Struct, structs

from protocol.robot.added_keys import ADDED, to_tables
from protocol.robot.biped import (
    ANKLES,
    LEGS,
    Biped,
    BipedGeometry,
    shape_conflicts,
    with_ankle_link,
)
from protocol.robot.biped_conflicts import feature_conflicts, unsupported_command
from protocol.robot.bus import BusSettings, broadcast_conflicts, bus_conflicts, joins_ankles
from protocol.robot.canonical_json import canonical_json
from protocol.robot.compact_limits import AGE_NONE, EPOCH_MAX, ROUND_MAX
from protocol.robot.compiled_conflicts import compiled_conflicts
from protocol.robot.decode_errors import json_problem
from protocol.robot.events import (
    PERFECT,
    Command,
    EventError,
    LinkParameters,
    LinkRepair,
    SensorFault,
    check_event,
    with_changes,
)
from protocol.robot.failsafe import BASIC, SECOND, FailsafeSettings
from protocol.robot.hardware import BOARDS_MAX
from protocol.robot.leader_events import LeaderEvent
from protocol.robot.leg_rules import FIRST_LEG_RULES, LegRules
from protocol.robot.network import Link, Network, network_of, with_links
from protocol.robot.network_conflicts import placement_conflicts
from protocol.robot.quorum import quorum_conflicts, rounds_min
from protocol.robot.sensors import SensorName, sensors_of
from protocol.robot.settings import (
    FRICTION_MAX,
    FRICTION_MIN,
    PARAM_LENGTH_MAX,
    PARAM_NAME_PATTERN,
    PARAMS_MAX,
    REQUIREMENT_LENGTH_MAX,
    REQUIREMENTS_MAX,
    SUBSTEPS_MAX,
    TEXT_LENGTH_MAX,
    AirSettings,
    BoardAddress,
    BoardSettings,
    Controls,
    CustomClass,
    ElectionSettings,
    EngineName,
    LinkFaults,
    Name,
    Params,
    ProtocolName,
    RealtimeSettings,
    RigSettings,
    RunSettings,
    ScenarioEvent,
    Security,
    Text,
)
from protocol.robot.step_conflicts import TO_CONTROLLER, step_conflicts
from protocol.robot.structure import GROUND, NEIGHBOURS_MAX, Adjacency, Structure

__all__ = [
    "FRICTION_MAX",
    "FRICTION_MIN",
    "PARAMS_MAX",
    "PARAM_LENGTH_MAX",
    "PARAM_NAME_PATTERN",
    "REQUIREMENTS_MAX",
    "REQUIREMENT_LENGTH_MAX",
    "SCENARIO_BYTES_MAX",
    "SUBSTEPS_MAX",
    "TEXT_LENGTH_MAX",
    "AirSettings",
    "BoardAddress",
    "BoardSettings",
    "ConflictError",
    "Controls",
    "CustomClass",
    "ElectionSettings",
    "EngineName",
    "LinkFaults",
    "Params",
    "ProtocolName",
    "RealtimeSettings",
    "RigSettings",
    "RunSettings",
    "Scenario",
    "ScenarioError",
    "ScenarioEvent",
    "Security",
    "canonical",
    "check",
    "conflicts",
    "decode",
    "digest_input",
    "lockstep_overrides",
    "next_run_id",
    "run_id",
    "structure_of",
]

SCENARIO_BYTES_MAX = 64 << 20
"""Limit of the canonical form, the largest record of a recording. Readers derive their limits."""


class ScenarioError(Exception):
    """The scenario is invalid; the message is suitable for display to the user."""


class UnfitMachineError(ScenarioError):
    """The scenario may be valid, but this machine cannot prepare it, e.g. as a disk is full."""


class ConflictError(ValueError):
    """Values of a scenario contradict each other."""


class Scenario(
    Struct,
    frozen=True,
    kw_only=True,
    forbid_unknown_fields=True,
    omit_defaults=True,
    dict=True,
    rename={"boards": "board", "events": "event", "link_faults": "link"},
):
    """A resolved scenario, with every value filled in."""

    name: Text
    description: Text
    run: RunSettings
    rig: RigSettings
    election: ElectionSettings
    link_faults: tuple[LinkFaults, ...]
    """The network links that have faults from the start."""
    events: tuple[ScenarioEvent, ...]
    """Scheduled commands, ordered by tick."""
    boards: Annotated[tuple[BoardSettings, ...], Meta(min_length=1, max_length=BOARDS_MAX)]
    """The boards, from the ground up."""
    link_names: tuple[Name, ...]
    """Names of the body's segments, from the ground up."""
    realtime: RealtimeSettings | None = None
    """None in lockstep."""
    bus: Annotated[BusSettings | None, ADDED] = None
    """None: links have unlimited bandwidth."""
    failsafe: Annotated[FailsafeSettings, ADDED] = BASIC
    body: Annotated[Biped | None, ADDED] = None
    """The 3D body of a robot with two legs; None for a planar one."""
    spare_links: Annotated[tuple[Link, ...], ADDED] = ()
    """Cables in addition to the body's links, as sorted pairs of board indices."""
    leg_rules: Annotated[LegRules, ADDED] = FIRST_LEG_RULES
    """The version of the rules for two legs. It is not part of the digest."""
    neighbour_timeout_ticks: Annotated[int, Meta(ge=0, lt=2**31), ADDED] = 0
    """Time without a frame after which a board takes a neighbour for absent (S38). 0: it reads the
    plant's roster.
    """
    leader_events: Annotated[tuple[LeaderEvent, ...], ADDED] = ()
    """Scheduled commands for the leader, ordered by tick."""

    def __post_init__(self) -> None:
        """Raise ValueError for the first conflict between values."""
        for conflict in conflicts(self):
            raise ConflictError(conflict)

    @cached_property
    def joints(self) -> list[str]:
        """Names of the joints, from the ground up."""
        return [board.joint for board in self.boards]

    @property
    def requirements(self) -> tuple[str, ...]:
        """Limits on the run's measures, e.g. `fell == 0`. They are not part of the digest."""
        return self.rig.requirements

    @property
    def event_ticks(self) -> list[int]:
        """The ticks of all scheduled commands, including those for the leader."""
        return sorted(
            [each.tick for each in self.events] + [each.tick for each in self.leader_events]
        )

    @property
    def sockets(self) -> frozenset[int]:
        """Indices of the free sockets."""
        return self.structure.sockets

    @property
    def built_in(self) -> range:
        """Indices of the boards with which a run starts: all but the sockets."""
        return range(len(self.boards) - len(self.sockets))

    @property
    def legs(self) -> tuple[range, ...]:
        """The boards of each leg, which elect among themselves. The first of each is its ankle."""
        return (range(len(self.boards)),) if self.body is None else LEGS

    @property
    def ankles(self) -> tuple[int, ...]:
        """The boards whose joint stands on a foot."""
        return (0,) if self.body is None else ANKLES

    @property
    def geometry(self) -> BipedGeometry | None:
        """The dimensions for drawing a body with two legs; None for a planar one."""
        if self.body is None:
            return None
        soles = [sole for ankle in ANKLES if (sole := self.boards[ankle].foot)]
        return BipedGeometry(self.body, self.joints, soles, self.boards[LEGS[0][-1]].link.length_m)

    @property
    def holders(self) -> range:
        """The boards that hold a roll or yaw joint. They have no links and do not elect."""
        return range(self.legs[-1].stop, len(self.boards))

    @property
    def has_ankle_link(self) -> bool:
        """Whether a cable connects the ankles of two legs."""
        if self.has_step_boards:
            return self.body is not None and joins_ankles(self.bus)
        return self.body is not None and self.failsafe.operational

    @cached_property
    def external(self) -> frozenset[int]:
        """Boards whose output a replay cannot compute: external programs and mailbox ELF files."""
        custom = map(self.joints.index, (*self.rig.commands, *self.rig.firmware))
        return frozenset(i for i in custom if self.boards[i].step is None)

    @property
    def has_two_legs(self) -> bool:
        """Whether the robot has two legs in 3D, and not the planar body."""
        return self.body is not None

    @property
    def measures_roll(self) -> bool:
        """Whether the hips' IMUs also measure the trunk's roll."""
        return self.has_two_legs and self.leg_rules != FIRST_LEG_RULES

    @property
    def may_drop_roll(self) -> bool:
        """Whether it measures the roll only by default, and so may follow the first rules."""
        faults = (event.command for event in self.events if isinstance(event.command, SensorFault))
        is_default = self.measures_roll and self.rig.leg_rules_origin == "default"
        return is_default and all(fault.sensor != "roll" for fault in faults)

    def sensor_names(self, board: int) -> tuple[SensorName, ...]:
        """Return the names of a board's sensors, including the roll axis of a hip's IMU."""
        own = self.boards[board]
        roll = self.measures_roll and any(board == leg[-1] for leg in LEGS)
        return sensors_of(own.sensors, imu=own.imu, force_plate=own.force_plate, roll=roll)

    @cached_property
    def has_step_boards(self) -> bool:
        """Whether the boards have their own CAN protocol. All but the holders do, or none."""
        return any(board.step is not None for board in self.boards[: self.holders.start])

    @cached_property
    def compiled(self) -> frozenset[int]:
        """Boards whose controller is a function in C or C++."""
        return frozenset(i for i, board in enumerate(self.boards) if board.compiled is not None)

    @property
    def has_host_logs(self) -> bool:
        """Whether boards without a chip can have a log: step boards, and controllers in C."""
        return self.has_step_boards or bool(self.compiled)

    @cached_property
    def emulated(self) -> frozenset[int]:
        """Boards whose firmware, or whose controller in C, runs on an emulated microcontroller."""
        return frozenset(i for i, board in enumerate(self.boards) if board.mcu is not None)

    @cached_property
    def structure(self) -> Structure:
        """The tree of joints and segments."""
        return structure_of(self.boards)

    @cached_property
    def network(self) -> Network:
        """The body's links and the spare links, with their detours."""
        return network_of(self.structure, self.spare_links)

    @cached_property
    def adjacency(self) -> Adjacency:
        """Neighbour indices of each board, including spare links, ankle link and radio range."""
        if self.has_ankle_link:
            return with_links(with_ankle_link(self.structure.adjacency), self.spare_links)
        air = self.election.air
        return self.network.adjacency if air is None else self.structure.within(air.reach)

    @property
    def near(self) -> Adjacency:
        """Alias of `adjacency`, as earlier releases named it."""
        return self.adjacency

    @cached_property
    def initial_link_faults(self) -> dict[tuple[int, int], LinkParameters]:
        """Initial parameters of the faulty directed links, by (sender, receiver)."""
        return {
            (link.sender, link.receiver): with_changes(PERFECT, link.changes)
            for link in self.link_faults
        }

    def link_name(self, link: Link) -> str:
        """Return the name of a network link, e.g. `ankle-knee`."""
        return f"{self.joints[link[0]]}-{self.joints[link[1]]}"

    def initial_link_parameters(self, sender: int, receiver: int) -> LinkParameters:
        """Return the parameters that a directed link has until a command changes them."""
        return self.initial_link_faults.get((sender, receiver), PERFECT)

    @cached_property
    def digest(self) -> bytes:
        """SHA-256 of the scenario without `rig`, which does not affect the motion."""
        return hashlib.sha256(digest_input(self)).digest()


def structure_of(boards: Sequence[BoardSettings]) -> Structure:
    """Return the tree formed by the boards' joints and segments."""
    return Structure(
        tuple(i - 1 if board.parent is None else board.parent for i, board in enumerate(boards)),
        frozenset(i for i, board in enumerate(boards) if board.socket),
    )


def canonical(scenario: Scenario) -> bytes:
    """Serialise a resolved scenario as canonical JSON."""
    return canonical_json(to_tables(scenario))


def for_boards(scenario: Scenario) -> Scenario:
    """Omit the keys that only the plant and the analysis use, and that a board of 0.5.0 rejects."""
    rig = structs.replace(scenario.rig, overridden_controllers=(), leg_rules_origin="default")
    return scenario if rig == scenario.rig else structs.replace(scenario, rig=rig)


def with_second_rules(scenario: Scenario) -> Scenario | None:
    """Return the scenario for a board of 0.5.0, which rejects version 3 of the failsafe rules.

    None if it has an earlier version. The digest differs, so the plant accepts both.
    """
    if not scenario.failsafe.operational or scenario.failsafe.rules <= SECOND.rules:
        return None
    return structs.replace(for_boards(scenario), failsafe=SECOND)


def digest_input(scenario: Scenario) -> bytes:
    """Return the input of the digest: the canonical JSON without `rig` and `leg_rules`."""
    tables = to_tables(scenario)
    del tables["rig"]
    tables.pop("leg_rules", None)
    return canonical_json(tables)


def check(scenario: Scenario) -> Scenario:
    """Return a scenario as a process reads it from its file. Raises `ScenarioError`."""
    try:
        encoded = canonical(scenario)
    except ValueError as error:
        raise ScenarioError(f"a value is not a finite number: {error}") from error
    if len(encoded) > SCENARIO_BYTES_MAX:
        raise ScenarioError(
            f"the resolved scenario has {len(encoded):,} bytes, above the limit of"
            f" {SCENARIO_BYTES_MAX >> 20} MiB; use fewer stimulus rows, events or params"
        )
    return decode(encoded)


_decoder = msgspec.json.Decoder(Scenario)


def decode(payload: bytes) -> Scenario:
    """Parse the output of `canonical`. Raises `ScenarioError` with the key path and reason."""
    try:
        return _decoder.decode(payload)
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        raise ScenarioError(json_problem(error, payload)) from error
    except RecursionError as error:
        raise ScenarioError("tables are nested too deeply") from error


def run_id(digest: bytes) -> int:
    """Return a run's ID: 32 bits with the highest set, so it always encodes as five bytes."""
    return int.from_bytes(digest[:4], "little") | 0x8000_0000


def next_run_id(former: int) -> int:
    """Return the run ID for a restarted plant whose boards remain from the run `former`."""
    return (former + 1) & 0xFFFF_FFFF | 0x8000_0000


def lockstep_overrides(transport: object) -> tuple[str, ...]:
    """Return the overrides that run a realtime scenario with this `rig.transport` in lockstep."""
    return ("run.mode=lockstep", *["rig.transport=stream"] * (transport == "datagram"))


def conflicts(scenario: Scenario) -> Iterator[str]:
    """Yield each conflict as `path: reason`."""
    boards, joints = scenario.boards, scenario.joints
    misplaced = list(_parent_conflicts(scenario)) or list(_socket_conflicts(scenario))
    misplaced = misplaced or list(_biped_conflicts(scenario))
    misplaced = misplaced or list(placement_conflicts(scenario.network, joints))
    misplaced = misplaced or list(_spare_link_conflicts(scenario))
    if misplaced:
        yield from misplaced
        return
    adjacency = scenario.adjacency
    for i in sorted(scenario.compiled):
        yield from compiled_conflicts(boards[i], scenario.rig)
    yield from _step_conflicts(scenario)
    yield from _election_conflicts(scenario)
    if len(scenario.link_names) != len(boards):
        yield f"link_names: {len(scenario.link_names)} names for {len(boards)} boards"
    first: dict[str, int] = {}
    for i, board in enumerate(boards):
        if first.setdefault(board.joint, i) != i:
            yield f"board.{i}.joint: duplicate joint name {board.joint!r}"
        if (board.ticks_per_period is None) != (scenario.realtime is None):
            yield f"board.{i}.ticks_per_period: required in realtime and not allowed in lockstep"
    for i, link in enumerate(scenario.link_faults):
        pairs = ((link.sender, link.receiver),)
        yield from _command_conflicts(f"link.{i}", LinkRepair(pairs), joints, adjacency)
    yield from _event_conflicts(scenario)
    for ankle in scenario.ankles if scenario.run.free_foot else ():
        if boards[ankle].foot is None:
            yield f'board.{ankle}.foot: required with run.engine = "mujoco"'
    yield from _rig_conflicts(scenario, joints)
    yield from _mcu_conflicts(scenario)
    yield from _bus_conflicts(scenario)
    yield from _compact_conflicts(scenario)


def _spare_link_conflicts(scenario: Scenario) -> Iterator[str]:
    if not scenario.spare_links:
        return
    if not scenario.has_step_boards:
        yield from _relay_conflicts(scenario)
    elif scenario.bus is not None and scenario.bus.broadcast:
        yield (
            "network.spare_links: not supported with bus.broadcast; set network.spare_links=[], or"
            " set bus.broadcast=false and forward frames in the firmware"
        )
    for joint, others in zip(scenario.joints, scenario.adjacency, strict=True):
        if len(others) > NEIGHBOURS_MAX:
            yield (
                f"network.spare_links: {joint} has {len(others)} links, above the limit of"
                f" {NEIGHBOURS_MAX}; connect a spare link to another board"
            )


def _relay_conflicts(scenario: Scenario) -> Iterator[str]:
    """Yield the features with which built-in boards cannot forward frames over spare links."""
    firmware = {
        "real chips (serial)": bool(scenario.rig.serial),
        "emulated microcontrollers (mcu) that run the whole firmware": any(
            board.has_mailbox_firmware for board in scenario.boards
        ),
    }
    for feature in filter(firmware.__getitem__, firmware):
        yield (
            f"network.spare_links: not supported with {feature}; set network.spare_links=[], or"
            f" {TO_CONTROLLER}"
        )
    unsupported = {
        "a shared bus ([bus])": scenario.bus is not None,
        'election.medium = "wireless"': scenario.election.air is not None,
        'run.link_frame = "compact"': scenario.run.link_frame == "compact",
    }
    for feature, applies in unsupported.items():
        if applies:
            yield f"network.spare_links: not supported with {feature}; set network.spare_links=[]"


def _event_conflicts(scenario: Scenario) -> Iterator[str]:
    joints, adjacency = scenario.joints, scenario.adjacency
    for key, events in (("event", scenario.events), ("rig.late_plugs", scenario.rig.late_plugs)):
        for i, event in enumerate(events):
            yield from _command_conflicts(f"{key}.{i}", event.command, joints, adjacency)
    for i, leader_event in enumerate(scenario.leader_events):
        action, key = leader_event.action, f"leader_events.{i}"
        if action.leg >= len(scenario.legs):
            yield f"{key}: the robot has no leg {action.leg}"
        yield from _command_conflicts(key, action.command, joints, adjacency)


def _biped_conflicts(scenario: Scenario) -> Iterator[str]:
    for i, event in enumerate(scenario.events):
        if reason := unsupported_command(event.command, two_legs=scenario.body is not None):
            yield f"event.{i}: {reason}"
    if scenario.body is None:
        return
    # A chip that runs only a control law leaves the board's firmware on the host.
    boards = [structs.replace(one, mcu=None) if one.compiled else one for one in scenario.boards]
    yield from feature_conflicts(boards, rig=scenario.rig, election=scenario.election)
    yield from shape_conflicts(scenario.body, scenario.joints, scenario.structure.parents)
    if not scenario.run.free_foot:
        yield 'run.engine: two legs need "mujoco"'


def _election_conflicts(scenario: Scenario) -> Iterator[str]:
    election = scenario.election
    realtime = scenario.realtime
    round_ticks = 1 if realtime is None else realtime.ticks_per_round
    if election.enabled and election.rounds >= election.period_ticks // round_ticks:
        yield (
            f"election.rounds: {election.rounds} rounds plus the opening round do not fit into a "
            f"period of {election.period_ticks} ticks; use fewer rounds or increase"
            " election.period_s"
        )
    if election.air is not None and election.protocol != "max-consensus":
        yield (
            f"election.protocol: {election.protocol} needs individual messages, but the wireless"
            f" channel delivers only sums; set {_to_wired(scenario)}"
        )
    if election.has_quorum:
        voters = len(scenario.built_in)
        yield from quorum_conflicts(
            voters=voters,
            hops=network_of(
                Structure(scenario.structure.parents[:voters]), scenario.spare_links
            ).hops,
            rounds=election.rounds,
            keeps_last=election.incomplete == "keep-last",
            fitting_rounds=election.period_ticks // round_ticks - 1,
        )


def _parent_conflicts(scenario: Scenario) -> Iterator[str]:
    for i, board in enumerate(scenario.boards):
        if board.parent is not None and board.parent >= i:
            yield f"board.{i}.parent: board {board.parent} must be listed before its child"
            return
        if board.parent == GROUND and not scenario.has_two_legs:
            yield f"board.{i}.parent: a second chain needs a body with two legs"
            return
    for i, neighbours in enumerate(scenario.structure.adjacency):
        if len(neighbours) > NEIGHBOURS_MAX:
            yield f"board.{i}: {len(neighbours)} neighbours exceed the limit of {NEIGHBOURS_MAX}"


def _socket_conflicts(scenario: Scenario) -> Iterator[str]:
    built_in = scenario.built_in
    for i in sorted(scenario.sockets):
        if i in built_in or scenario.structure.parents[i] not in built_in:
            yield f"board.{i}.socket: a socket must come after all boards and stand on one of them"


def _rig_conflicts(scenario: Scenario, joints: list[str]) -> Iterator[str]:
    for table in ("commands", "addresses", "firmware", "serial"):
        for joint in getattr(scenario.rig, table):
            if joint not in joints:
                yield f"rig.{table}: the body has no joint {joint!r}"
    for board in scenario.boards:
        key = f"board.{board.joint}"
        if board.joint in scenario.rig.serial and board.mcu is not None:
            yield f"{key}.serial: a real chip cannot also be emulated by mcu; remove one of them"
        elif board.joint in scenario.rig.serial and board.step is None:
            yield f"{key}.serial: needs the source that the chip runs; set {key}.source"
    custom_classes = [scenario.election.rule, *(board.controller for board in scenario.boards)]
    for custom in custom_classes:
        if custom is not None and custom.module not in scenario.rig.sources:
            yield f"rig.sources: no file is listed for module {custom.module}"


def _mcu_conflicts(scenario: Scenario) -> Iterator[str]:
    for i, board in enumerate(scenario.boards):
        custom_elf = board.mcu is not None and board.mcu.elf_sha256 is not None
        if board.step is None and custom_elf != (board.joint in scenario.rig.firmware):
            yield f"board.{i}.mcu.elf_sha256: requires a file in rig.firmware, and vice versa"
        if board.mcu is None:
            continue
        runs_firmware = board.compiled is None
        unsupported = {
            f"in realtime; set {_to_lockstep(scenario)}, or run a controller in C without mcu": (
                scenario.realtime is not None
            ),
            "with a custom controller in Python; write it in C (controller=FILE.c:FUNCTION)": (
                runs_firmware and board.controller is not None
            ),
            f"with a custom rule (election.rule); put it in mcu.elf, or {TO_CONTROLLER}": (
                runs_firmware and scenario.election.rule is not None
            ),
            f'with election.protocol = "event-triggered"; choose another one, or {TO_CONTROLLER}': (
                runs_firmware and scenario.election.protocol == "event-triggered"
            ),
            f"with board.{i}.command; remove one of them": board.joint in scenario.rig.commands,
            "for a socket": board.socket,
        }
        for condition, applies in unsupported.items():
            if applies:
                yield f"board.{i}.mcu: emulation is not supported {condition}"


def _step_conflicts(scenario: Scenario) -> Iterator[str]:
    if scenario.has_step_boards:
        yield from step_conflicts(
            scenario.boards[: scenario.holders.start],
            rig=scenario.rig,
            election=scenario.election,
            bus=scenario.bus,
            in_realtime=scenario.realtime is not None,
            to_lockstep=_to_lockstep(scenario),
            to_wired=_to_wired(scenario),
        )


def _bus_conflicts(scenario: Scenario) -> Iterator[str]:
    if scenario.bus is None:
        return
    if scenario.realtime is not None:
        yield f"bus: not supported in realtime; set {_to_lockstep(scenario)} or remove [bus]"
    if scenario.election.air is not None:
        yield f"bus: cannot carry wireless elections; set {_to_wired(scenario)} or remove [bus]"
    yield from bus_conflicts(scenario.bus, scenario.run.tick_s)
    yield from broadcast_conflicts(scenario.bus, has_step_boards=scenario.has_step_boards)


def _compact_conflicts(scenario: Scenario) -> Iterator[str]:
    """Yield each setting that the compact frame cannot carry, as `path: reason`."""
    if scenario.run.link_frame != "compact" or scenario.has_step_boards:
        return
    election, boards = scenario.election, len(scenario.boards)
    # In realtime a sample can wait a period at the sender, and another at the receiver.
    hop_ticks = max(2 * (board.ticks_per_period or 0) or 1 for board in scenario.boards)
    epochs = scenario.run.ticks // election.period_ticks
    unsupported = {
        "a wireless election, whose levels need 40 bits": election.air is not None,
        f"election.rounds = {election.rounds} (at most {ROUND_MAX})": (
            election.enabled and election.rounds > ROUND_MAX
        ),
        f"a run of {epochs} epochs (at most {EPOCH_MAX})": election.enabled and epochs > EPOCH_MAX,
        f"{boards} boards, whose samples can be {boards * hop_ticks} ticks old"
        f" (at most {AGE_NONE - 1})": boards * hop_ticks >= AGE_NONE,
    }
    for setting, applies in unsupported.items():
        if applies:
            yield f'run.link_frame: "compact" does not support {setting}; use "full"'


def _to_lockstep(scenario: Scenario) -> str:
    return " and ".join(lockstep_overrides(scenario.rig.transport))


def _to_wired(scenario: Scenario) -> str:
    """Return the overrides for a wired election, which may need more rounds."""
    election = scenario.election
    hops = Structure(scenario.structure.parents[: len(scenario.built_in)]).diameter
    rounds = rounds_min(hops) if election.has_quorum else hops
    return "election.medium=wired" + f" and election.rounds={rounds}" * (rounds > election.rounds)


def _command_conflicts(
    path: str, command: Command, joints: list[str], adjacency: Adjacency
) -> Iterator[str]:
    try:
        check_event(command, joints, adjacency)
    except EventError as error:
        yield f"{path}: {error}"
