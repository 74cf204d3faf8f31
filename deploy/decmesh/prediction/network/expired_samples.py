"""The boards of a long chain that a constant delay isolates in fail-operational mode (S28).

A sample keeps its tick on the way up, so it ages by 1 tick plus the delay on each link. A board
passes it on only while it still has its own measurement of that tick. Otherwise it sends no sample,
which isolates every board above it.

Jitter, loss and a bus only add to the age. They are omitted, so that no healthy board is named.
"""

from itertools import pairwise
from typing import NamedTuple

from decmesh.prediction.network.late_links import lasting_delays
from module_agent.firmware.sensing.body_view import GAP_TICKS_MAX, LATENESS_TICKS_MAX
from protocol.robot.link_traces import LinkTraces
from protocol.robot.network import Link
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs


class ExpiredSample(NamedTuple):
    """A board that carries others, and receives its samples too late to pass them on."""

    board: int
    age_ticks: int
    kept_ticks: int
    """The age from which the board discards its measurements."""


def expired_sample(scenario: Scenario) -> ExpiredSample | None:
    """Return the first board that isolates those above it, if any. Realtime is not analysed."""
    if not scenario.failsafe.operational or scenario.realtime or scenario.has_step_boards:
        return None
    hop_ticks, ages = _hop_ticks(scenario), dict.fromkeys(scenario.built_in, 0)
    for child in scenario.built_in:
        parent = scenario.structure.parents[child]
        if (parent, child) not in hop_ticks:
            continue
        kept_ticks = scenario.boards[parent].lumped_delay_ticks + GAP_TICKS_MAX + LATENESS_TICKS_MAX
        if ages[parent] >= kept_ticks:
            return ExpiredSample(parent, ages[parent], kept_ticks)
        # The first arrival counts, on the link or on its detour (S36).
        link = parent, child
        routes = link, scenario.network.detours.get(link, link)
        ages[child] = ages[parent] + min(
            sum(hop_ticks[hop] for hop in pairwise(route)) for route in routes
        )
    return None


def _hop_ticks(scenario: Scenario) -> dict[Link, int]:
    """Return the ticks that a frame takes on each link, with its lasting constant delay."""
    traced = LinkTraces(scenario).pairs
    delays = {
        pair: 0 if pair in traced else scenario.initial_link_parameters(*pair).delay_ticks
        for pair in all_pairs(scenario.adjacency)
    }
    for tick, change in lasting_delays(scenario):
        if tick < scenario.run.ticks and "delay_ticks" in change.changes:
            delays.update(dict.fromkeys(change.pairs, change.changes["delay_ticks"]))
    return {pair: 1 + int(ticks) for pair, ticks in delays.items()}
