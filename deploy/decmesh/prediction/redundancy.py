"""Whether a network survives any one cut, and the spare links with which it would.

The suggestion is greedy. For the highest unprotected link, it adds the spare link that protects the
most links within the lumped delays. If none fits, it adds the shortest and raises the delays.
Delays with which the robot is unstable are never suggested. Neither are links that would overload
a bus, need more rounds than the frames can count, or need a feature that a board's ELF lacks.
"""

import json
from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from typing import NamedTuple

from msgspec.structs import replace

from decmesh.launch.emulation import elfs_can_start
from decmesh.prediction.loop.closed_loop import ClosedLoop, if_computable, unsupported
from decmesh.prediction.loop.frequency_response import stable
from decmesh.prediction.loop.switched import switched_stability
from decmesh.prediction.network.bus import (
    COMPACT,
    carries_all_frames,
    model_robot,
    with_compact_frames,
)
from decmesh.prediction.network.detours import has_detour, late_boards
from decmesh.prediction.network.election_network import epoch_timing
from decmesh.prediction.network.planar_robots import fault_free_robots
from decmesh.prediction.network.rounds import can_count, round_overrides, rounds_after_fault
from decmesh.scenario.bus_forecast import ring_links
from decmesh.scenario.schema.units import duration, in_ms
from protocol.process.shell import set_options
from protocol.robot.events import IN_TICKS
from protocol.robot.gains import with_upright_gains
from protocol.robot.link_conditions import dead_cables, standing_links
from protocol.robot.network import Link, Network, cables, routes_from, without_links
from protocol.robot.scenario import ConflictError, Scenario
from protocol.robot.settings import LinkFaults
from protocol.robot.structure import all_pairs
from protocol.wire.copies import capacity_problem

SEARCH_BOARDS_MAX = 32
SPAN_HOPS_MAX = 5
"""The longest suggested cable. The copies in each frame grow with the size of a ring."""


class LateDetour(NamedTuple):
    """A link whose detour delivers body data after a board's lumped delay."""

    link: str
    hops: int
    joint: str
    """The board that lacks the most time."""
    lumped_delay_ms: float
    needed_ms: float


class Redundancy(NamedTuple):
    """The effect of any one cut on the network."""

    bridges: tuple[str, ...]
    """The links whose loss splits the network."""
    late_detours: tuple[LateDetour, ...]
    rounds_needed: int | None
    """Rounds after any one cut or unplugged board; None without spare links or elections."""
    fix: tuple[str, ...]
    """Overrides, as for `--set`, for late detours and too few rounds."""
    suggested_links: tuple[str, ...]
    """A value for `network.spare_links` with fewer bridges; empty if none was found."""
    suggested_settings: tuple[str, ...]
    """Overrides of the frames, delays and rounds that the suggested links need."""
    dead_links: tuple[str, ...] = ()
    """With spare links: the cables that are permanently down. `bridges` assumes their loss."""
    unstable_delays: bool = False
    """Whether `fix` omits the delays for late detours, because the robot is unstable with them."""


class Suggestion(NamedTuple):
    """A scenario with more spare links, and the changes that give it."""

    scenario: Scenario
    links: tuple[str, ...]
    settings: tuple[str, ...]


def redundancy(scenario: Scenario) -> Redundancy | None:
    """Analyse the cables; None if the boards share a bus line or a radio channel."""
    if not _has_cables(scenario):
        return None
    suggestion = suggest_spare_links(scenario)
    dead = dead_cables(scenario) if scenario.spare_links else set()
    late = tuple(_late_detours(scenario, dead))
    fitted = _fitted(scenario, dead) if scenario.spare_links else Suggestion(scenario, (), ())
    return Redundancy(
        bridges=tuple(map(scenario.link_name, _bridges(scenario.network, dead))),
        late_detours=late,
        rounds_needed=rounds_after_fault(scenario),
        fix=fitted.settings,
        suggested_links=suggestion.links if suggestion else (),
        suggested_settings=suggestion.settings if suggestion else (),
        dead_links=tuple(map(scenario.link_name, sorted(dead))),
        unstable_delays=bool(late) and fitted.scenario.boards == scenario.boards,
    )


def suggest_spare_links(scenario: Scenario) -> Suggestion | None:
    """Protect as many links as possible; None if no further spare link is valid and useful."""
    if not _has_cables(scenario) or len(scenario.boards) > SEARCH_BOARDS_MAX:
        return None
    # With full frames, the copies would raise the CPU load of a chip by half.
    has_chips = any(board.has_mailbox_firmware for board in scenario.boards)
    compact = with_compact_frames(scenario) if scenario.bus or has_chips else None
    robot = replace(compact or scenario, events=())
    for bridge in reversed(scenario.network.bridges):
        if bridge in robot.network.bridges:
            robot = _with_spare_for(robot, bridge)
    if robot.spare_links == scenario.spare_links:
        return None
    faults = *scenario.link_faults, *_spare_delays(scenario, robot)
    fitted = _fitted(replace(robot, events=scenario.events, link_faults=faults), dead=set())
    if not _works(fitted.scenario):
        return None
    return fitted._replace(settings=(COMPACT, *fitted.settings)) if compact else fitted


def _works(ring: Scenario) -> bool:
    if ring.bus is not None and any(_late_boards_by_link(ring, dead=set())):
        return False
    return can_count(ring, rounds_after_fault(ring) or 0) and elfs_can_start(ring)


