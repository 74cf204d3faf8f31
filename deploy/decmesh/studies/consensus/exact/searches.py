"""Run all searches of a request, and collect their results, scenarios and errors."""

from pathlib import Path
from typing import NamedTuple

from decmesh.failure import FailedError
from decmesh.progress import spinner
from decmesh.studies.consensus.caller import Caller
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
from decmesh.studies.consensus.request import ConsensusRequest
from decmesh.studies.consensus.variants import ProtocolChoice
from protocol.process.stop_signals import StoppedError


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


def run_searches(request: ConsensusRequest, caller: Caller) -> Searches:
    """Check the request, report its notes and search its cases."""
    with caller.checking():
        plan = plan_of(request)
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
