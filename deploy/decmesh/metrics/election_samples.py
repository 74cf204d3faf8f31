"""The rounds and latency of a run's elections, in a form that compares different protocols.

1. An epoch that began in agreement, as under a leader that stays in office, held no election. It
   is counted, but gives no sample: its 0 rounds would make the protocol look infinitely fast.
2. A failed election gives no sample either, even if the boards agreed. It stays in the total, so a
   cumulative curve ends below 100 %. So does a quorum's decision without agreement.
3. A successful election without a wall-clock time is left out of that quantity and of its total.
"""

from collections import Counter
from dataclasses import dataclass
from typing import NamedTuple

import numpy as np

from decmesh.metrics.network.consensus_summary import Percentiles, with_failures
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.tabular.columns import Floats


class Samples(NamedTuple):
    """One quantity of the successful elections."""

    values: Floats
    total: int
    """The elections that make 100 %, including the failed ones."""

    @property
    def ranked(self) -> Percentiles | None:
        """The percentiles, in which a failed election is infinite; None without any value."""
        return with_failures(Counter(self.values.tolist()), self.total - len(self.values))


@dataclass(frozen=True, slots=True, kw_only=True)
class ElectionSamples:
    """The epochs of a planar run, or of one leg."""

    epochs: int
    began_in_agreement: int
    failed: int
    rounds: Samples
    latency_ms: Samples
    wall_latency_ms: Samples | None
    """None if the run has no wall-clock time to agreement."""
    is_paced: bool
    """Whether the wall-clock times include waiting for the run's pace."""

    @property
    def agreement_share(self) -> str:
        """The epochs that began in agreement, e.g. `17 of 20 (85 %)`."""
        percent = 100.0 * self.began_in_agreement / self.epochs
        # A rounded 100 % would deny the remaining elections.
        percent = min(percent, 99.9) if self.rounds.total else percent
        return f"{self.began_in_agreement:,} of {self.epochs:,} ({percent:.3g} %)"


def election_samples(run: RunMetrics) -> ElectionSamples | None:
    """Classify the epochs of a planar run or a leg; None if it completed no election."""
    epochs, latency = run.epochs, run.latency
    if epochs is None or latency is None or not len(epochs.number):
        return None
    rounds, failed = epochs.rounds_to_agreement, epochs.failed(run.trajectory.scenario.election)
    in_agreement, succeeded = (rounds == 0) & ~failed, (rounds > 0) & ~failed
    total = int((~in_agreement).sum())

    def samples(column: Floats) -> Samples:
        values = np.asarray(column, np.float64)[succeeded]
        measured = np.isfinite(values)
        return Samples(values[measured], total - int((~measured).sum()))

    is_timed = np.isfinite(latency.wall_agreement_ms).any()
    return ElectionSamples(
        epochs=len(rounds),
        began_in_agreement=int(in_agreement.sum()),
        failed=int(failed.sum()),
        rounds=samples(rounds.astype(np.float64)),
        latency_ms=samples(latency.agreement_ms),
        wall_latency_ms=samples(latency.wall_agreement_ms) if is_timed else None,
        is_paced=run.latency_summary is not None and run.latency_summary.wall_paced,
    )
