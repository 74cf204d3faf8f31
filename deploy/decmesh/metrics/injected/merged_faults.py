"""Link faults as they are displayed: one entry for a command that affected many links.

The fault log splits a fault of all links into one interval per link once a single link differs,
as after a heal. A command on a board is recorded once per cable, in consecutive ticks. This module
joins both for texts and plots. Checks read the unmerged intervals.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from itertools import product
from operator import itemgetter
from typing import NamedTuple

from decmesh.metrics.injected.board_series import cable_orders
from decmesh.metrics.injected.faults import Fault, link_list
from decmesh.recording.trajectory import Trajectory
from protocol.robot.event_text import ALL_LINKS, Pair, link_lanes
from protocol.robot.structure import all_pairs

SEPARATE_MAX = 2
"""Up to this many links are easier to read by name than as all links with exceptions."""
_Entry = tuple[Fault, Sequence[Fault]]
"""A displayed fault, and the intervals that it stands for."""


class _BoardCables(NamedTuple):
    name: str
    cables: Sequence[frozenset[Pair]]


def merged_faults(
    run: Trajectory, faults: Iterable[Fault], *, same_end: bool = False
) -> Iterator[_Entry]:
    """Merge equal faults that began together on most links; with `same_end`, also ended together.

    Without `same_end`, also merge the cables of a board. All other faults remain in their order.
    """
    listed, groups = list(faults), defaultdict[Hashable, list[int]](list)
    for index, fault in enumerate(listed):
        if fault.pairs:
            end_tick = fault.end_tick if same_end else None
            groups[fault.first_tick, end_tick, fault.link_effect].append(index)
    entries: dict[int, _Entry] = {index: (fault, [fault]) for index, fault in enumerate(listed)}
    for first, *others in groups.values():
        parts = [listed[index] for index in (first, *others)]
        if others and (whole := _joined(run, parts)):
            entries[first] = whole, parts
            for index in others:
                del entries[index]
    return iter(entries.values()) if same_end else _by_board(run, list(entries.values()))


def _by_board(run: Trajectory, entries: Sequence[_Entry]) -> Iterator[_Entry]:
    """Merge equal faults that reached all cables of a board in the order of one command."""
    unused = {
        (fault.first_tick, frozenset(fault.pairs), fault.link_effect): fault
        for fault, parts in entries
        if fault.pairs and len(parts) == 1
    }
    commands = defaultdict[frozenset[Pair], list[_BoardCables]](list)
    for command in _board_targets(run):
        commands[command.cables[0]].append(command)
    merged: dict[Fault, _Entry | None] = {}
    for tick, pairs, effect in sorted(unused, key=itemgetter(0)):
        for name, cables in commands[pairs]:
            keys = [(tick + offset, cable, effect) for offset, cable in enumerate(cables)]
            if all(key in unused for key in keys):
                parts = [unused.pop(key) for key in keys]
                merged |= dict.fromkeys(parts)
                merged[parts[0]] = _whole(name, parts, len(parts) - 1), parts
    return filter(None, (merged.get(fault, (fault, parts)) for fault, parts in entries))


def _board_targets(run: Trajectory) -> Iterator[_BoardCables]:
    """Yield the targets of commands on a board."""
    for (board, joint), one_way in product(enumerate(run.joints), (False, True)):
        name = f"links {'from' if one_way else 'of'} {joint}"
        for cables in cable_orders(run.scenario, [board], one_way=one_way):
            yield _BoardCables(name, cables)


def _joined(run: Trajectory, parts: Sequence[Fault]) -> Fault | None:
    """Return one fault for the parts, or None if they cover too few links."""
    faulty = {pair for part in parts for pair in part.pairs}
    spared = [pair for pair in all_pairs(run.scenario.adjacency) if pair not in faulty]
    if spared and len(parts) <= max(SEPARATE_MAX, len(link_lanes(spared, run.joints))):
        return None
    return _whole(f"{ALL_LINKS} except {link_list(run, spared)}" if spared else ALL_LINKS, parts)


def _whole(target_text: str, parts: Sequence[Fault], skew_ticks: int = 0) -> Fault:
    ends = dict(sorted((pair, part.end_tick) for part in parts for pair in part.pairs))
    end_tick = max(ends.values())
    early = ((pair, tick) for pair, tick in ends.items() if tick < end_tick - skew_ticks)
    return parts[0]._replace(
        end_tick=end_tick,
        target_text=target_text,
        pairs=tuple(ends),
        early_ends=tuple(early),
        skew_ticks=skew_ticks,
    )
