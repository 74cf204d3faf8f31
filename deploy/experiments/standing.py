"""Whether a robot stands: a run without warnings, and no instability with its elections."""

from typing import NamedTuple

from deploy.analysis.switched import switched_stability
from deploy.experiments.tuning_cost import simulate
from deploy.outcome.verdicts import RunEvidence, VerdictKind, verdicts
from deploy.recording.epochs import epochs
from plant_server.session.record import COMPLETE
from protocol.robot.scenario import Scenario


class StandingVerdict(NamedTuple):
    """The verdict on a scenario, and its basis."""

    stands: bool
    problems: tuple[str, ...]
    """One line for each reason why it does not stand."""
    notes: tuple[str, ...]
    """Limits of the verification, and warnings that no gain can remove."""
    simulated_s: float
    stable_with_elections: bool | None
    """None if the analysis is undecided or does not apply."""
    stability_basis: str


def standing(scenario: Scenario, duration_s: float) -> StandingVerdict:
    """Run the scenario's own boards for this long, and analyse the loop with its elections."""
    run = simulate(scenario, duration_s)
    warnings = verdicts(RunEvidence(run, epochs(run)))
    problems = [one.message for one in warnings if one.kind != VerdictKind.FAILED_ELECTIONS]
    notes = [one.message for one in warnings if one.kind == VerdictKind.FAILED_ELECTIONS]
    stability = switched_stability(scenario)
    if stability.stable is False:
        problems.append(f"small deviations do not decay ({stability.basis})")
    if stability.stable is None:
        notes.append(f"long-term stability is not verified: {stability.basis}")
    if run.ending == COMPLETE and run.ticks < scenario.run.ticks:
        notes.append(f"the scenario's run after {duration_s:g} s is not verified")
    return StandingVerdict(
        stands=not problems,
        problems=tuple(problems),
        notes=tuple(notes),
        simulated_s=round(run.ticks * run.tick_s, 6),
        stable_with_elections=stability.stable,
        stability_basis=stability.basis,
    )
