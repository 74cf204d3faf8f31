"""The split of a recovery time into consecutive parts.

| Part              | Ends                                                                    |
|-------------------|-------------------------------------------------------------------------|
| boot              | when the plugged board is admitted; a heal has no boot                  |
| wait              | when the next election opens; after a plug, the next one with the board |
| failed_elections  | when the first correct election opens                                   |
| agreeing_election | with its decision                                                       |

An election that is open at a heal began under the fault. If it fails, it counts as waiting. If it
is correct, its remainder is the whole recovery.
"""

from collections.abc import Mapping
from itertools import pairwise

import numpy as np

from decmesh.metrics.network.election_latency import decision_tick
from decmesh.recording.epochs import Epochs
from decmesh.recording.trajectory import Trajectory

RecoveryParts = dict[str, float]
"""Milliseconds by the keys of `LABELS`, in that order. Parts of 0 are omitted."""
LABELS = {
    "boot": "boot",
    "wait": "wait for an election",
    "failed_elections": "failed elections",
    "agreeing_election": "agreeing election",
}


def recovery_parts(
    run: Trajectory, epochs: Epochs, row: int, repair: range, member: int | None = None
) -> RecoveryParts:
    """Split the time until the decision of the correct election in `row`.

    `repair` extends from the plug to the admission of the board `member`. It is empty for a heal.
    """
    first = min(int(np.searchsorted(epochs.first_tick, repair.stop)), row)
    if member is not None:
        first += int(epochs.members[first : row + 1, member].argmax())
    ends = repair.stop, *epochs.first_tick[[first, row]], decision_tick(run, epochs, row)
    # Differences of ascending ticks, so the parts add up and none is negative.
    ticks = np.maximum.accumulate([repair.start, *ends]).tolist()
    return {
        name: round(1e3 * (end - start) * run.tick_s, 6)
        for name, (start, end) in zip(LABELS, pairwise(ticks), strict=True)
        if end > start
    }


def part_texts(parts: Mapping[str, float] | None) -> list[str]:
    """Return a text for each part, such as `boot 450 ms`."""
    return [f"{LABELS[name]} {time_ms:,.10g} ms" for name, time_ms in (parts or {}).items()]


def parts_text(parts: Mapping[str, float] | None) -> str:
    """Return the parts in parentheses after a space, to follow their sum; "" if there are none."""
    return f" ({', '.join(part_texts(parts))})" if parts else ""
