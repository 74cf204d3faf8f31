"""The reasons that the warnings and requirements of a run give against a pass."""

from collections.abc import Collection, Iterable, Iterator

from decmesh.metrics.injected.lost_events import LostEvent
from decmesh.metrics.injected.obstacles import RESTS
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.junit import JunitCase
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import Category, RunWarning, WarningKind
from decmesh.verdict.records.requirement_result import RequirementResult
from decmesh.verdict.rules.detection import lost_warning
from decmesh.verdict.rules.election_verdict import is_faulty
from decmesh.verdict.rules.full_disk import full_disk_line
from plant_server.session.record import COMPLETE, CUT_OFF, STOPPED
from plant_server.session.termination import DIED

SHUTDOWN_TICKS = 200
"""The ticks for which a plant can outlive its boards if all processes are ended together."""


def run_reasons(
    run: RunMetrics,
    warnings: Iterable[RunWarning],
    lost_events: Iterable[LostEvent],
    requirements: Iterable[RequirementResult],
    follow_up: FollowUp | None,
) -> Iterator[Reason]:
    """Yield the reasons of a run, except those of its follow-up and its ending.

    The `follow_up` can only excuse the run's failed elections.
    """
    if line := full_disk_line(run.trajectory):
        yield Reason(Category.HOST_LIMIT, line)
    # Each leg with failed elections has one such warning, in the order of the legs.
    warned_legs = (leg for leg in run.legs.values() or [run] if leg.election_failures)
    for reason in map(Reason.of, warnings):
        is_election = reason.kind == WarningKind.FAILED_ELECTIONS
        if is_election and is_faulty(next(warned_legs), follow_up):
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


def without_final_deaths(run: Trajectory, warnings: list[RunWarning]) -> list[RunWarning]:
    """Omit the warnings about boards that exited just before a run was stopped or killed.

    After a kill of the launcher, each process stops by itself, and the plant need not be the first.
    In a run that stops at tick 5,000, a board that exited at tick 4,900 therefore gets no warning,
    but one that exited at tick 4,700 does (`SHUTDOWN_TICKS`).
    """
    if run.ending not in (STOPPED, CUT_OFF):
        return warnings
    deaths, from_tick = run.lost.deaths, run.end_tick - SHUTDOWN_TICKS
    earlier = {joint for joint, tick, why in deaths if tick < from_tick or why != DIED}
    final = {death.joint for death in deaths} - earlier
    return [w for w in warnings if w.kind != WarningKind.BOARD_DEATH or w.joint not in final]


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
    """Return a failed JUnit case if the scenario's own code did not run, unless that is allowed."""
    kind = WarningKind.SUBSTITUTED_BOARD.value
    if kind in allow or all(reason.kind != kind for reason in reasons):
        return []
    message = f"inconclusive: the scenario's own code did not run [{kind}]"
    return [JunitCase(group, "own code", "failure", message)]
