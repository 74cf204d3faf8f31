"""`--versus`: the difference of each point from the point that has a baseline value of one key.

Points share their seeds, so the interval is Student's for the differences of the seeds. Those are
often small except for a few large ones, which a sample can miss. So the interval also allows that
the unseen share of the seeds, about 3/n, differs by the range of a point. For a rate of elections
or of runs, it instead covers the exact bounds of the gains and of the losses.

- No run is left out. One that failed, fell or missed an outage leaves the difference open, and so
  does a value that is missing, infinite or a lower bound. `passed` and `fell` cover such runs.
- If all seeds give the same two runs, the difference needs no interval. One seed cannot show that.
- If other runs give one value at each point, there is no interval, and the sign test decides.
- `lower` and `higher` hold after Bonferroni's correction for all intervals of the study.
"""

from collections.abc import Iterator, Sequence
from math import hypot, inf, sqrt
from statistics import fmean, stdev
from typing import Any, NamedTuple

from scipy.special import stdtrit

from decmesh.metrics.judging.judgement import Status
from decmesh.metrics.measures.names import measure_of, with_side
from decmesh.metrics.measures.record import Kind
from decmesh.metrics.posture.indices import split_side
from decmesh.studies.study.design import Versus
from decmesh.studies.study.groups import is_lower_bound, is_valid
from decmesh.studies.study.outages import misses_outage
from decmesh.studies.study.repeats import SEED, is_repeat, runs_by_point
from decmesh.studies.study.row_judgement import STATUS
from decmesh.studies.study.task import Row
from decmesh.tabular.confidence import CONFIDENCE, clopper_pearson
from plant_server.session.record import FELL
from protocol.counts import counted

PASSED = "passed"
"""The fraction of runs whose verdict is PASS. Unlike a measure, every run has it."""
LOWER, HIGHER, EQUAL, UNCLEAR, OPEN, MAYBE = "lower", "higher", "equal", "~", "?", "maybe "
SAME_RUNS = "same in every seed"
Pairs = Sequence[tuple[Row, Row]]
"""For each seed, the run of the baseline and that of the point."""


class Difference(NamedTuple):
    """One measure at one point, against the baseline."""

    measure: str
    values: dict[str, Any]
    """The varied values of the point, by key."""
    seeds: int
    baseline: float | None = None
    mean: float | None = None
    difference: float | None = None
    low: float | None = None
    high: float | None = None
    result: str = OPEN
    remark: str = ""
    """Why there is no interval."""

    @property
    def row(self) -> Row:
        """The row of `differences.csv`."""
        return self.values | {key: each for key, each in self._asdict().items() if key != "values"}


def differences(rows: Sequence[Row], versus: Versus, measured: Sequence[str]) -> list[Difference]:
    """Compare each point with its baseline, in the measures and in the outcomes of the runs."""
    rows = [row | {PASSED: int(row[STATUS] == Status.PASS)} for row in rows]
    names = [*measured, *["fell"] * any(row["ending"] == FELL for row in rows)]
    names += [PASSED] * any(not row[PASSED] for row in rows)
    points = list(_paired(rows, versus))
    cells = [(name, *point) for name in dict.fromkeys(names) for point in points]
    alone = (_difference(*cell, 1) for cell in cells)
    tests = sum(each.result != OPEN and each.remark != SAME_RUNS for each in alone)
    return [_difference(*cell, tests) for cell in cells]


def _paired(rows: Sequence[Row], versus: Versus) -> Iterator[tuple[dict[str, Any], Pairs]]:
    """Yield the values and the pairs of each point. Only a stopped study lacks some."""

    def place(row: Row) -> tuple[Any, ...]:
        return row.get(SEED), *(row[key] for key in versus.matched)

    baselines = {place(row): row for row in rows if row[versus.key] == versus.value}
    others = (row for row in rows if row[versus.key] != versus.value)
    for runs in runs_by_point(others, versus.keys):
        if pairs := [(baselines[place(run)], run) for run in runs if place(run) in baselines]:
            yield {key: runs[0][key] for key in versus.keys}, pairs


