"""Link faults as they are displayed: one entry for a command that affected many links.

The fault log splits a fault of all links into one interval per link once a single link differs,
as after a heal. This module joins them for texts and plots. Checks read the unmerged intervals.
"""

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from typing import NamedTuple

from decmesh.metrics.injected.faults import Fault, link_list
from decmesh.recording.trajectory import Trajectory
from protocol.robot.event_text import ALL_LINKS, link_lanes
from protocol.robot.structure import all_pairs

SEPARATE_MAX = 2
"""Up to this many links are easier to read by name than as all links with exceptions."""


class MergedFault(NamedTuple):
    """A displayed fault, and the intervals that it stands for."""

    fault: Fault
    parts: Sequence[Fault]


def merged_faults(
    run: Trajectory, faults: Iterable[Fault], *, same_end: bool = False
) -> Iterator[MergedFault]:
    """Merge equal faults that began together on most links; with `same_end`, also ended together.

    All other faults remain in their order.
    """
    listed, groups = list(faults), defaultdict[Hashable, list[int]](list)
    for index, fault in enumerate(listed):
        if fault.pairs:
            end_tick = fault.end_tick if same_end else None
            groups[fault.first_tick, end_tick, fault.effect_text].append(index)
    entries = {index: MergedFault(fault, [fault]) for index, fault in enumerate(listed)}
    for first, *others in groups.values():
        parts = [listed[index] for index in (first, *others)]
        if others and (whole := _joined(run, parts)):
            entries[first] = MergedFault(whole, parts)
            for index in others:
                del entries[index]
    return iter(entries.values())


def _joined(run: Trajectory, parts: Sequence[Fault]) -> Fault | None:
    """Return one fault for the parts, or None if they cover too few links."""
    ends = dict(sorted((pair, part.end_tick) for part in parts for pair in part.pairs))
    spared = [pair for pair in all_pairs(run.scenario.adjacency) if pair not in ends]
    if spared and len(parts) <= max(SEPARATE_MAX, len(link_lanes(spared, run.joints))):
        return None
    end_tick = max(ends.values())
    return parts[0]._replace(
        end_tick=end_tick,
        target_text=f"{ALL_LINKS} except {link_list(run, spared)}" if spared else ALL_LINKS,
        pairs=tuple(ends),
        early_ends=tuple((pair, tick) for pair, tick in ends.items() if tick < end_tick),
    )
