"""Election statistics and latency: the key `consensus` of `summary.json`."""

from collections import Counter
from collections.abc import Mapping
from math import inf
from typing import NamedTuple

import numpy as np

from decmesh.metrics.network.election_latency import ElectionLatency, PlantWaiting
from decmesh.metrics.network.latency import spread
from decmesh.metrics.network.time_to_leader import TimeToLeader
from decmesh.recording.epochs import NEVER
from decmesh.tabular.columns import Flags, Floats, Integers
from decmesh.tabular.percentiles import histogram_percentiles

Percentiles = dict[str, float]
"""p50, p99 and max, by nearest rank."""


class LatencySummary(NamedTuple):
    """Each value has p50, p99 and max over the elections, or is None if no election has one."""

    latency_ms: Percentiles | None
    """Simulated time to agreement: p50, p99 and max; None if no election reached it. An election
    without a result and an epoch without a board rank as infinite, which JSON has as null. The
    next three keys have the same form."""
    decision_ms: Percentiles | None
    """Simulated time from the start of an election until its last member had decided."""
    wall_latency_ms: Percentiles | None
    """Wall-clock time to agreement; None in an in-process run."""
    wall_decision_ms: Percentiles | None
    """Wall-clock time to decision; None in an in-process run."""
    messages_per_election: Percentiles | None
    """Link frames that carried a vote, including lost ones; in a wireless election, broadcasts."""
    bytes_per_election: Percentiles | None
    """Total size of those frames; None in a wireless election, which is analogue, and in a
    realtime run with spare links and faults or a bus."""
    elections_covered: dict[str, int]
    """For each of the six keys above, the number of elections that have a finite value."""
    wall_latency_halted: int
    """Elections that `wall_latency_ms` omits, because the plant paused or waited for a process to
    start or end before they agreed."""
    wall_decision_halted: int
    """Elections that `wall_decision_ms` omits for the same reason."""
    wall_paced: bool
    """Whether the wall-clock times of a lockstep run include waiting for its pace."""
    contested_latency_ms: Percentiles | None
    """The time to agreement of only those elections that needed a round and reached it."""
    contested_wall_latency_ms: Percentiles | None
    """The same in wall-clock time."""

    def percentiles(self, key: str) -> Percentiles | None:
        """Return the percentiles of a key of `elections_covered`."""
        values: Percentiles | None = getattr(self, key)
        return values


class LeaderSummary(NamedTuple):
    """The time to leader of a run. Unlike the time to agreement, it includes failed elections."""

    time_to_leader_ms: Percentiles | None
    """Simulated time from the start of each epoch to the first correct decision, in its election or
    a later one: p50, p99 and max. If none follows, the time to the end of the run. None if no epoch
    was completed."""
    time_to_leader_lower_bound: dict[str, bool] | None
    """For p50, p99 and max, whether it is only a lower bound, which a longer run could raise."""
    time_to_leader_samples: int
    """Number of epochs in `time_to_leader_ms`, including any in which no board took part."""
    time_to_leader_lower_bound_samples: int
    """Number of those epochs that no correct decision followed."""


def latency_summary(
    latency: ElectionLatency, rounds: Integers, waiting: PlantWaiting, due_epochs: int
) -> LatencySummary:
    """Return the percentiles of a run's elections, whose rounds to agreement are `rounds`."""
    no_agreement, no_decision = np.isnan(latency.agreement_ms), np.isnan(latency.decision_ms)
    times = {
        "latency_ms": (latency.agreement_ms, no_agreement),
        "decision_ms": (latency.decision_ms, no_decision),
        "wall_latency_ms": (latency.wall_agreement_ms, no_agreement),
        "wall_decision_ms": (latency.wall_decision_ms, no_decision),
    }
    traffic = {"messages_per_election": latency.messages, "bytes_per_election": latency.bytes}
    columns = {key: values for key, (values, _) in times.items()} | traffic
    return LatencySummary(
        **{key: ranked_percentiles(*each, due_epochs) for key, each in times.items()},
        **{key: _percentiles(values, int) for key, values in traffic.items()},
        elections_covered={key: int(np.isfinite(values).sum()) for key, values in columns.items()},
        wall_latency_halted=waiting.agreements,
        wall_decision_halted=waiting.decisions,
        wall_paced=waiting.is_paced,
        contested_latency_ms=_percentiles(latency.agreement_ms[rounds > 0]),
        contested_wall_latency_ms=_percentiles(latency.wall_agreement_ms[rounds > 0]),
    )


def leader_summary(
    samples: TimeToLeader, earlier_ms: Counter[float] | None = None
) -> LeaderSummary:
    """Return the percentiles of the time to leader, and which of them are lower bounds.

    `earlier_ms` counts further exact samples.
    """
    exact = Counter(samples.time_ms[~samples.lower_bound].tolist()) + (earlier_ms or Counter())
    bounded = Counter(samples.time_ms[samples.lower_bound].tolist())
    lowest = counted_percentiles(exact + bounded)
    # A percentile is exact if it stays the same however late the missing decisions come.
    highest = counted_percentiles(exact + Counter({inf: bounded.total()}))
    bounds = {name: highest[name] > lowest[name] for name in lowest} if lowest and highest else None
    return LeaderSummary(lowest, bounds, exact.total() + bounded.total(), bounded.total())


def ranked_percentiles(
    values: Floats | Integers, failed: Flags, due_epochs: int
) -> Percentiles | None:
    """Rank the failed elections and the epochs without one as infinite; None without any value.

    A value is NaN if it was not measured.
    """
    measured = values[~failed & ~np.isnan(values)]
    counts = Counter[float](measured.tolist())
    return with_failures(counts, int(failed.sum()) + max(due_epochs - len(values), 0))


def rounds_percentiles(histogram: Mapping[str, int], due_epochs: int) -> Percentiles | None:
    """Return `ranked_percentiles` for the histogram `rounds_to_agreement` of a summary."""
    agreed = Counter[float]({int(key): n for key, n in histogram.items() if key != NEVER})
    return with_failures(agreed, max(due_epochs, sum(histogram.values())) - agreed.total())


def with_failures(counts: Counter[float], failures: int) -> Percentiles | None:
    """Return the percentiles of a histogram and some infinite values; None if it is empty."""
    return counted_percentiles(counts + Counter({inf: failures})) if counts else None


def counted_percentiles(counts: Counter[float]) -> Percentiles | None:
    """Return the percentiles of a histogram; None if it is empty."""
    if not counts:
        return None
    return dict(
        zip(("p50", "p99", "max"), histogram_percentiles(counts, (50, 99, 100)), strict=True)
    )


def _percentiles(values: Floats, kind: type[float] = float) -> Percentiles | None:
    distribution = spread(values)
    if distribution is None:
        return None
    return {
        "p50": kind(distribution.p50),
        "p99": kind(distribution.p99),
        "max": kind(distribution.maximum),
    }
