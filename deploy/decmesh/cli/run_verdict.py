"""The verdict on finished runs, as an exit code, a line of text and JUnit XML.

The analysis is imported on use, so that the processes of a run start without waiting for it.
"""

from collections.abc import Callable, Sequence
from pathlib import Path
from time import monotonic
from typing import TYPE_CHECKING

from decmesh.cli.options.requirements import write_junit
from decmesh.cli.options.strict import GateOptions, strict_code
from decmesh.cli.recorded_run import OnSummary, RunOutcome
from decmesh.cli.terminal import log
from decmesh.failure import FailedError
from protocol.process.exit_codes import ExitCode

if TYPE_CHECKING:
    from rich.table import Table

    from decmesh.metrics.judging.judgement import Judgement, Reason
    from decmesh.tabular.junit import JunitCase


def exit_code(runs: Sequence[RunOutcome], options: GateOptions) -> int:
    """Return the exit code of a command from its runs, their requirements and their warnings."""
    judgement = _judgement(runs)
    return strict_code(
        max(run.code for run in runs),
        strict=options.strict,
        warned=bool(_strict_warnings(judgement, options.allow)),
        violated=bool(_failed_requirements(judgement)),
    )


def verdict_line(
    runs: Sequence[RunOutcome],
    options: GateOptions,
    *,
    stopped: bool = False,
    verbose: bool = False,
) -> "Table":
    """Render the one verdict on the runs of a command. A `stopped` command may lack a run."""
    from decmesh.metrics.judging.judgement import judge
    from decmesh.text.run_output import verdict_output
    from plant_server.session.record import STOPPED

    judgement = _judgement(runs)
    if stopped and not judgement.reasons:
        judgement = judge(STOPPED, ())
    needs_hint = judgement.reasons and not stopped and exit_code(runs, options) == ExitCode.OK
    hint = _gate_hint(runs, judgement, options) if needs_hint else ""
    if not (needs_hint or options.hot_plug):
        hint = _hot_plug_hint(runs, judgement)
    followed_s = max(run.finished.follow_up.simulated_s for run in runs)
    if options.strict and followed_s and not judgement.reasons:
        hint = f"followed up for {followed_s:g} s"
    finished = [run.finished for run in runs]
    return verdict_output(finished, judgement.reasons, hint, verbose=verbose)


def with_junit(
    launch: Callable[..., RunOutcome], options: GateOptions, folder: Path, on_summary: OnSummary
) -> RunOutcome:
    """Run, then write the file of `--junit`, if any."""
    started_s = monotonic()
    outcome, path = launch(folder, on_summary=on_summary), options.junit
    if path is None:
        return outcome
    from decmesh.tabular.junit import sharing_time

    cases = sharing_time(_junit_cases(outcome, options), monotonic() - started_s)
    name = outcome.finished.summary["scenario"]
    try:
        write_junit(cases, path, name=f"decmesh run {name}")
    except FailedError as error:  # The result is still printed.
        log(str(error))
        return outcome.with_code(outcome.code or error.code)
    return outcome._replace(files=[*outcome.files, path]) if outcome.stop is None else outcome


def _junit_cases(outcome: RunOutcome, options: GateOptions) -> "list[JunitCase]":
    from decmesh.metrics.judging.reasons import substitution_cases
    from decmesh.metrics.judging.requirements import junit_cases
    from decmesh.metrics.summary import requirements_in
    from decmesh.tabular.junit import checked_case

    summary, code = outcome.finished.summary, outcome.code
    name = summary["scenario"]
    warnings = [f"{entry['kind']}: {entry['message']}" for entry in summary["verdicts"]]
    problems = [f"exit code {code:d}, ending {summary['ending']}", *warnings]
    output = [f"Warning: {warning}" for warning in warnings]
    cases = [checked_case(name, "complete", "; ".join(problems) if code else "", output)]
    cases += junit_cases(name, requirements_in(summary))
    cases += substitution_cases(name, _judgement([outcome]).reasons, options.allow)
    if options.strict:
        counted = _strict_warnings(_judgement([outcome]), options.allow)
        lines = (f"{reason.kind}: {reason.message}" for reason in counted)
        cases.append(checked_case(name, "no warnings", "; ".join(lines)))
    return cases


def _judgement(runs: Sequence[RunOutcome]) -> "Judgement":
    """Join the reasons of the verdicts, which include all that can give an exit code."""
    from decmesh.metrics.judging.judgement import Judgement
    from decmesh.metrics.summary import reasons_in

    return Judgement.of(reason for run in runs for reason in reasons_in(run.finished.summary))


def _strict_warnings(judgement: "Judgement", allow: Sequence[str]) -> "list[Reason]":
    from decmesh.metrics.judging.gates import STRICT_WARNINGS

    return [reason for reason in judgement.counted(STRICT_WARNINGS.allowing(allow)) if reason.kind]


def _failed_requirements(judgement: "Judgement") -> "list[Reason]":
    """Return the reasons for exit code 24. The plant gives the codes of the fatal warnings."""
    from decmesh.metrics.judging.gates import EXIT_CODE

    return [reason for reason in judgement.counted(EXIT_CODE) if not reason.kind]


def _hot_plug_hint(runs: Sequence[RunOutcome], judgement: "Judgement") -> str:
    """Name `--hot-plug` if the run of `run` or `plant` has failed because a process ended."""
    from decmesh.metrics.judging.kinds import Category, VerdictKind
    from plant_server.session.termination import DIED

    is_counted = any(reason.kind == VerdictKind.BOARD_DEATH for reason in judgement.reasons)
    is_by_host = any(reason.category is Category.HOST_LIMIT for reason in judgement.reasons)
    if len(runs) == 1 and is_counted and not is_by_host:
        deaths = runs[0].finished.summary["deaths"]
        if any(death["why"] == DIED for death in deaths):
            return "to stop boards on purpose, add --hot-plug"
    return ""


def _gate_hint(runs: Sequence[RunOutcome], judgement: "Judgement", options: GateOptions) -> str:
    """Return the change that makes the exit code depend on a verdict."""
    from decmesh.metrics.judging.kinds import Category

    if _strict_warnings(judgement, options.allow):
        return "for a nonzero exit code, add --strict"
    main = judgement.reasons[0]
    if main.kind in options.allow:
        return f"for a nonzero exit code, use --strict without --allow {main.kind}"
    if main.category is Category.UNDECIDED and any(run.finished.omits_follow_up for run in runs):
        return ""  # The remedy of this reason is `--strict`, which is also the gate.
    return "in a script, check status in summary.json"
