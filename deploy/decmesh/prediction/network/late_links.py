"""Links whose frames are late for good: by a bus, a trace, a constant delay or a lasting event.

The linear model has one fixed delay per board. With late frames, a board holds or extrapolates its
samples instead, which can be better or worse than a longer lumped delay. Only a run can decide.
"""

from collections import defaultdict

from msgspec.structs import replace

from decmesh.prediction.network.bus import without_bus
from protocol.robot.events import IN_TICKS, PERFECT, LinkChange, LinkCommand, with_changes
from protocol.robot.link_conditions import late_ticks_max, standing_links
from protocol.robot.link_traces import LinkTraces
from protocol.robot.network import Link
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs


def lasting_delays(scenario: Scenario) -> list[tuple[int, LinkChange]]:
    """Return the changes of delay and jitter that no later event replaces, after their ticks.

    The last step of a trace is not among them, because it lasts no longer than the others.
    """
    traced = LinkTraces(scenario).pairs
    latest: dict[tuple[Link, str], tuple[int, float]] = {}
    for event in scenario.events:
        if isinstance(command := event.command, LinkCommand):
            changes = command.changes if isinstance(command, LinkChange) else PERFECT._asdict()
            for pair in command.pairs or all_pairs(scenario.adjacency):
                for key in IN_TICKS.intersection(changes):
                    latest[pair, key] = event.tick, changes[key]
    groups = defaultdict[tuple[int, str, float], list[Link]](list)
    for (pair, key), (tick, value) in sorted(latest.items()):
        if pair not in traced and value != getattr(scenario.initial_link_parameters(*pair), key):
            groups[tick, key, value].append(pair)
    return [
        (tick, LinkChange(tuple(pairs), {key: value}))
        for (tick, key, value), pairs in sorted(groups.items())
    ]


def late_ticks(scenario: Scenario) -> dict[Link, int]:
    """Return the longest lasting delay of each link that has one, including that of a bus."""
    pairs = filter(scenario.sockets.isdisjoint, all_pairs(scenario.adjacency))
    standing = standing_links(scenario)
    links = {pair: standing.get(pair, PERFECT) for pair in pairs}
    for _, change in lasting_delays(scenario):
        for pair in links.keys() & change.pairs:
            links[pair] = with_changes(links[pair], change.changes)
    late = {pair: late_ticks_max(link) for pair, link in links.items()}
    if scenario.bus is not None:
        on_bus = without_bus(replace(scenario, link_faults=()))
        for pair in late:
            late[pair] += late_ticks_max(on_bus.initial_link_parameters(*pair))
    return {pair: int(ticks) for pair, ticks in late.items() if ticks}


def waiting_overrides(scenario: Scenario) -> tuple[str, ...]:
    """Return the lumped delays with which every board waits for the data from above."""
    late, ages = late_ticks(scenario), dict.fromkeys(scenario.built_in, 0)
    for child in reversed(scenario.built_in):
        if (parent := scenario.structure.parents[child]) in scenario.adjacency[child]:
            ages[parent] = max(ages[parent], ages[child] + 1 + late.get((child, parent), 0))
    return tuple(
        f"board.{scenario.joints[i]}.lumped_delay_ms={1e3 * age * scenario.run.tick_s:.12g}"
        for i, age in ages.items()
        if age > scenario.boards[i].lumped_delay_ticks
    )
