"""The results of claims in words, shared by the terminal, the page and the JUnit file."""

from collections.abc import Sequence
from math import floor

from decmesh.tolerance.plans.claims import HEALING_S, KINDS, Unit
from decmesh.tolerance.searches.loss import CONFIDENCE, FAILURE_PROBABILITY
from decmesh.tolerance.searches.results import ClaimResult, StressResult
from decmesh.tolerance.trials.loads import SOLE, STANCE
from decmesh.tolerance.views.result_text import duration, failure_kinds, percent
from decmesh.verdict.rules.leaderless_text import run_count_text, with_advice
from protocol.counts import counted

SYMBOLS: dict[Unit, str] = {
    "angle": "deg",
    "rate": "deg/s",
    "acceleration": "deg/s2",
    "torque": "N m",
    "torque rate": "N m/s",
    "length": "m",
    "speed": "m/s",
    "force": "N",
}
LIMIT_NAMES = {SOLE: "the sole", STANCE: "a limit of the feet"}


def claim_result(claim: ClaimResult) -> str:
    """Give the evidence for a claim's status."""
    if (finding := claim.finding) is not None:
        later = f" in a follow-up of {duration(claim.followed_s)}" if claim.followed_s else ""
        return f"{'; '.join(finding.faults)}: {failure_kinds(finding)}{later}"
    text = f"no failure in {counted(claim.runs, 'run')}"
    opening = f"{text}, but" if claim.runs else "not tested, because"
    needed = f"confirming it takes {counted(claim.runs_to_confirm, 'run')}"
    if not claim.complete:
        rest = f"; {needed}" if claim.runs < claim.runs_to_confirm else ""
        return f"{opening} the test was stopped{rest}"
    if not claim.runs_to_confirm and not claim.impossible:
        return f"not tested, because {claim.undecided or 'the scenario fails without added faults'}"
    if claim.rested and claim.status == "unconfirmed":
        total = counted(claim.runs + claim.rested, "run")
        return f"the robot rested exactly in {claim.rested:,} of {total}; start it off balance"
    if claim.impossible:
        return f"{opening} the scenario leaves no time for {', '.join(claim.impossible)}"
    if claim.undecided:
        text += f", but {claim.undecided}"
    elif claim.status == "unconfirmed" and claim.runs >= claim.runs_to_confirm:
        text += ", but the robot later fails without added faults"
    elif claim.status == "unconfirmed":
        text = f"{opening} {needed}"
    elif KINDS[claim.kind].impairment is not None:
        text = f"the robot stood in {counted(claim.runs, 'run')}{_coverage(claim)}"
    else:
        text += _coverage(claim)
    return text


def closest_lines(claim: ClaimResult) -> list[str]:
    """Return the line on the closest run of a claim that holds, and none for other claims."""
    if claim.status != "holds":
        return []
    if (run := claim.closest) is None:
        return ["closest: unknown; with the allowed warnings, no limit has a margin"]
    if run.share is None:
        usage = f"reached {run.value:g} for {run.limit}"
    else:  # Rounded down, so that 100 % means that the limit was reached.
        name = LIMIT_NAMES.get(run.limit, f"the limit {run.limit}")
        usage = f"used {floor(round(100 * run.share, 6))} % of {name}"
    constant = "" if run.varies else "; no margin depended on the fault"
    return [f"closest: {'; '.join(run.faults)} {usage}{constant}"]


def _coverage(claim: ClaimResult) -> str:
    if claim.permanent:
        text, followed = f", permanent or up to {duration(HEALING_S)}", "some followed up for"
    else:
        text = "" if claim.tested_limit is None else f" {_range(claim.kind, claim.tested_limit)}"
        followed = "one of them followed up for"
    if claim.followed_s:
        text += f", {followed} {duration(claim.followed_s)}"
    if claim.unrecovered:
        text += f"; {claim.unrecovered:,} ended away from the fault-free motion"
    elections = election_text(claim.failed_elections, claim.elections)
    return "; ".join([text, *filter(None, [elections, run_count_text(claim.leaderless)])])


def _range(kind: str, limit: float) -> str:
    match unit := KINDS[kind].unit:
        case "duration" | "time":
            return f"up to {duration(limit)}"
        case "probability":
            return f"up to {100 * limit:.9g} %"
        case "share":
            return f"down to {100 * limit:.9g} %"
    return f"up to {limit:g} {SYMBOLS[unit]}"


def election_text(failed: int, elections: int) -> str:
    """Give the share of failed elections; empty if there was no election."""
    share = percent(failed / elections) if failed else "0"
    return f"{share} of {counted(elections, 'election')} failed" if elections else ""


def claims_summary(result: StressResult) -> str:
    """Count the claims that hold, e.g. `1 of 2 claims confirmed`."""
    held = sum(claim.status == "holds" for claim in result.claims)
    return f"{held} of {counted(len(result.claims), 'claim')} confirmed"


def claims_meaning(result: StressResult, requirements: Sequence[str]) -> list[str]:
    """Return the lines that state the strength of the claims that hold."""
    bound, confidence = percent(FAILURE_PROBABILITY), percent(CONFIDENCE)
    meanings = {
        True: "the claim is about standing, and only a requirement limits its failed elections;"
        f" a run at the limit fails with less than {bound} probability",
        False: f"less than {bound} of each target's faults within the limit fail",
    }
    groups: dict[str, list[str]] = {}
    for claim in result.claims:
        if claim.status == "holds":
            is_impairment = KINDS[claim.kind].impairment is not None
            groups.setdefault(meanings[is_impairment], []).append(claim.claim)
    lines = [
        f"{', '.join(claims)}: {meaning}, at {confidence} confidence."
        for meaning, claims in groups.items()
    ]
    if names := [
        each.claim for each in result.claims if each.status == "holds" and each.leaderless
    ]:
        caveat = with_advice("the robot can end without a single leader", requirements)
        lines.append(f"{', '.join(names)}: {caveat}.")
    return lines
