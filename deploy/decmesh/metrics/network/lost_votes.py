"""The failed elections that a lost frame can explain, from the link model's own draws.

Custom code can fail an election by itself, so a lossy link is its cause only if it lost a vote.

1. A lost frame explains the election in whose rounds it was sent.
2. A rule can keep state, so it also explains the series of failures that follows that election.
   This needs an election that succeeded, because a rule that always fails has no such series.
3. Bursts depend on all earlier frames of their link, and are taken to hit every election.
"""

from collections.abc import Iterable, Sequence

import numpy as np

from decmesh.metrics.injected.faults import FaultyLinks
from decmesh.recording.epochs import Epochs
from decmesh.tabular.columns import Flags
from protocol.robot.link_faults import LinkModel
from protocol.robot.scenario import Scenario


def follows_lost_vote(
    scenario: Scenario, epochs: Epochs, losses: Iterable[FaultyLinks], boards: Sequence[int]
) -> Flags:
    """Mark the elections that loss can have failed. `boards` has their indices in the robot."""
    failed = epochs.failed(scenario.election)
    is_needed, found = failed | np.append(failed[1:], False), np.zeros_like(failed)
    for fault, pairs, link in losses:
        models = [
            LinkModel(
                seed=scenario.run.seed, sender=boards[a], receiver=boards[b], initial_faults=link
            )
            for a, b in pairs
        ]
        first = np.searchsorted(epochs.latch_tick, fault.first_tick)
        end = np.searchsorted(epochs.first_tick, fault.end_tick)
        for row in first + np.flatnonzero((is_needed & ~found)[first:end]):
            ticks = range(epochs.first_tick[row], epochs.latch_tick[row])
            found[row] = link.burst_start > 0.0 or any(
                not model.delivery(tick).late_ticks for model in models for tick in ticks
            )
    for row in () if failed.all() else 1 + np.flatnonzero(failed[1:]):
        found[row] |= found[row - 1]
    return found
