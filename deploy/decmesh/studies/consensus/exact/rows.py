"""The rows of `exact.csv`: one for each network, protocol, R, loss and outcome.

A limited search must not pass for a proof. Its rows therefore never contain `never`, and the
columns with the plain names hold the pessimistic end of each interval.
"""

from collections.abc import Iterator, Sequence
from math import isfinite
from pathlib import Path
from typing import NamedTuple

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.examples import pattern_lines, smallest_example
from decmesh.studies.consensus.exact.results import ExactResult, Failures, OutcomeResult, Scope
from decmesh.studies.consensus.exact.series_text import series_lines
from decmesh.tabular.csv_file import write_csv_records

CSV = "exact.csv"
NEVER, NOT_AT_FIRST = "never", "not in the first election"
NOT_WITH_THESE = "not with these urgencies"
PERIOD_S = 0.1
"""The default of `election.period_s`."""


class _RuleError(str):
    """A `series_pattern` that reports an error of the rule. No column has this distinction."""

    __slots__ = ()


class ExactRow(NamedTuple):
    """How often an election has one failing outcome."""

    graph: str
    boards: int
    protocol: str
    rounds: int
    loss: float
    burst_ms: float | None
    """The mean length of a burst; None for independent losses."""
    outcome: str
    """`several winners`, `no winner` or `no agreement`."""
    never: bool
    """Whether the search was complete and no pattern has the outcome, in any searched case.

    It is about lost frames: a `series_pattern` with late frames or restarts leaves it true.
    """
    fewest_lost: int | str
    """The fewest lost frames that cause the outcome, `never`, or the limit of the search."""
    fewest_lost_if_tied: int | str
    """The same if all urgencies are equal."""
    probability: float
    """Per election, if all orders of urgency are equally likely. An upper bound if limited."""
    probability_min: float
    """The lower bound. It equals `probability` after a complete search."""
    worst_order: float
    """Like `probability`, for the order of urgencies in which it is largest."""
    worst_order_min: float
    period_s: float
    """The election period that `mtbf_s` assumes."""
    mtbf_s: float | None
    """Mean time between failures, `period_s / probability`; None if the probability is zero."""
    frames: int
    """The frames of one election."""
    searched_losses: int
    """Patterns with up to so many lost frames were tried. It equals `frames` if all were."""
    pattern: str | None = None
    """A smallest failing pattern, also if it needs a tie; else a sampled one, or None."""
    series_pattern: str | None = None
    """A sampled series of elections that ends with several winners, else the rule's exception or
    invalid vote in a series, or None.
    """

    @property
    def rule_fails(self) -> bool:
        """Whether `series_pattern` reports an error of the rule, and not several winners."""
        return isinstance(self.series_pattern, _RuleError)


def rows_of(result: ExactResult) -> Iterator[ExactRow]:
    """Yield the rows of one search, by outcome and loss."""
    case, scope, period = result.case, result.scope, period_s(result.case)
    burst_ms = result.burst_ticks and float(f"{result.burst_ticks * case.variant.ms(1):.12g}")
    for outcome, found in result.outcomes.items():
        example = smallest_example(found) or found.sampled
        series = result.series(outcome)
        fails_later = bool(found.later or scope.drifts or (series and series.only_loses_frames))
        error = result.series_error(outcome)
        failure = error and _RuleError(f"the rule fails in a series: {error}")
        series_pattern = "; ".join(series_lines(case, series)) if series else failure
        for loss, mean, worst in found.risks:
            yield ExactRow(
                graph=case.network,
                boards=case.boards,
                protocol=case.variant.protocol.label,
                rounds=case.rounds,
                loss=loss,
                burst_ms=burst_ms,
                outcome=outcome.value,
                never=scope.is_complete and example is None and not fails_later,
                fewest_lost=_fewest_lost(found.distinct, scope, found, later=fails_later),
                fewest_lost_if_tied=_fewest_lost(found.tied, scope, found, later=fails_later),
                probability=mean.high,
                probability_min=mean.low,
                worst_order=worst.high,
                worst_order_min=worst.low,
                period_s=period,
                mtbf_s=period / mean.high if mean.high and isfinite(period / mean.high) else None,
                frames=scope.frames,
                searched_losses=scope.frames if scope.lost_max is None else scope.lost_max,
                pattern=example and "; ".join(pattern_lines(case, example)),
                series_pattern=series_pattern,
            )


def period_s(case: ConsensusCase) -> float:
    """Return the default election period, or the shortest that has room for R rounds."""
    return max(PERIOD_S, (case.rounds + 1) * case.variant.tick_ns / 1e9)


def write_csv(rows: Sequence[ExactRow], folder: Path) -> Path:
    """Write the rows, and return the file. Raises OSError."""
    write_csv_records([row._asdict() for row in rows], folder / CSV)
    return folder / CSV


def _fewest_lost(
    failures: Failures, scope: Scope, found: OutcomeResult, *, later: bool
) -> int | str:
    if failures.fewest_lost is not None:
        return failures.fewest_lost
    if not scope.is_complete:
        return f"not with up to {scope.lost_max}"
    if found.sampled:
        return NOT_WITH_THESE
    return NOT_AT_FIRST if later else NEVER
