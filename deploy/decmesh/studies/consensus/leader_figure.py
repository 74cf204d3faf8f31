"""The panels and notes of the cases with own timers or outages.

Outages keep several percent of the elections from agreeing, so that a p99 of rounds or latency is
only a bound near R. Those two panels then show the median alone, in which such an election still
ranks above all others, and a note gives the share of failed elections.
"""

from collections.abc import Callable, Iterator, Sequence

from decmesh.studies.consensus.leader_outages import OUTAGE_PERIODS_MAX
from decmesh.studies.consensus.quantity_figure import AGREEMENT, FAILED, LATENCY, Quantity
from decmesh.studies.consensus.run import ConsensusRow, Quantiles
from decmesh.tabular.confidence import P99_SAMPLES_MIN
from decmesh.tabular.percentages import percent


def _median(quantiles: Quantiles) -> Quantiles:
    return Quantiles(*[quantiles.p50] * len(quantiles))


MEDIAN_AGREEMENT = Quantity(
    "Rounds to agreement\n(median)",
    lambda row: _median(row.election_rounds),
    bounds=lambda row: _median(row.bounds.rounds),
)
MEDIAN_LATENCY = Quantity(
    "Consensus latency\n(median, simulated ms)",
    lambda row: _median(row.election_ms),
    bounds=lambda row: _median(row.bounds.ms),
)
DECISION = Quantity("Time to decision\n(simulated ms)", lambda row: row.decision_ms)
FAILOVER = Quantity(
    "Fail-over\n(simulated ms)",
    lambda row: row.failover_ms,
    bounds=lambda row: row.bounds.failover_ms,
)
OVERLAP = Quantity("Longest overlap\n(simulated ms)", lambda row: row.overlap_ms, shows_zero=True)
LEADERLESS = Quantity(
    "Longest time without\na leader (simulated ms)", lambda row: row.leaderless_ms, shows_zero=True
)


def leader_quantities(rows: Sequence[ConsensusRow]) -> list[Quantity]:
    """Return the three times of an election, and three of its consequences."""
    if any(row.failovers for row in rows):
        return [MEDIAN_AGREEMENT, MEDIAN_LATENCY, DECISION, FAILOVER, OVERLAP, LEADERLESS]
    return [AGREEMENT, LATENCY, DECISION, FAILED, OVERLAP, LEADERLESS]


def leader_captions(
    rows: Sequence[ConsensusRow], line_of: Callable[[ConsensusRow], str]
) -> Iterator[str]:
    """Yield the sample behind the fail-overs, the failed elections, and what is not measured."""
    if not all(row.is_timed for row in rows):
        yield "With the plant timer, overlaps and times without a leader are not measured."
    if not any(lost := [row.failovers or 0 for row in rows]):
        return
    few = f" With fewer than {P99_SAMPLES_MIN}, p99 is the maximum."
    yield (
        f"Lost leaders per point: {_span(lost, str)}.{few if min(lost) < P99_SAMPLES_MIN else ''}"
    )
    if any(row.failovers and row.failover_ms.max is None for row in rows):
        yield f"A fail-over is followed for {OUTAGE_PERIODS_MAX} elections; some had not ended."
    yield "A fail-over ends when one board leads, and no other joins it within R ticks."
    yield "All panels include the outages. Elections follow without a pause."
    if graphs := dict.fromkeys(row.graph for row in rows if row.bounds.can_split):
        yield f"An outage can split {', '.join(graphs)}; a fail-over then covers only one part."
    failed: dict[str, list[float]] = {}
    for row in rows:
        failed.setdefault(line_of(row), []).append(row.failed)
    shares = (f"{_span(rates, percent)}% ({line})" for line, rates in failed.items())
    yield f"Failed elections: {'; '.join(shares)}."


def _span(values: Sequence[float], text: Callable[[float], str]) -> str:
    low, high = text(min(values)), text(max(values))
    return high if low == high else f"{low} to {high}"
