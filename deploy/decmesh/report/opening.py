"""The top of a report: each run's verdict, faults, requirements, warnings and headline figures."""

from dataclasses import replace

from decmesh.metrics.failsafe import failsafe_summary, fallback_lines, state_lines
from decmesh.metrics.injected.faults import fault_list, faults
from decmesh.metrics.judging.kinds import VerdictKind
from decmesh.metrics.judging.requirements import violation_count_text, violations
from decmesh.metrics.judging.verdicts import warning_lines
from decmesh.report.page import Headline, Opening, Severity
from decmesh.report.runs import ReportedRun, by_leg
from decmesh.report.sections.run_table import NONE
from decmesh.text.abbreviations import spelled_out
from decmesh.text.overview import MODES, coverage_text, leader_figures
from plant_server.session.record import COMPLETE, DIVERGED, FELL

ENDINGS = {FELL: "Fell", DIVERGED: "Diverged"}
FAILURES = {
    VerdictKind.BOARD_DEATH: "A board died",
    VerdictKind.CONTROLLER_FAULT: "A controller failed",
    VerdictKind.SAFE_STATE: "A board stopped driving",
    VerdictKind.OFF_REFERENCE: "The posture was lost",
    VerdictKind.SATURATION: "A motor stayed saturated",
    VerdictKind.END_STOP: "A joint stayed on its end stop",
    VerdictKind.STARVED_JOINT: "A joint did not get its turn",
}
FOOT_FAILURES = {
    VerdictKind.SOLE_EXCEEDED: "The feet did not stay flat",
    VerdictKind.FOOT_SLIP: "A foot shifted",
}
ROUNDS, LATENCY, FAILED = "Rounds to agreement", "Consensus latency", "Failed elections"
LEADER = "Time to leader"
FAULTS_MAX = 6
NAMES_LENGTH_MAX = 40
"""Characters for a requirement or the kinds of warnings in the verdict, which is one line."""


def opening(run: ReportedRun, *, several: bool) -> Opening:
    """Summarise one run; in a comparison, under its label."""
    severity, verdict = _verdict(run)
    settings = f"{run.scenario.name}, seed {run.scenario.run.seed}, {MODES.get(run.mode, run.mode)}"
    trajectory = run.recording.trajectory
    failsafe = failsafe_summary(trajectory)
    return Opening(
        label=run.label if several else "",
        severity=severity,
        verdict=verdict,
        origin=f"Scenario {settings}; folder {run.folder}",
        warnings=list(warning_lines(run.analysis.verdicts)),
        headlines=_headlines(run),
        requirements=run.analysis.requirements,
        faults=fault_list(trajectory, faults(trajectory), FAULTS_MAX),
        degraded="; ".join(state_lines(failsafe)),
        notes=list(fallback_lines(failsafe)),
        two_legs=run.two_legs,
    )


def _verdict(run: ReportedRun) -> tuple[Severity, str]:
    """State the result in one line, worst part first. Only a clean, whole run has `Stood`."""
    failures = [text for text in (_failure(run), _violation(run)) if text]
    if not failures and not run.analysis.verdicts and _is_whole(run):
        met = len(run.analysis.requirements)
        requirements = f", {_counted(met, 'requirement')} met" if met else ""
        return "good", f"Stood for {run.end_s:.10g} s, no warnings{requirements}"
    parts = failures or [_warnings(run)]
    line = "; ".join(filter(None, [*parts, _extent(run)]))
    return "failure" if failures else "caution", line[0].upper() + line[1:]


def _is_whole(run: ReportedRun) -> bool:
    return run.ending == COMPLETE and run.recording.complete and not run.is_excerpt


def _failure(run: ReportedRun) -> str:
    if collapse := run.analysis.collapse:
        return f"Fell: collapsed at {collapse.tick * run.scenario.run.tick_s:.10g} s"
    if run.ending in ENDINGS:
        return f"{ENDINGS[run.ending]} at {run.end_s:.10g} s"
    kinds = {verdict.kind for verdict in run.analysis.verdicts}
    failures = FOOT_FAILURES | FAILURES if run.two_legs else FAILURES
    return next((text for kind, text in failures.items() if kind in kinds), "")


def _violation(run: ReportedRun) -> str:
    results = run.analysis.requirements
    match violations(results):
        case [only] if len(only.requirement) <= NAMES_LENGTH_MAX:
            return f"requirement {only.requirement} violated"
        case _:
            return violation_count_text(results)


def _warnings(run: ReportedRun) -> str:
    if not (verdicts := run.analysis.verdicts):
        return ""
    count = _counted(len(verdicts), "warning")
    kinds = ", ".join(dict.fromkeys(verdict.kind for verdict in verdicts))
    return f"{count} ({kinds})" if len(kinds) <= NAMES_LENGTH_MAX else count


def _extent(run: ReportedRun) -> str:
    """State the time that a run without a fall covers; empty after a fall."""
    end = f"{run.end_s:.10g} s"
    if run.analysis.collapse or run.ending in ENDINGS:
        return ""
    if run.is_excerpt:
        return f"excerpt only, no fall from {run.start_s:.10g} s to {end}"
    if run.ending != COMPLETE:
        return f"ended early at {end} ({run.ending})"
    return f"no fall in {end}" if run.recording.complete else f"the recording ends at {end}"


def _counted(count: int, noun: str) -> str:
    return f"{count} {noun}{'' if count == 1 else 's'}"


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
    if run.ending in ENDINGS or run.analysis.fell:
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
