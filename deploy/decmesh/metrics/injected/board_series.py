"""The recorded link faults that are one fault of a board's cables.

The plant records such a fault as one command per cable, in the order of `board_cables`, and ends
them in the same order. It executes one command per tick, so only another event can come between
two of them. The rule uses only recorded commands, so that a saved scenario gets the same verdict.
Separate events that give exactly these commands therefore count as the board's fault.
"""

from bisect import bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence

from decmesh.metrics.injected.link_history import LinkFault
from decmesh.scenario.link_names import board_cables, named_boards
from protocol.robot.event_text import Pair
from protocol.robot.scenario import Scenario

Cable = frozenset[Pair]
"""The directed links of one command. On two legs, it can cover a cable of each."""


def cable_orders(
    scenario: Scenario, boards: Sequence[int], *, one_way: bool
) -> Iterator[list[Cable]]:
    """Yield the targets of a fault of several cables of boards. It can skip empty sockets."""
    every = board_cables(boards, scenario.joints, scenario.adjacency, one_way=one_way)
    fixed = [pairs for pairs in every if scenario.sockets.isdisjoint(pairs[0])]
    for cables in (every, fixed):
        if len(cables) > 1:
            yield list(map(frozenset, cables))


def board_series(
    scenario: Scenario, faults: Iterable[LinkFault], event_ticks: Collection[int]
) -> Iterator[list[LinkFault]]:
    """Yield the parts of each fault of a board. `faults` are in the order of their ticks."""
    by_cable = defaultdict[tuple[Cable, str], list[LinkFault]](list)
    for fault in faults:
        if not fault.is_initial:
            by_cable[frozenset(fault.command.pairs), fault.aspect].append(fault)
    aspects = {aspect for _, aspect in by_cable}
    for first, *others in _all_cable_orders(scenario):
        for start in (fault for aspect in aspects for fault in by_cable[first, aspect]):
            series = [start]
            for cable in others:
                later = by_cable[cable, start.aspect]
                index = bisect_right(later, series[-1].tick, key=lambda fault: fault.tick)
                if index == len(later) or not _continues(series[-1], later[index], event_ticks):
                    break
                series.append(later[index])
            else:
                yield series


def _all_cable_orders(scenario: Scenario) -> Iterator[list[Cable]]:
    joints = scenario.joints
    roles = [joint.partition("_")[2] for joint in joints if scenario.has_two_legs]
    for name in dict.fromkeys([*joints, *roles]):
        for one_way in (False, True):
            yield from cable_orders(scenario, named_boards(name, joints), one_way=one_way)


def _continues(earlier: LinkFault, later: LinkFault, event_ticks: Collection[int]) -> bool:
    def is_next(tick: int, other: int) -> bool:
        return all(each in event_ticks for each in range(min(tick, other) + 1, max(tick, other)))

    return (
        earlier.command.changes == later.command.changes
        and is_next(earlier.tick, later.tick)
        and is_next(max(earlier.end_ticks.values()), max(later.end_ticks.values()))
    )
