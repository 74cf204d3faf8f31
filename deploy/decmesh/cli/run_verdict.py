"""The verdict on finished runs, as an exit code and as JUnit XML."""

from collections.abc import Callable, Sequence
from pathlib import Path

from decmesh.cli.options.requirements import write_junit
from decmesh.cli.options.strict import strict_code
from decmesh.cli.recorded_run import RunOutcome
from decmesh.cli.terminal import (
    log,
)
from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode


def exit_code(runs: Sequence[RunOutcome], *, strict: bool, allow: Sequence[str] | None) -> int:
    """Return the exit code of a command from its runs, their requirements and their warnings."""
    results = [entry for run in runs for entry in run.finished.summary["requirements"]]
    return strict_code(
        max(run.code for run in runs),
        strict=strict,
        warned=any(_warnings(run, allow or ()) for run in runs),
        violated=not all(entry["met"] for entry in results),
    )


def with_junit(
    launch: Callable[[Path], RunOutcome],
    path: Path | None,
    allowed: Sequence[str] | None,
    folder: Path,
) -> RunOutcome:
    """Run, then write JUnit XML to `path`, if any. `allowed` is None if warnings are not tested."""
    outcome = launch(folder)
    if path is None:
        return outcome
    from decmesh.metrics.judging.requirements import RequirementResult, junit_cases
    from decmesh.tabular.junit import checked_case

    summary, code = outcome.finished.summary, outcome.code
    name = summary["scenario"]
    warnings = _warnings(outcome, ())
    problems = [f"exit code {code:d}, ending {summary['ending']}", *warnings]
    output = [f"Warning: {warning}" for warning in warnings]
    cases = [checked_case(name, "complete", "; ".join(problems) if code else "", output)]
    results = (RequirementResult(**entry) for entry in summary["requirements"])
    cases += junit_cases(name, results)
    if allowed is not None:
        cases.append(checked_case(name, "no warnings", "; ".join(_warnings(outcome, allowed))))
    try:
        write_junit(cases, path, name=f"decmesh run {name}")
    except FailedError as error:  # The result is still printed.
        log(str(error))
        return outcome._replace(code=code or ExitCode.NO_OUTPUT)
    return outcome._replace(files=[*outcome.files, path]) if outcome.stop is None else outcome


def _warnings(outcome: RunOutcome, allowed: Sequence[str]) -> list[str]:
    verdicts = outcome.finished.summary["verdicts"]
    return [
        f"{entry['kind']}: {entry['message']}" for entry in verdicts if entry["kind"] not in allowed
    ]
