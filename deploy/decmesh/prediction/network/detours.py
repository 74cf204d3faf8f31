"""The lumped delay that each board needs while body data takes the detour of a cut link.

In lockstep a hop takes one tick plus the link's delay, or the longest of its trace. In realtime the
boards wake from the top down, so only a hop upwards waits for the next period (`loop_delay`).
"""

from itertools import pairwise

from decmesh.prediction.network.election_network import Links
from protocol.robot.events import PERFECT
from protocol.robot.network import Link, Network
from protocol.robot.scenario import Scenario
from protocol.robot.structure import GROUND


def has_detour(network: Network, link: Link, dead: set[Link]) -> bool:
    """Return whether a body link has a detour that uses none of the `dead` cables."""
    route = network.detours.get(link)
    return route is not None and dead.isdisjoint((min(hop), max(hop)) for hop in pairwise(route))


def late_boards(scenario: Scenario, network: Network, links: Links, cut: Link) -> dict[int, int]:
    """Return the lumped delay in ticks that a cut demands, for each board that has less."""
    intact, needed = (_needed_ticks(scenario, network, links, each) for each in (None, cut))
    return {
        i: needed[i]
        for i, board in enumerate(scenario.boards)
        if needed[i] > max(board.lumped_delay_ticks, intact[i])
    }


def _needed_ticks(
    scenario: Scenario, network: Network, links: Links, cut: Link | None
) -> list[int]:
    ages = [0] * len(scenario.boards)
    for upper, lower in reversed(list(enumerate(network.structure.parents))):
        if lower != GROUND:
            direct = upper, lower
            route = network.detours.get(direct, direct) if cut == (lower, upper) else direct
            ticks = sum(_hop_ticks(scenario, links, *hop) for hop in pairwise(route))
            ages[lower] = max(ages[lower], ages[upper] + ticks)
    periods = (board.ticks_per_period for board in scenario.boards)
    return list(map(_lumped_ticks, ages, periods))


def _hop_ticks(scenario: Scenario, links: Links, sender: int, receiver: int) -> int:
    delay = int(links.get((sender, receiver), PERFECT).delay_ticks)
    if (period := scenario.boards[receiver].ticks_per_period) is None:
        return 1 + delay
    return period * (-(-delay // period) + (receiver > sender))


def _lumped_ticks(age_ticks: int, period: int | None) -> int:
    """A realtime delay line is one period shorter than the lumped delay, but has at least one."""
    if period is None:
        return age_ticks
    return period * (-(-age_ticks // period) + 1) if age_ticks > period else 0
