"""Elections in which the boards agree on one leader, but enable another board.

Only the user's own election can do this. An election with estimates defines agreement differently
and names no leader, so it is not judged. Nor is a leader that `keep-last` retained in a disturbed
election, because the board may have discarded the rule's decision.
"""

import numpy as np

from decmesh.recording.epochs import Epochs
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Flags


def wrong_winner_line(run: Trajectory, epochs: Epochs, disturbed: Flags | None) -> str | None:
    """Describe the agreed elections whose only winner was not the most urgent; None if none."""
    if not run.scenario.has_custom_election:
        return None
    urgency = np.where(epochs.members, epochs.w_rad, -np.inf)
    winner = epochs.enabled.argmax(axis=1)
    is_outranked = urgency[np.arange(len(winner)), winner] < urgency.max(axis=1, initial=-np.inf)
    if disturbed is not None:
        was_enabled = (epochs.enabled[1:] & epochs.enabled[:-1]).any(axis=1)
        is_outranked[1:] &= ~(was_enabled & (epochs.stale & disturbed)[1:])
    rows = np.flatnonzero(is_outranked & epochs.agreed() & (epochs.enabled_boards == 1))
    if run.estimate is not None:
        rows = rows[np.isnan(run.estimate[epochs.latch_tick[rows] - run.start_tick]).all(axis=1)]
    if not len(rows):
        return None
    first = rows[0]
    return (
        f"{len(rows):,} of {len(winner):,} elections enabled a board other than the agreed leader,"
        f" first at {epochs.latch_tick[first] * run.tick_s:.3f} s:"
        f" {run.joints[winner[first]]} instead of {run.joints[urgency[first].argmax()]}"
    )