def _spare_delays(scenario: Scenario, extended: Scenario) -> Iterator[LinkFaults]:
    """Give new links the delay and jitter that all others have, as a `[[link]]` for all does."""
    links = standing_links(scenario)
    shared = {key: min(getattr(link, key) for link in links.values()) for key in sorted(IN_TICKS)}
    if any(shared.values()):
        added = (pair for pair in all_pairs(extended.adjacency) if pair not in links)
        yield from (LinkFaults(*pair, shared) for pair in added)


def _bridges(network: Network, dead: set[Link]) -> tuple[Link, ...]:
    """Return the cables without an alternative route that avoids the `dead` ones."""
    if not dead:
        return network.bridges
    spares = (link for link in network.spare_links if link not in dead)
    return tuple(
        link
        for link in (*cables(network.structure.adjacency), *spares)
        if link[1] not in routes_from(without_links(network.adjacency, {link, *dead}), link[0])
    )


def _has_cables(scenario: Scenario) -> bool:
    shares_line = scenario.bus is not None and scenario.bus.scope != "cable"
    return not (shares_line or scenario.election.air or scenario.has_step_boards)


def _with_spare_for(robot: Scenario, bridge: Link) -> Scenario:
    """Add the best valid spare link across a bridge, if there is one."""
    body, bridges, ranked = robot.structure, set(robot.network.bridges), []
    above, standing = body.carried(bridge[1]), standing_links(robot)
    for end in above:
        for other, route in routes_from(body.adjacency, end).items():
            if other in above or not 1 < len(route) - 1 <= SPAN_HOPS_MAX:
                continue
            links = tuple(sorted((*robot.spare_links, (min(end, other), max(end, other)))))
            protected = bridges & {(min(hop), max(hop)) for hop in pairwise(route)}
            network = Network(body, links)
            is_late = any(late_boards(robot, network, standing, link) for link in protected)
            ranked.append((len(route) * is_late, -len(protected), len(route), links))
    for *_, links in sorted(ranked):
        with suppress(ConflictError):
            extended = replace(robot, spare_links=links)
            compact = extended.has_compact_copies
            is_full = capacity_problem(extended.network, extended.joints, compact=compact)
            if not is_full and (robot.bus is None or carries_all_frames(extended, robot.bus)):
                return extended
    return robot


def _fitted(scenario: Scenario, dead: set[Link]) -> Suggestion:
    """Raise the lumped delays and the rounds to those that any one cut needs."""
    boards, election = list(scenario.boards), scenario.election
    for _, late in _late_boards_by_link(scenario, dead):
        for i, ticks in late.items():
            if ticks > boards[i].lumped_delay_ticks:
                boards[i] = replace(boards[i], lumped_delay_ticks=ticks)
    if tuple(boards) != scenario.boards and _is_unstable(replace(scenario, boards=tuple(boards))):
        boards = list(scenario.boards)
    settings = [
        f"board.{new.joint}.lumped_delay_ms={_ms(scenario, new.lumped_delay_ticks):.12g}"
        for old, new in zip(scenario.boards, boards, strict=True)
        if new is not old
    ]
    rounds = rounds_after_fault(scenario) or 0
    if rounds > election.rounds and can_count(scenario, rounds):
        settings += round_overrides(scenario, rounds)
        period_ticks = max(election.period_ticks, (rounds + 1) * epoch_timing(scenario).round_ticks)
        election = replace(election, rounds=rounds, period_ticks=period_ticks)
    fitted = replace(scenario, boards=tuple(boards), election=election)
    return Suggestion(fitted, tuple(map(fitted.link_name, fitted.spare_links)), tuple(settings))


def _is_unstable(scenario: Scenario) -> bool:
    """Return whether the linear model shows an instability, with or without elections."""
    for robot in map(model_robot, fault_free_robots(scenario).values()):
        if unsupported(robot) is None:
            with if_computable():
                loop = ClosedLoop(with_upright_gains(robot))
                if not stable(loop, loop.tuning) or switched_stability(robot).stable is False:
                    return True
    return False


def _late_boards_by_link(
    scenario: Scenario, dead: set[Link]
) -> Iterator[tuple[Link, dict[int, int]]]:
    network, standing = scenario.network, ring_links(scenario)
    for link in cables(scenario.structure.adjacency):
        if has_detour(network, link, dead) and (
            late := late_boards(scenario, network, standing, link)
        ):
            yield link, late


def _late_detours(scenario: Scenario, dead: set[Link]) -> Iterator[LateDetour]:
    boards = scenario.boards
    for link, late in _late_boards_by_link(scenario, dead):
        _, i = min((boards[i].lumped_delay_ticks - ticks, i) for i, ticks in late.items())
        delays_ms = _ms(scenario, boards[i].lumped_delay_ticks), _ms(scenario, late[i])
        hops = len(scenario.network.detours[link]) - 1
        yield LateDetour(scenario.link_name(link), hops, boards[i].joint, *delays_ms)


def _ms(scenario: Scenario, ticks: int) -> float:
    return duration(ticks, in_ms(scenario.run.tick_s))


def pasted_lines(links: tuple[str, ...], settings: tuple[str, ...]) -> Iterator[str]:
    """Yield the table for a scenario file, and the other settings that it needs."""
    yield "    [network]"
    yield f"    spare_links = {json.dumps(links)}"
    if settings:
        yield f"  and use {set_options(settings)}"
