"""`--versus`: the difference of each point from the point that has a baseline value of one key.

Points share their seeds, so a difference is the mean over the pairs of runs with the same seed.
`intervals` has its confidence interval.

- No run is left out. One that failed, fell or missed an outage leaves the difference open, and so
  does a value that is missing or infinite. `passed` and `fell` cover such runs.
- Lower bounds at one of the two points make the difference a bound. It is given if it decides the
  direction.
- If all seeds give the same two runs, the difference needs no interval. One seed cannot show that.
- If other runs give one value at each point, there is no interval, and the sign test decides.
- `lower` and `higher` hold after Bonferroni's correction for all tests of the study.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from enum import StrEnum
from math import isfinite
from statistics import fmean
from typing import Any, NamedTuple

from decmesh.metrics.measures.names import measure_of
from decmesh.studies.study.design import Versus
from decmesh.studies.study.groups import is_lower_bound, is_valid
from decmesh.studies.study.intervals import PASSED, Pairs, difference_interval
from decmesh.studies.study.outages import misses_outage
from decmesh.studies.study.repeats import SEED, is_repeat, runs_by_point
from decmesh.studies.study.row_judgement import FELL_LATER, STATUS, count_with
from decmesh.studies.study.task import Row
from decmesh.tabular.confidence import CONFIDENCE, MEAN_SAMPLES_MIN, mean_bounds
from decmesh.verdict.records.judgement import Status
from plant_server.session.record import FELL
from protocol.counts import counted

PERCENT_MAX = 10_000.0
"""A larger percentage shows only that the baseline is near 0."""


class Conclusion(StrEnum):
    """The statement about a difference that the data support."""

    LOWER = "lower"
    HIGHER = "higher"
    MAYBE_LOWER = "maybe lower"
    MAYBE_HIGHER = "maybe higher"
    EQUAL = "equal"
    UNCLEAR = "~"
    OPEN = "?"


class Bound(StrEnum):
    """The relation of the true difference to the stated one, if some values are lower bounds."""

    AT_LEAST = "at least"
    AT_MOST = "at most"


class Difference(NamedTuple):
    """One measure at one point, against the baseline."""

    measure: str
    values: dict[str, Any]
    """The varied values of the point, by key."""
    seeds: int
    baseline: float | None = None
    mean: float | None = None
    difference: float | None = None
    percent: float | None = None
    """The difference relative to the baseline; None if that is near 0."""
    low: float | None = None
    high: float | None = None
    """The ends of the interval. With a `bound`, it has only one."""
    approximate: bool = False
    """Whether the interval has too few seeds to keep its confidence."""
    bound: Bound | None = None
    result: Conclusion = Conclusion.OPEN
    remark: str | None = None
    """The reason why there is no interval, only for display."""

    @property
    def row(self) -> Row:
        """The row of `differences.csv`."""
        return self.values | {key: each for key, each in self._asdict().items() if key != "values"}


def differences(rows: Sequence[Row], versus: Versus, measured: Sequence[str]) -> list[Difference]:
    """Compare each point with its baseline, in the measures and in the outcomes of the runs."""
    rows = [row | {PASSED: int(row[STATUS] == Status.PASS)} for row in rows]
    names = [*measured]
    if any(row["ending"] == FELL for row in rows):
        names.append("fell")
    if not all(row[PASSED] for row in rows):
        names.append(PASSED)
    points = list(_paired(rows, versus))
    cells = [(name, values, pairs) for name in dict.fromkeys(names) for values, pairs in points]
    tests = sum(not (_obstacle(name, pairs) or _are_repeats(pairs)) for name, _, pairs in cells)
    return [_difference(name, values, pairs, tests) for name, values, pairs in cells]


def _paired(rows: Sequence[Row], versus: Versus) -> Iterator[tuple[dict[str, Any], Pairs]]:
    """Yield the values and the pairs of each point. Only a stopped study lacks some pairs."""

    def place(row: Row) -> tuple[Any, ...]:
        return row.get(SEED), *(row[key] for key in versus.matched)

    base_rows, others = versus.sides(rows)
    baselines = {place(row): row for row in base_rows}
    for runs in runs_by_point(others, versus.keys):
        pairs = [(baselines[place(run)], run) for run in runs if place(run) in baselines]
        yield {key: runs[0][key] for key in versus.keys}, pairs


def _difference(name: str, values: dict[str, Any], pairs: Pairs, tests: int) -> Difference:
    undecided = Difference(name, values, len(pairs))
    if obstacle := _obstacle(name, pairs):
        return undecided._replace(remark=obstacle)
    found = _with_conclusion(_with_means(undecided, pairs), pairs, tests)
    in_baseline, in_point = (
        any(is_lower_bound(run, name) for run in runs) for runs in zip(*pairs, strict=True)
    )
    match in_baseline, in_point, found.result:
        case False, False, _:
            return found
        case False, True, Conclusion.HIGHER | Conclusion.MAYBE_HIGHER:
            return found._replace(bound=Bound.AT_LEAST, high=None)
        case True, False, Conclusion.LOWER | Conclusion.MAYBE_LOWER:
            return found._replace(bound=Bound.AT_MOST, low=None)
        case _:
            return undecided._replace(remark="only lower bounds")


def _obstacle(name: str, pairs: Pairs) -> str | None:
    """Return why the runs have no mean difference."""
    if not pairs:
        return "no baseline run"
    for noun, runs in zip(("baseline", "run"), zip(*pairs, strict=True), strict=True):
        if flaws := Counter(flaw for run in runs if (flaw := _flaw(run, name))):
            flaw, count = flaws.most_common(1)[0]
            return f"{flaw} in {counted(count, noun)}"
    return None


def _flaw(run: Row, name: str) -> str | None:
    """Return why the value of a run cannot be compared."""
    if name == PASSED:
        return None
    if not is_valid(run):
        return "an error"
    fell = run["ending"] == FELL and not measure_of(name).is_outcome
    if fell or count_with([run], FELL_LATER):
        return "a fall"
    if misses_outage(run, name):
        return "a missed outage"
    if run.get(name) is None:
        return "no value"
    return None if isfinite(run[name]) else "infinite"


def _are_repeats(pairs: Pairs) -> bool:
    return all(any(map(is_repeat, runs)) for runs in zip(*pairs, strict=True))


def _with_means(found: Difference, pairs: Pairs) -> Difference:
    before, after = ([run[found.measure] for run in runs] for runs in zip(*pairs, strict=True))
    baseline, mean = fmean(before), fmean(after)
    change = mean - baseline
    low, high = mean_bounds(before) if len(before) > 1 else (baseline, baseline)
    is_near_zero = low <= 0.0 <= high or 100.0 * abs(change) > PERCENT_MAX * abs(baseline)
    percent = None if is_near_zero else 100.0 * change / abs(baseline)
    return found._replace(baseline=baseline, mean=mean, difference=change, percent=percent)


def _with_conclusion(found: Difference, pairs: Pairs, tests: int) -> Difference:
    """Add the interval, and test the difference on its own and as one of `tests`."""
    assert found.difference is not None
    sure, maybe = Conclusion.LOWER, Conclusion.MAYBE_LOWER
    if found.difference > 0.0:
        sure, maybe = Conclusion.HIGHER, Conclusion.MAYBE_HIGHER
    if len(pairs) == 1:
        return found._replace(remark="one seed")
    if _are_repeats(pairs):
        result = sure if found.difference else Conclusion.EQUAL
        return found._replace(result=result, remark="same in every seed")

    def is_shown(risk: float) -> bool:
        if ends := difference_interval(pairs, found.measure, 1.0 - risk):
            return not ends[0] <= 0.0 <= ends[1]
        return bool(found.difference) and 2.0 ** (1 - len(pairs)) < risk  # The sign test.

    risk = 1.0 - CONFIDENCE
    result = sure if is_shown(risk / tests) else maybe if is_shown(risk) else Conclusion.UNCLEAR
    if (ends := difference_interval(pairs, found.measure, CONFIDENCE)) is None:
        return found._replace(result=result, remark="no spread")
    approximate = len(pairs) < MEAN_SAMPLES_MIN
    return found._replace(result=result, low=ends[0], high=ends[1], approximate=approximate)
