"""Prints the result and the files of a finished or stopped run, as text or JSON."""

import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from decmesh.cli.recorded_run import RunOutcome
from decmesh.cli.terminal import (
    log,
    out,
    print_dim,
    print_files,
    print_json,
)
from decmesh.recording.files import MCAP
from protocol.process.streams import OutputError

if TYPE_CHECKING:
    from decmesh.metrics.results import FinishedRun


def run_and_print(
    launch: Callable[[Path], RunOutcome], folder: Path, *, as_json: bool, report: bool
) -> RunOutcome:
    """Run, print the result and optionally write the report. Raises `StoppedError`."""
    outcome = launch(folder)
    report = report and folder / MCAP in outcome.files
    if report and outcome.stop is not None:
        log(f"a stopped run gets no report; write it with decmesh report {folder}")
    _print_result(outcome, as_json=as_json)
    if report:
        from decmesh.cli.report import write_report

        (log if as_json else print_dim)(str(write_report(folder)))
    return outcome


def _print_result(outcome: RunOutcome, *, as_json: bool) -> None:
    """Print the result and the files. Raises `StoppedError` afterwards if the run was stopped."""
    if outcome.stop is not None:
        print_stopped([outcome], partial(_print_summary, outcome, as_json=as_json))
        raise outcome.stop
    _print_summary(outcome, as_json=as_json)
    if not as_json:
        print_files(outcome.files)


def print_stopped(runs: Sequence[RunOutcome], print_results: Callable[[], None]) -> None:
    """Print the results up to a stop, then the files that contain them."""
    with suppress(OutputError):  # A closed terminal also stops a run; the exit code stays 130.
        print_results()
        sys.stdout.flush()
    for outcome in runs:
        for path in outcome.files:
            log(str(path) if outcome.stop is None else f"{path}: partial run saved")


def _print_summary(outcome: RunOutcome, *, as_json: bool) -> None:
    if as_json:
        print_losses(outcome.finished)
        print_json(outcome.finished.summary)
        return
    from decmesh.text.run_output import run_output

    out.print(run_output(outcome.finished.summary))


def print_losses(*runs: "FinishedRun") -> None:
    """Explain the exit code on standard error while standard output is reserved for JSON."""
    for finished in runs:
        for line in finished.trajectory.lost.lines(finished.trajectory.tick_s):
            log(line)
        for entry in finished.summary["requirements"]:
            if not entry["met"]:
                log(f"requirement {entry['message']}")
