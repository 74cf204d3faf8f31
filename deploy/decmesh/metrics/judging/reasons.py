"""The reasons that the warnings and requirements of a run give against a pass."""

from collections.abc import Collection, Iterable, Iterator

from decmesh.metrics.injected.lost_events import LostEvent
from decmesh.metrics.injected.obstacles import RESTS
from decmesh.metrics.judging.faulty_elections import is_faulty
from decmesh.metrics.judging.full_disk import full_disk_line
from decmesh.metrics.judging.judgement import Reason
from decmesh.metrics.judging.kinds import Category, RunVerdict, VerdictKind
from decmesh.metrics.judging.requirement_result import RequirementResult
from decmesh.metrics.judging.verdicts import lost_warning
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.tabular.junit import JunitCase
from plant_server.session.record import COMPLETE


def run_reasons(
    run: RunMetrics,
    warnings: Iterable[RunVerdict],
    lost_events: Iterable[LostEvent],
    requirements: Iterable[RequirementResult],
) -> Iterator[Reason]:
    """Yield the reasons of a run, except those of its follow-up and its ending."""
    if line := full_disk_line(run.trajectory):
        yield Reason(Category.HOST_LIMIT, line)
    # Each leg with failed elections has one such warning, in the order of the legs.
    warned_legs = (leg for leg in run.legs.values() or [run] if leg.election_failures)
    for reason in map(Reason.of, warnings):
        if reason.kind == VerdictKind.FAILED_ELECTIONS and is_faulty(next(warned_legs)):
            yield reason._replace(category=Category.FAULTY_ELECTIONS)
        else:
            yield reason
    for lost in lost_events:
        category = Category.AT_REST if lost.obstacle in RESTS else Category.UNTESTED
        yield Reason.of(lost_warning(lost))._replace(category=category)
    yield from requirement_reasons(requirements)
    if run.trajectory.start_tick:
        yield Reason(Category.UNFINISHED, "the time range omits the start of the run")
    if run.ending == COMPLETE and run.recording is not None and not run.recording.complete:
        yield Reason(Category.UNFINISHED, "the recording is incomplete")


def requirement_reasons(results: Iterable[RequirementResult]) -> Iterator[Reason]:
    """Yield a reason for each violated or unconfirmed requirement.

    Other caveats need none, because the ending or the follow-up is a reason already.
    """
    for result in results:
        if result.fails_gate:
            category = Category.UNCONFIRMED if result.met else Category.VIOLATION
            yield Reason(category, result.message, subject=result.requirement)


def substitution_cases(
    group: str, reasons: Iterable[Reason], allow: Collection[str]
) -> list[JunitCase]:
    """Return a failed case if a substitution counts."""
    kind = VerdictKind.SUBSTITUTED_BOARD.value
    if kind in allow or all(reason.kind != kind for reason in reasons):
        return []
    message = f"inconclusive: the scenario's own code did not run [{kind}]"
    return [JunitCase(group, "own code", "failure", message)]
