"""The rows of a study as JUnit test cases."""

from collections.abc import Iterator, Sequence

from decmesh.metrics.requirements import junit_cases
from decmesh.studies.run_status import status_in
from decmesh.studies.study.requirements import results_in
from decmesh.studies.study.run import SEED
from decmesh.studies.study.task import Row
from decmesh.tabular.junit import JunitCase, checked_case


def row_cases(
    rows: Sequence[Row], keys: Sequence[str], allowed: Sequence[str] | None
) -> Iterator[JunitCase]:
    """Yield each run's error and requirements and, unless `allowed` is None, its warnings."""
    for row in rows:
        group = " ".join(f"{key}={row[key]}" for key in dict.fromkeys([*keys, SEED]) if key in row)
        status = status_in(row)
        yield checked_case(group, "no error", status.failure or "")
        yield from junit_cases(group, results_in(row))
        if allowed is not None and status.failure is None:
            kinds = status.without(allowed).verdicts
            yield checked_case(group, "no warnings", "unknown" if kinds is None else kinds)
