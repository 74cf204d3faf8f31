"""Runs that repeat one another, because the seed has no effect. They count once as evidence.

The seeds of a point are repeats only if all of them give the same row. If just some do, they are
independent samples with a frequent outcome, and merging them would inflate the rate of a rare one.
The whole row is compared, because equal motion does not imply equal elections.

A point that uses no randomness is known to give repeats, so only its first seed is simulated.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from decmesh.studies.study.design import Point
from decmesh.studies.study.requirements import EVIDENCE
from decmesh.sweep.journal import DIGEST
from protocol.robot.scenario import Scenario

SEED = "run.seed"
REPEAT = "repeat"
"""Key in the evidence of a row, which adds no column to `runs.csv`."""


class SharedRuns:
    """Passes the result of a point's first seed on to its other seeds.

    A run's `number` is its place in the grid. `keep` receives each run when its result is known.
    """

    def __init__(self, keep: Callable[[int, dict[str, Any], Scenario], None]) -> None:
        self._keep = keep
        self._firsts: dict[str, int] = {}
        self._results: dict[int, dict[str, Any]] = {}
        self._waiting: dict[int, list[tuple[int, Scenario]]] = {}

    def join(self, number: int, point: Point, scenario: Scenario) -> bool:
        """Give a run the result of its point's first seed, now or later. False for that seed."""
        first = self._firsts.setdefault(repr(_without_seed(point)), number)
        if first == number:
            return False
        if first in self._results:
            self._keep(number, self._results[first], scenario)
        else:
            self._waiting.setdefault(first, []).append((number, scenario))
        return True

    def finish(self, number: int, result: dict[str, Any], scenario: Scenario) -> None:
        """Keep the result of a simulated run, also for the seeds that wait for it."""
        self._results[number] = result
        for each, own_scenario in [(number, scenario), *self._waiting.pop(number, ())]:
            self._keep(each, result, own_scenario)


def mark_repeats(runs: Iterable[tuple[Point, dict[str, Any]]]) -> None:
    """Mark all rows of a point but the first, if they differ only in their seed."""
    by_point: dict[str, list[dict[str, Any]]] = {}
    for point, row in runs:
        if EVIDENCE in row:
            by_point.setdefault(repr(_without_seed(point)), []).append(row)
    for first, *others in by_point.values():
        if all(_without_seed(row) == _without_seed(first) for row in others):
            for row in others:
                row[EVIDENCE] = row[EVIDENCE] | {REPEAT: True}


def is_repeat(row: dict[str, Any]) -> bool:
    """Return whether `mark_repeats` has found that an earlier row has the same run."""
    return REPEAT in row.get(EVIDENCE, ())


def counted_once(runs: Sequence[dict[str, Any]]) -> Sequence[dict[str, Any]]:
    """Omit the repeats. If `runs` lacks the original, the first one stands for it."""
    return [run for run in runs if not is_repeat(run)] or runs[:1]


def runs_by_point(
    rows: Iterable[dict[str, Any]], keys: Sequence[str]
) -> list[list[dict[str, Any]]]:
    """Return the runs of each point. A run that was requested twice is still one sample."""
    points: dict[tuple[Any, ...], dict[Any, dict[str, Any]]] = {}
    for row in rows:
        points.setdefault(tuple(row[key] for key in keys), {})[row.get(SEED)] = row
    return [[*runs.values()] for runs in points.values()]


def _without_seed(values: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in values.items() if key not in (SEED, DIGEST)}
