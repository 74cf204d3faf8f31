"""Rows of a study summed up: the runs with the same values together, with their spread.

Rule: means are of runs that came to their end; of the others it is said how many there are.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple

from deploy.experiments.run_status import FAILED, status_in
from plant_server.session.record import COMPLETE


class MeasureSpread(NamedTuple):
    """One measure of several runs."""

    mean: float
    least: float
    most: float
    never: int
    """Runs in which it never happened; they are in none of the numbers."""


class StudyGroup(NamedTuple):
    """Runs that differ by chance alone."""

    values: dict[str, Any]
    """What was set for them, by key."""
    runs: int
    complete: int
    """How many came to their end."""
    spreads: dict[str, MeasureSpread | None]
    """By measure; None where it never happened."""
    failed: int
    """Runs that were invalid, crashed or had a controller fault."""
    verdicts: dict[str, int]
    """Number of runs with each kind of verdict."""


def grouped(
    rows: Iterable[dict[str, Any]], keys: Sequence[str], measured: Sequence[str]
) -> list[StudyGroup]:
    """Sum up runs with the same values of these keys, in the order in which they come."""
    together: dict[tuple[Any, ...], list[dict[str, Any]]] = {}
    for row in rows:
        together.setdefault(tuple(row[key] for key in keys), []).append(row)
    found = []
    for values, runs in together.items():
        complete = [run for run in runs if run["ending"] == COMPLETE]
        spreads = {name: _spread([run[name] for run in complete]) for name in measured}
        failed = sum(run["ending"] == FAILED for run in runs)
        kinds = dict(Counter(kind for run in runs for kind in status_in(run).kinds))
        varied = dict(zip(keys, values, strict=True))
        found.append(StudyGroup(varied, len(runs), len(complete), spreads, failed, kinds))
    return found


def _spread(values: Sequence[float | None]) -> MeasureSpread | None:
    known = [value for value in values if value is not None]
    if not known:
        return None
    never = len(values) - len(known)
    return MeasureSpread(sum(known) / len(known), min(known), max(known), never)