def _difference(name: str, values: dict[str, Any], pairs: Pairs, tests: int) -> Difference:
    found, sides = Difference(name, values, len(pairs)), list(zip(*pairs, strict=True))
    for noun, runs in zip(("baseline", "run"), sides, strict=True):
        if flaws := [flaw for run in runs if name != PASSED and (flaw := _flaw(run, name))]:
            return found._replace(remark=f"{flaws[0]} in {counted(flaws.count(flaws[0]), noun)}")
    baseline, mean = (fmean(run[name] for run in runs) for runs in sides)
    change = fmean(run[name] - base[name] for base, run in pairs)
    found = found._replace(baseline=baseline, mean=mean, difference=change)
    direction, alpha = HIGHER if change > 0 else LOWER, 1.0 - CONFIDENCE
    if len(pairs) == 1:
        return found._replace(remark="one seed; add --seeds")
    if all(any(map(is_repeat, runs)) for runs in sides):
        return found._replace(result=direction if change else EQUAL, remark=SAME_RUNS)
    if (ends := _interval(name, pairs, alpha)) and (wide := _interval(name, pairs, alpha / tests)):
        alone, among_all = (low > 0 or high < 0 for low, high in (ends, wide))
        found = found._replace(low=ends[0], high=ends[1])
    else:
        chance = 2.0 ** (1 - len(pairs)) if change else 1.0
        alone, among_all = chance < alpha, chance < alpha / tests
        found = found._replace(remark="no spread")
    return found._replace(
        result=direction if among_all else MAYBE + direction if alone else UNCLEAR
    )


def _flaw(run: Row, name: str) -> str | None:
    """Return why the value of a run cannot be compared."""
    flaws = {
        "an error": not is_valid(run),
        "a fall": run["ending"] == FELL and not measure_of(name).is_outcome,
        "no value": run.get(name) is None,
        "infinite": run.get(name) == inf,
        "a lower bound": is_lower_bound(run, name),
        "a missed outage": misses_outage(run, name),
    }
    return next(filter(flaws.get, flaws), None)


def _interval(name: str, pairs: Pairs, alpha: float) -> tuple[float, float] | None:
    """Return the interval of the mean difference; None if neither point has a spread."""
    changes, seeds = [float(run[name] - base[name]) for base, run in pairs], len(pairs)
    mean, kind = fmean(changes), Kind.FALL if name == PASSED else measure_of(name).kind
    half = float(stdtrit(seeds - 1, 1.0 - alpha / 2.0)) * stdev(changes) / sqrt(seeds)
    if kind not in (Kind.FALL, Kind.ELECTION_FRACTION, Kind.FAILURES):
        sides = ([run[name] for run in runs] for runs in zip(*pairs, strict=True))
        spread = max(max(side) - min(side) for side in sides)
        half = max(half, (1.0 - alpha ** (1 / seeds)) * spread)
        return (mean - half, mean + half) if spread else None
    epochs = with_side(split_side(name)[0], "epochs")
    trials = sum(1 if kind is Kind.FALL else min(run[epochs] for run in pair) for pair in pairs)
    unit, limit = (trials / seeds, inf) if kind is Kind.FAILURES else (1.0, 1.0)
    gains, losses = (
        _margins(fmean(max(sign * each, 0.0) for each in changes) / unit, trials, alpha)
        for sign in (1, -1)
    )
    below, above = (max(half, unit * hypot(gains[i], losses[1 - i])) for i in (0, 1))
    return max(mean - below, -limit), min(mean + above, limit)


def _margins(rate: float, trials: int, alpha: float) -> tuple[float, float]:
    """Return the distances from a rate to the ends of its exact interval."""
    low, high = clopper_pearson(min(round(rate * trials), trials), trials, 1.0 - alpha)
    return rate - low, high - rate
