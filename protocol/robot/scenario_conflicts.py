"""Constraints between the values of a resolved scenario."""

from collections.abc import Iterator
from typing import TYPE_CHECKING

from protocol.robot.bus import bus_conflicts
from protocol.robot.compact_limits import compact_conflicts
from protocol.robot.events import Command, EventError, LinkRepair, check_event
from protocol.robot.quorum import quorum_conflicts, rounds_min
from protocol.robot.structure import NEIGHBOURS_MAX, Adjacency, Structure

if TYPE_CHECKING:
    from protocol.robot.scenario import Scenario


class ConflictError(ValueError):
    """Values of a scenario contradict each other."""


def lockstep_overrides(transport: object) -> tuple[str, ...]:
    """Return the overrides that run a realtime scenario with this `rig.transport` in lockstep."""
    return ("run.mode=lockstep", *["rig.transport=stream"] * (transport == "datagram"))


def conflicts(scenario: "Scenario") -> Iterator[str]:
    """Yield each conflict as `path: reason`."""
    boards, joints = scenario.boards, scenario.joints
    misplaced = list(_parent_conflicts(scenario)) or list(_socket_conflicts(scenario))
    if misplaced:
        yield from misplaced
        return
    adjacency = scenario.adjacency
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
    for i, event in enumerate(scenario.events):
        yield from _command_conflicts(f"event.{i}", event.command, joints, adjacency)
    if scenario.run.free_foot and boards[0].foot is None:
        yield 'board.0.foot: required with run.engine = "mujoco"'
    yield from _rig_conflicts(scenario, joints)
    yield from _mcu_conflicts(scenario)
    yield from _bus_conflicts(scenario)
    yield from compact_conflicts(scenario)


def _election_conflicts(scenario: "Scenario") -> Iterator[str]:
    election = scenario.election
    realtime = scenario.realtime
    round_ticks = 1 if realtime is None else realtime.ticks_per_round
    if election.enabled and election.rounds >= election.period_ticks // round_ticks:
        yield (
            f"election.rounds: {election.rounds} rounds plus the opening round do not fit into a "
            f"period of {election.period_ticks} ticks"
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
            hops=Structure(scenario.structure.parents[:voters]).diameter,
            rounds=election.rounds,
            keeps_last=election.incomplete == "keep-last",
            fitting_rounds=election.period_ticks // round_ticks - 1,
        )


def _parent_conflicts(scenario: "Scenario") -> Iterator[str]:
    for i, board in enumerate(scenario.boards):
        if board.parent is not None and board.parent >= i:
            yield f"board.{i}.parent: board {board.parent} must be listed before its child"
            return
    for i, neighbours in enumerate(scenario.structure.adjacency):
        if len(neighbours) > NEIGHBOURS_MAX:
            yield f"board.{i}: {len(neighbours)} neighbours exceed the limit of {NEIGHBOURS_MAX}"


def _socket_conflicts(scenario: "Scenario") -> Iterator[str]:
    built_in = scenario.built_in
    for i in sorted(scenario.sockets):
        if i in built_in or scenario.structure.parents[i] not in built_in:
            yield f"board.{i}.socket: a socket must come after all boards and stand on one of them"
        if scenario.realtime is not None:
            yield f"board.{i}.socket: not allowed in realtime"


def _rig_conflicts(scenario: "Scenario", joints: list[str]) -> Iterator[str]:
    for table in ("commands", "addresses", "firmware"):
        for joint in getattr(scenario.rig, table):
            if joint not in joints:
                yield f"rig.{table}: the body has no joint {joint!r}"
    custom_classes = [scenario.election.rule, *(board.controller for board in scenario.boards)]
    for custom in custom_classes:
        if custom is not None and custom.module not in scenario.rig.sources:
            yield f"rig.sources: no file is listed for module {custom.module}"


def _mcu_conflicts(scenario: "Scenario") -> Iterator[str]:
    for i, board in enumerate(scenario.boards):
        custom_elf = board.mcu is not None and board.mcu.elf_sha256 is not None
        if custom_elf != (board.joint in scenario.rig.firmware):
            yield f"board.{i}.mcu.elf_sha256: requires a file in rig.firmware, and vice versa"
        if board.mcu is None:
            continue
        unsupported = {
            f"in realtime; set {_to_lockstep(scenario)}": scenario.realtime is not None,
            "with a custom controller; write it in C and set mcu.elf": bool(board.controller),
            "with election.rule; write it in C and set mcu.elf": bool(scenario.election.rule),
            'with election.protocol = "event-triggered"; choose another protocol': (
                scenario.election.protocol == "event-triggered"
            ),
            f"with board.{i}.command; remove one of them": board.joint in scenario.rig.commands,
            "for a socket": board.socket,
        }
        for condition, applies in unsupported.items():
            if applies:
                yield f"board.{i}.mcu: emulation is not supported {condition}"


def _bus_conflicts(scenario: "Scenario") -> Iterator[str]:
    if scenario.bus is None:
        return
    if scenario.realtime is not None:
        yield f"bus: not supported in realtime; set {_to_lockstep(scenario)} or remove [bus]"
    if scenario.election.air is not None:
        yield f"bus: cannot carry wireless elections; set {_to_wired(scenario)} or remove [bus]"
    yield from bus_conflicts(scenario.bus, scenario.run.tick_s)


def _to_lockstep(scenario: "Scenario") -> str:
    return " and ".join(lockstep_overrides(scenario.rig.transport))


def _to_wired(scenario: "Scenario") -> str:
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
