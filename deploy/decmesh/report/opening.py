"""The top of a report: each run's verdict, faults, requirements, warnings and headline figures."""

from dataclasses import replace

from decmesh.metrics.failsafe import failsafe_summary, fallback_lines, state_lines
from decmesh.metrics.injected.faults import fault_list, faults
from decmesh.metrics.judging.judgement import Status
from decmesh.metrics.judging.verdict_text import main_reason, warning_lines
from decmesh.metrics.network.redundancy import lost_redundancy, redundancy_lines
from decmesh.report.page import Headline, Opening, Severity
from decmesh.report.runs import ReportedRun, by_leg
from decmesh.report.sections.run_table import NONE
from decmesh.text.abbreviations import spelled_out
from decmesh.text.overview import MODES, coverage_text, leader_figures
from plant_server.session.record import DIVERGED

SEVERITIES: dict[Status, Severity] = {
    Status.PASS: "good",
    Status.INCONCLUSIVE: "caution",
    Status.FAIL: "failure",
}
ROUNDS, LATENCY, FAILED = "Rounds to agreement", "Consensus latency", "Failed elections"
LEADER = "Time to leader"
FAULTS_MAX = 6


def opening(run: ReportedRun, *, several: bool) -> Opening:
    """Summarise one run; in a comparison, under its label."""
    analysis = run.analysis
    reasons = analysis.judgement.counted(analysis.gate)
    extent = f"{run.start_s:.10g} to {run.end_s:.10g} s"
    settings = f"{run.scenario.name}, seed {run.scenario.run.seed}, {MODES.get(run.mode, run.mode)}"
    trajectory = run.recording.trajectory
    failsafe = failsafe_summary(trajectory)
    return Opening(
        label=run.label if several else "",
        severity=SEVERITIES[analysis.status],
        verdict=analysis.status.name,
        reason=main_reason(reasons, analysis.verdicts, len(analysis.requirements)),
        origin=f"Scenario {settings}; {extent}; folder {run.folder}",
        warnings=list(warning_lines(analysis.verdicts)),
        headlines=_headlines(run),
        requirements=analysis.requirements,
        faults=fault_list(trajectory, faults(trajectory), FAULTS_MAX),
        degraded="; ".join(state_lines(failsafe)),
        notes=[*fallback_lines(failsafe), *redundancy_lines(lost_redundancy(trajectory))],
        two_legs=run.two_legs,
    )


def _headlines(run: ReportedRun) -> list[Headline]:
    if not run.two_legs:
        return [*_elections(run), _time_to_leader(run), _overshoot(run)]
    return [
        replace(headline, name=f"{headline.name}, {leg.label}")
        for leg in by_leg([run])
        for headline in (*_elections(leg), _time_to_leader(leg))
    ]


def _elections(run: ReportedRun) -> list[Headline]:
    analysis = run.analysis
    elections, times = analysis.elections, analysis.latency_summary
    if elections is None or times is None or not elections.epochs:
        reason = "elections disabled" if elections is None else "no election completed"
        return [Headline(name, NONE, reason) for name in (ROUNDS, LATENCY, FAILED)]
    rounds, latency = analysis.rounds_to_agreement, times.latency_ms
    covered = coverage_text(times.elections_covered["latency_ms"], elections.epochs)
    failed = analysis.failed_elections
    return [
        Headline(ROUNDS, f"{rounds.p50:g}", f"median; max {rounds.maximum:g}\n{covered}")
        if rounds
        else Headline(ROUNDS, NONE, "never agreed"),
        Headline(
            LATENCY, f"{latency['p50']:.4g} ms", f"median; p99 {latency['p99']:.4g} ms\n{covered}"
        )
        if latency
        else Headline(LATENCY, NONE, "not measured" if rounds else "never agreed"),
        Headline(FAILED, f"{failed:,}", f"of {elections.epochs:,}", alarming=failed > 0),
    ]


def _time_to_leader(run: ReportedRun) -> Headline:
    leader = run.analysis.leader_summary
    if leader is None or (bounds := leader.time_to_leader_lower_bound) is None:
        return Headline(LEADER, NONE, "no election completed" if leader else "elections disabled")
    figures = leader_figures(leader)
    note = "\n≥: lower bound" if bounds["p99"] else ""
    detail = f"median; p99 {figures['p99']} ms\nall epochs{note}"
    return Headline(LEADER, f"{figures['p50']} ms", detail, alarming=bounds["p50"])


def _overshoot(run: ReportedRun) -> Headline:
    if run.ending == DIVERGED or run.analysis.fell:
        return Headline("Overshoot", NONE, "not meaningful")
    overshoots_deg = {
        name: indices.overshoot_deg
        for name, indices in run.analysis.indices.items()
        if indices.overshoot_deg is not None
    }
    if not overshoots_deg:
        return Headline("Overshoot", NONE, "no step crossed its reference")
    name = max(overshoots_deg, key=overshoots_deg.__getitem__)
    return Headline("Overshoot", f"{overshoots_deg[name]:.2f}°", f"largest: {spelled_out(name)}")
