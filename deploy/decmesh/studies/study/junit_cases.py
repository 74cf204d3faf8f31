"""The rows of a study as JUnit test cases."""

from collections.abc import Iterator, Sequence

from decmesh.metrics.requirements import junit_cases
from decmesh.studies.run_status import RunStatus, status_in
from decmesh.studies.study.requirements import results_in
from decmesh.studies.study.run import SEED
from decmesh.studies.study.task import Row
from decmesh.tabular.junit import JunitCase, checked_case
from plant_server.session.record import COMPLETE


def row_cases(
    rows: Sequence[Row], keys: Sequence[str], allowed: Sequence[str] | None
) -> Iterator[JunitCase]:
    """Yield the cases of each run. `allowed` is None if warnings are not tested."""
    for row in rows:
        group = " ".join(f"{key}={row[key]}" for key in dict.fromkeys([*keys, SEED]) if key in row)
        status = status_in(row)
        yield checked_case(group, "no error", status.failure or "")
        yield _ending_case(group, status)
        yield from junit_cases(group, results_in(row))
        if allowed is not None and status.failure is None:
            kinds = status.without(allowed).verdicts
            yield checked_case(group, "no warnings", "unknown" if kinds is None else kinds)


def _ending_case(group: str, status: RunStatus) -> JunitCase:
    """Return the case that fails after a fall, a collapse or a divergence, as for `run`."""
    output = [f"Warning: {kind}" for kind in status.kinds]
    if status.verdicts is None and status.failure is None:
        output = ["The warnings are unknown, because the run is from an earlier release."]
    problem = "" if status.ending == COMPLETE else f"ending {status.ending}"
    if status.failure is not None:  # An error fails only its own case.
        return JunitCase(group, "complete", "skipped", "the run had an error", output=output)
    return checked_case(group, "complete", problem, output)
