"""The runs of a test. A scenario's own run and the trials of claims share workers and journal."""

from operator import attrgetter
from typing import Any, NamedTuple

import msgspec

from decmesh.launch.workers import LostWorkError
from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.failsafe import advises_rules
from decmesh.metrics.judging.follow_up import FollowUpPolicy
from decmesh.metrics.judging.judgement import Reason, Status
from decmesh.recording.trajectory import simulated
from decmesh.sweep.journal import Entry
from decmesh.sweep.runner import Experiment, journal_key
from decmesh.tolerance.trials.trial import ERROR, RULES, TRIALS, Problem, Trial, TrialResult
from protocol.process.streams import one_line
from protocol.robot.scenario import Scenario
from protocol.version import RELEASE


class OwnRun(NamedTuple):
    """A scenario as it is written."""

    scenario: Scenario
    allow: frozenset[str]
    number: int
    """Its position in the test."""


class OwnResult(msgspec.Struct, frozen=True):
    """The judgement of an `OwnRun`, and the extent of that run."""

    reasons: list[Reason]
    """The reasons that the gate counts."""
    requirements: dict[str, tuple[Status, str]] = {}
    """The status and message of each requirement."""
    faults: int = 0
    """The number of faults that had an effect."""
    elections: int = 0
    failed_elections: int = 0
    follow_up_s: float = 0.0
    crashed: bool = False
    advises_rules: bool = False
    """Whether version 3 of the fail-operational rules handles one of its faults better."""


def own_result(analysis: RunAnalysis) -> OwnResult:
    """Return the result of a run that was analysed as a test."""
    return OwnResult(
        analysis.judgement.counted(analysis.test_gate),
        {each.requirement: (each.status, each.message) for each in analysis.requirements},
        faults=sum(not fault.without_effect for fault in analysis.ledger.applied),
        elections=analysis.election_count,
        failed_elections=analysis.failed_elections,
        follow_up_s=analysis.follow_up.simulated_s if analysis.follow_up else 0.0,
        advises_rules=advises_rules(analysis.trajectory),
    )


def crash_result(text: str) -> OwnResult:
    """Return the result of a run that an error has ended."""
    return OwnResult([Problem(ERROR, one_line(text)).reason], crashed=True)


def _run(case: OwnRun | Trial) -> OwnResult | TrialResult:
    if isinstance(case, Trial):
        return TRIALS.task(case)
    try:
        run = simulated(case.scenario)
        return own_result(RunAnalysis(run, follow_up=FollowUpPolicy.TEST, allow=case.allow))
    except Exception as error:  # noqa: BLE001 - a crash fails this scenario, not the others
        return crash_result(f"{type(error).__name__}: {error}")


def _key(case: OwnRun | Trial) -> str:
    if isinstance(case, Trial):
        return TRIALS.key(case)
    rig = case.scenario.rig
    judged = msgspec.to_builtins([rig.requirements, rig.link_schedule, rig.late_plugs])
    return journal_key(case.scenario, test=[RELEASE, RULES, sorted(case.allow), judged])


def _encode(result: OwnResult | TrialResult) -> Entry | None:
    if isinstance(result, TrialResult):
        return TRIALS.encode(result)
    return None if result.crashed else msgspec.structs.asdict(result)


def _decode(case: OwnRun | Trial, entry: Entry) -> OwnResult | TrialResult:
    if isinstance(case, Trial):
        return TRIALS.decode(case, entry)
    try:
        return msgspec.convert(entry, OwnResult)
    except msgspec.ValidationError as error:
        raise ValueError(error) from error


def _lost(case: OwnRun | Trial, error: LostWorkError) -> OwnResult | TrialResult:
    return TRIALS.lost(case, error) if isinstance(case, Trial) else crash_result(str(error))


TEST_RUNS = Experiment[Any, Any](
    task=_run, scenario=attrgetter("scenario"), key=_key, encode=_encode, decode=_decode, lost=_lost
)
