"""Running totals of elections, as histograms that do not grow with the length of a run."""

from collections import Counter
from math import isnan
from typing import Any

from decmesh.metrics.network.consensus_summary import with_failures
from decmesh.metrics.posture.indices import count_elections
from decmesh.recording.epochs import NEVER, Epochs
from decmesh.tabular.columns import Floats
from decmesh.text.consensus_rows import failure_text
from decmesh.verdict.summary import finite_json
from protocol.robot.scenario import ElectionSettings


class ElectionTally:
    """The outcomes, rounds and latencies of the elections that were added."""

    def __init__(self) -> None:
        self.failed = 0
        self._totals = Counter(epochs=0, enabled_0=0, enabled_1=0, enabled_2_or_more=0)
        self._rounds = Counter({NEVER: 0})
        self._latencies_ms = Counter[float]()
        self._unopposed = 0
        self._won = {"rounds": Counter[float](), "latency_ms": Counter[float]()}
        """The contested elections that succeeded, as `election_samples` selects them."""

    def add(self, election: ElectionSettings, completed: Epochs, agreement_ms: Floats) -> None:
        """Count some elections, given their times to agreement."""
        totals = count_elections(completed)._asdict()
        self._rounds.update(totals.pop("rounds_to_agreement"))
        self._totals.update(totals)
        self._latencies_ms.update(ms for ms in agreement_ms.tolist() if not isnan(ms))
        rounds, failed = completed.rounds_to_agreement, completed.failed(election)
        self.failed += int(failed.sum())
        self._unopposed += int(((rounds == 0) & ~failed).sum())
        for counts, values in zip(self._won.values(), (rounds, agreement_ms), strict=True):
            counts.update(values[(rounds > 0) & ~failed].tolist())

    def contested(self) -> dict[str, Any] | None:
        """Return the report's figures of the contested elections; None if all were contested."""
        total, won = self._totals["epochs"] - self._unopposed, self._won["rounds"].total()
        ranked = {key: with_failures(counts, total - won) for key, counts in self._won.items()}
        failures = failure_text(won, total, self._rounds[NEVER])
        return {**finite_json(ranked), "failures": failures} if self._unopposed else None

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
        }
