"""Whether a network survives any one cut, and the spare links with which it would.

The suggestion is greedy. For the highest unprotected link, it adds the spare link that protects the
most links within the lumped delays. If none fits, it adds the shortest and raises the delays.
"""

from collections.abc import Iterator
from contextlib import suppress
from itertools import pairwise
from typing import NamedTuple

from msgspec.structs import replace

from decmesh.scenario.schema.units import duration, in_ms
from decmesh.stability.detours import late_boards
from decmesh.stability.election_network import epoch_timing
from decmesh.stability.rounds import round_overrides, rounds_after_fault
from protocol.robot.network import Link, Network, cables, routes_from
from protocol.robot.scenario import ConflictError, Scenario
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
    """Overrides of the delays and rounds that the suggested links need."""


class Suggestion(NamedTuple):
    """A scenario with more spare links, and the changes that give it."""

    scenario: Scenario
    links: tuple[str, ...]
    settings: tuple[str, ...]


def redundancy(scenario: Scenario) -> Redundancy | None:
    """Analyse the cables; None if the boards share a bus or a radio channel."""
    if not _has_cables(scenario):
        return None
    suggestion = suggest_spare_links(scenario)
    return Redundancy(
        bridges=tuple(map(scenario.link_name, scenario.network.bridges)),
        late_detours=tuple(_late_detours(scenario)),
        rounds_needed=rounds_after_fault(scenario),
        fix=_fitted(scenario).settings if scenario.spare_links else (),
        suggested_links=suggestion.links if suggestion else (),
        suggested_settings=suggestion.settings if suggestion else (),
    )


def suggest_spare_links(scenario: Scenario) -> Suggestion | None:
    """Protect as many links as possible; None if no further spare link is valid and useful."""
    if not _has_cables(scenario) or len(scenario.boards) > SEARCH_BOARDS_MAX:
        return None
    robot = replace(scenario, events=())
    for bridge in reversed(scenario.network.bridges):
        if bridge in robot.network.bridges:
            robot = _with_spare_for(robot, bridge)
    if robot.spare_links == scenario.spare_links:
        return None
    return _fitted(replace(robot, events=scenario.events))


def _has_cables(scenario: Scenario) -> bool:
    return not (scenario.bus or scenario.election.air or scenario.has_step_boards)


def _with_spare_for(robot: Scenario, bridge: Link) -> Scenario:
    """Add the best valid spare link across a bridge, if there is one."""
    body, bridges, ranked = robot.structure, set(robot.network.bridges), []
    above = body.carried(bridge[1])
    for end in above:
        for other, route in routes_from(body.adjacency, end).items():
            if other in above or not 1 < len(route) - 1 <= SPAN_HOPS_MAX:
                continue
            links = tuple(sorted((*robot.spare_links, (min(end, other), max(end, other)))))
            protected = bridges & {(min(hop), max(hop)) for hop in pairwise(route)}
            network = Network(body, links)
            is_late = any(late_boards(robot, network, link) for link in protected)
            ranked.append((len(route) * is_late, -len(protected), len(route), links))
    for *_, links in sorted(ranked):
        with suppress(ConflictError):
            extended = replace(robot, spare_links=links)
            if capacity_problem(extended.network, tuple(extended.joints)) is None:
                return extended
    return robot


def _fitted(scenario: Scenario) -> Suggestion:
    """Raise the lumped delays and the rounds to those that any one cut needs."""
    boards, election = list(scenario.boards), scenario.election
    for link in cables(scenario.structure.adjacency):
        for i, ticks in late_boards(scenario, scenario.network, link).items():
            if ticks > boards[i].lumped_delay_ticks:
                boards[i] = replace(boards[i], lumped_delay_ticks=ticks)
    settings = [
        f"board.{new.joint}.lumped_delay_ms={_ms(scenario, new.lumped_delay_ticks):.12g}"
        for old, new in zip(scenario.boards, boards, strict=True)
        if new is not old
    ]
    if (rounds := rounds_after_fault(scenario) or 0) > election.rounds:
        settings += round_overrides(scenario, rounds)
        period_ticks = max(election.period_ticks, (rounds + 1) * epoch_timing(scenario).round_ticks)
        election = replace(election, rounds=rounds, period_ticks=period_ticks)
    fitted = replace(scenario, boards=tuple(boards), election=election)
    return Suggestion(fitted, tuple(map(fitted.link_name, fitted.spare_links)), tuple(settings))


def _late_detours(scenario: Scenario) -> Iterator[LateDetour]:
    network, boards = scenario.network, scenario.boards
    for link in cables(scenario.structure.adjacency):
        if link in network.detours and (late := late_boards(scenario, network, link)):
            _, i = min((boards[i].lumped_delay_ticks - ticks, i) for i, ticks in late.items())
            delays_ms = _ms(scenario, boards[i].lumped_delay_ticks), _ms(scenario, late[i])
            hops = len(network.detours[link]) - 1
            yield LateDetour(scenario.link_name(link), hops, boards[i].joint, *delays_ms)


def _ms(scenario: Scenario, ticks: int) -> float:
    return duration(ticks, in_ms(scenario.run.tick_s))
