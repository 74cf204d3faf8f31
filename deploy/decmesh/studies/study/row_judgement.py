"""The judgement of a study's row, from the values that its journal stores.

A journal stores no status, because a reused run is judged under the current options. Only a gate
gives a run its follow-up, so a later gate repeats the stored runs that lack one.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from typing import Any

from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.judging.caveats import run_caveats
from decmesh.metrics.judging.follow_up import awaits_leader
from decmesh.metrics.judging.judgement import Judgement, Reason, Status, judge, worst
from decmesh.metrics.judging.kinds import Category, VerdictKind
from decmesh.metrics.judging.reasons import requirement_reasons
from decmesh.studies.run_status import FAILED, status_in
from decmesh.studies.study.requirements import CAVEAT_NAMES, EVIDENCE, results_in
from plant_server.session.record import COMPLETE
from protocol.robot.events import boards_of
from protocol.robot.scenario import Scenario

STATUS = "status"
"""The column with the status of a run."""
SUBSTITUTED = VerdictKind.SUBSTITUTED_BOARD.value


def evidence_of(run: RunAnalysis) -> dict[str, Any]:
    """Return the values that the judgement of a row needs besides its measures."""
    follow_up, of_requirements = run.follow_up, set(requirement_reasons(run.requirements))
    reasons = (reason for reason in run.judgement.reasons if reason not in of_requirements)
    falls_later = bool(follow_up and follow_up.fell)
    evidence: dict[str, Any] = {
        "reasons": [[reason.category.value, reason.kind] for reason in reasons],
        CAVEAT_NAMES: run_caveats(run, run.verdicts, falls_later=falls_later, allow=run.allow),
        "lacks_follow_up": follow_up is None and bool(run.late_reason or awaits_leader(run)),
    }
    if follow_up is not None:
        evidence["late_plugs"] = late_plugs(run.trajectory.scenario)
    is_substituted = any(verdict.kind == SUBSTITUTED for verdict in run.verdicts)
    if is_substituted or (follow_up and follow_up.problems and not falls_later):
        evidence["allow"] = sorted(set(run.allow))
    return evidence


def late_plugs(scenario: Scenario) -> list[list[int]]:
    """Return the plugs after the end of a run. They affect its follow-up, but not its digest."""
    return [[plug.tick, *boards_of(plug.command)] for plug in scenario.rig.late_plugs]


def can_judge(
    entry: dict[str, Any], scenario: Scenario, *, is_gate: bool, allow: Iterable[str]
) -> bool:
    """Return whether a journal entry decides a run under the current options."""
    if (evidence := entry.get(EVIDENCE)) is None:
        return not (is_gate and _has_faults(scenario))
    inputs = {"late_plugs": late_plugs(scenario), "allow": sorted(set(allow))}
    is_current = all(evidence.get(name, value) == value for name, value in inputs.items())
    # A follow-up that decided nothing may have met a full disk, which release 0.5.0 stored.
    is_undecided = any(name == Category.UNDECIDED.value for name, _ in evidence["reasons"])
    if is_undecided and "late_plugs" in evidence:
        return False
    return is_current and not (is_gate and evidence["lacks_follow_up"])


def row_judgement(row: dict[str, Any], scenario: Scenario | None = None) -> Judgement:
    """Judge a row. Only its scenario shows whether one of an earlier release needs a follow-up."""
    if EVIDENCE in row and row["ending"] != FAILED:
        stored = row[EVIDENCE]["reasons"]
        reasons = [Reason(Category(name), kind or name, kind) for name, kind in stored]
    else:
        reasons = list(status_in(row).judgement.reasons)
        if scenario is not None and _has_faults(scenario):
            reasons.append(Reason(Category.UNDECIDED, "the run is from an earlier release"))
    return judge(COMPLETE, [*reasons, *requirement_reasons(results_in(row))])


def verdict_line(
    rows: Sequence[dict[str, Any]], *, is_gate: bool, allow: Sequence[str] = ()
) -> str:
    """Count the runs of each status, e.g. `Verdict: FAIL (runs: 4 pass, 2 fail)`."""
    counts = Counter(Status(row[STATUS]) for row in rows)
    runs = ", ".join(f"{counts[status]:,} {status}" for status in Status if status in counts)
    line = f"Verdict: {worst(counts).upper()} (runs: {runs})"
    undecided = [row for row in rows if row[STATUS] == Status.INCONCLUSIVE]
    if any(SUBSTITUTED in status_in(row).kinds for row in undecided) and SUBSTITUTED not in allow:
        return (
            f"{line}; an external program or a controller did not run. decmesh test starts programs"
            f" and names overridden controllers; --allow {SUBSTITUTED} accepts the substitution"
        )
    if any(EVIDENCE not in row or row[EVIDENCE]["lacks_follow_up"] for row in undecided):
        return f"{line}; --strict follows faults beyond the end of each run, and is a gate"
    needs_hint = worst(counts) is not Status.PASS and not is_gate
    return f"{line}; add --strict to make this a gate" if needs_hint else line


def _has_faults(scenario: Scenario) -> bool:
    return bool(scenario.event_ticks or scenario.link_faults)
