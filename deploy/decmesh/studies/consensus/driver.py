"""The steps of a measurement, for both `decmesh measure consensus` and the Python function.

`measure` checks the request, reports the notes, and samples or searches. The callers only convert
their arguments, and print or write the result. `Caller` lists all else in which they differ.
"""

from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager, ExitStack
from pathlib import Path
from typing import NamedTuple

from decmesh.failure import FailedError
from decmesh.progress import progress, spinner
from decmesh.studies.consensus import network
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.counterexample import Counterexample, counterexamples
from decmesh.studies.consensus.exact.custom_board import RuleRejectedError
from decmesh.studies.consensus.exact.measurement import (
    ExactPlan,
    plan_of,
    sample_notes,
    search_case,
)
from decmesh.studies.consensus.exact.results import ExactResult
from decmesh.studies.consensus.exact.rows import ExactRow, rows_of
from decmesh.studies.consensus.network import BatchResult, EpochBatch
from decmesh.studies.consensus.request import ConsensusRequest, case_notes, cases_of
from decmesh.studies.consensus.variants import ProtocolChoice, delay_notes
from decmesh.sweep.runner import Sweep
from decmesh.work_count import WorkCount
from protocol.process.stop_signals import StoppedError


class Caller(NamedTuple):
    """How the command or the Python function reports, and where it keeps results."""

    invalid: Callable[[str], Exception]
    """Builds the error for an invalid request."""
    note: Callable[[str], None]
    edit_note: Callable[[str], None]
    """Reports an edited source file that the measurement does not use."""
    open_sweep: Callable[[], AbstractContextManager[Sweep[EpochBatch, BatchResult]]]
    claim_out: Callable[[], Path | None]
    """Claims the output folder, if any, so that an unusable one fails before the work."""
    keeps_partial: bool
    """Whether a stop or a failed search returns the other results, instead of raising."""
    wants_scenarios: bool
    """Whether to run the failing patterns of a search on the robot."""

    def progress(self, label: str, total: float) -> AbstractContextManager[WorkCount]:
        """Return a progress bar, which mentions Ctrl-C only if that keeps the results."""
        return progress(label, total) if self.keeps_partial else progress(label, total, "left")


class Sample(NamedTuple):
    """The finished epochs of all cases."""

    cases: Sequence[ConsensusCase]
    results: Sequence[BatchResult]
    folder: Path | None
    complete: bool

    @property
    def failures(self) -> list[str]:
        """The first error of each protocol that failed."""
        first: dict[ProtocolChoice, str] = {}
        for result in self.results:
            if result.failure:
                first.setdefault(result.case.variant.protocol, result.failure)
        return list(first.values())


class Searches(NamedTuple):
    """The finished searches, and the reasons why others are missing."""

    planned: int
    results: list[ExactResult]
    scenarios: list[Counterexample]
    errors: list[FailedError]
    folder: Path | None
    stopped: bool

    @property
    def rows(self) -> list[ExactRow]:
        """The rows of `exact.csv`."""
        return [row for result in self.results for row in rows_of(result)]


def measure(request: ConsensusRequest, caller: Caller, held: ExitStack) -> Sample | Searches:
    """Run a measurement. The folder of a sweep stays locked until `held` is closed."""
    try:
        plan = plan_of(request) if request.exact else cases_of(request)
    except ValueError as error:
        raise caller.invalid(str(error)) from None
    if isinstance(plan, ExactPlan):
        return _search(plan, caller)
    with spinner("checking cases"):
        notes = [*delay_notes(request.delays, request.tick), *case_notes(plan)]
    for note in notes:
        caller.note(note)
    if request.processes:
        return _sample_as_processes(plan, caller)
    return _sample_in_process(plan, caller, held)


def _sample_in_process(cases: Sequence[ConsensusCase], caller: Caller, held: ExitStack) -> Sample:
    if note := network.unreached_edit_note(cases):
        caller.edit_note(note)
    with spinner("preparing batches"):
        batches = network.split_into_batches(cases)
    sweep = held.enter_context(caller.open_sweep())
    total = sum(case.epochs * case.boards for case in cases)
    with caller.progress("measure-consensus", total) as advance:
        results = sweep.run(batches, lambda batch, _: advance(batch.epochs * batch.case.boards))
    if not (sweep.complete or caller.keeps_partial):
        raise StoppedError
    return Sample(cases, results, sweep.folder, sweep.complete)


def _sample_as_processes(cases: Sequence[ConsensusCase], caller: Caller) -> Sample:
    from decmesh.studies.consensus import process_sample  # noqa: PLC0415 - imports Zenoh

    cases = process_sample.runnable_cases(cases)
    folder = caller.claim_out()
    results, complete = process_sample.run_cases(cases)
    return Sample(cases, results, folder, complete)


def _search(plan: ExactPlan, caller: Caller) -> Searches:
    for note in plan.notes:
        caller.note(note)
    folder = caller.claim_out()
    results, errors, stopped = _search_cases(plan, caller)
    for note in sample_notes(results):
        caller.note(note)
    scenarios: list[Counterexample] = []
    if caller.wants_scenarios and not stopped:
        try:
            with spinner("running the failing patterns on the robot"):
                scenarios = counterexamples(results)
        except StoppedError:
            if not caller.keeps_partial:
                raise
            stopped = True
    return Searches(len(plan.cases), results, scenarios, errors, folder, stopped)


def _search_cases(
    plan: ExactPlan, caller: Caller
) -> tuple[list[ExactResult], list[FailedError], bool]:
    """Return the results, the errors and whether the search was stopped.

    A rule that is rejected in one case keeps no results, because they could be false proofs.
    """
    results, rejected, stopped = [], set[ProtocolChoice](), False
    errors: dict[ProtocolChoice, FailedError] = {}
    with caller.progress("exact search", len(plan.cases)) as advance:
        for number, case in enumerate(plan.cases, 1):
            protocol = case.variant.protocol
            try:
                if protocol not in rejected:
                    results.append(search_case(plan, case, advance))
                advance(max(number - advance.done, 0.0))
            except (FailedError, StoppedError) as error:
                if not caller.keeps_partial:
                    raise
                if isinstance(error, StoppedError):
                    stopped = True
                    break
                if isinstance(error.__cause__, RuleRejectedError):
                    rejected.add(protocol)
                    errors[protocol] = error
                errors.setdefault(protocol, error)
    valid = [result for result in results if result.case.variant.protocol not in rejected]
    return valid, list(errors.values()), stopped
