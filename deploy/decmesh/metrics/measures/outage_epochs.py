"""The epochs that an outage left without any board, which count against a fraction of elections.

Such an epoch counts as an election without agreement and without a winner, wherever that makes the
value worse. So an outage never dilutes the elections with several winners.

The epochs in which the boards start up again belong to the outage. Epochs that are empty without an
outage do not count, because healthy firmware may begin to report its elections late.
"""

import numpy as np

from decmesh.metrics.injected.faults import electing_outages
from decmesh.metrics.posture.indices import Elections
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.epochs import NEVER


def due_elections(run: RunMetrics, held: Elections) -> Elections:
    """Add the `outage_epochs` of a planar robot or a leg to the elections that it held."""
    empty, rounds = outage_epochs(run), held.rounds_to_agreement
    return held._replace(
        epochs=held.epochs + empty,
        enabled_0=held.enabled_0 + empty,
        rounds_to_agreement=rounds | {NEVER: rounds[NEVER] + empty},
    )


def outage_epochs(run: RunMetrics) -> int:
    """Count the empty epochs from the start of each outage to the first election after its end."""
    outages = list(electing_outages(run.trajectory))
    if not outages or run.epochs is None or run.time_to_leader is None:
        return 0
    period, held = run.trajectory.scenario.election.period_ticks, run.epochs.first_tick
    empty = np.setdiff1d(run.time_to_leader.first_tick, held)
    previous_election = np.append(-1, held)[np.searchsorted(held, empty)]
    counted = np.zeros(len(empty), dtype=bool)
    for outage in outages:
        counted |= (outage.first_tick < empty + period) & (previous_election <= outage.end_tick)
    return int(counted.sum())
