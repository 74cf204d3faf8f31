"""Running totals of elections, as histograms that do not grow with the length of a run."""

from collections import Counter
from math import isnan
from typing import Any

from decmesh.metrics.network.consensus_summary import counted_percentiles, with_failures
from decmesh.metrics.posture.indices import count_elections
from decmesh.metrics.summary import finite_json
from decmesh.recording.epochs import NEVER, Epochs
from decmesh.tabular.columns import Floats
from protocol.robot.scenario import ElectionSettings


class ElectionTally:
    """The outcomes, rounds and latencies of the elections that were added."""

    def __init__(self) -> None:
        self.failed = 0
        self._totals = Counter(epochs=0, enabled_0=0, enabled_1=0, enabled_2_or_more=0)
        self._rounds = Counter({NEVER: 0})
        self._latencies_ms = Counter[float]()
        self._contested_ms = Counter[float]()

    def add(self, election: ElectionSettings, completed: Epochs, agreement_ms: Floats) -> None:
        """Count some elections, given their times to agreement."""
        totals = count_elections(completed)._asdict()
        self._rounds.update(totals.pop("rounds_to_agreement"))
        self._totals.update(totals)
        self._latencies_ms.update(ms for ms in agreement_ms.tolist() if not isnan(ms))
        contested_ms = agreement_ms[completed.agreed_after > 0]
        self._contested_ms.update(ms for ms in contested_ms.tolist() if not isnan(ms))
        self.failed += int(completed.failed(election).sum())

    def figures(self, due_epochs: int) -> dict[str, Any]:
        """Return the totals, under the keys that `summary.json` has in `consensus`.

        `due_epochs` includes the epochs without a board.
        """
        failures = max(due_epochs, self._totals["epochs"]) - self._latencies_ms.total()
        return {
            **self._totals,
            "rounds_to_agreement": {**self._rounds},
            "time_to_leader_samples": due_epochs,
            "latency_ms": finite_json(with_failures(self._latencies_ms, failures)),
            "contested_latency_ms": counted_percentiles(self._contested_ms),
        }
