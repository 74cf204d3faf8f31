"""The texts about a robot that ends without a single leader.

They are a clause in the verdict, a note with advice, and a count of such runs in a study or a
claim. They change no status. A user who allows `failed-elections` has accepted this ending, and
gets none of them.
"""

from collections.abc import Collection, Iterable, Sequence
from itertools import product

from decmesh.metrics.network.leaderless import Leaderless
from decmesh.metrics.posture.indices import split_side
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.scenario.requirements import parse_requirement
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.judgement import Status
from decmesh.verdict.records.kinds import WarningKind
from decmesh.verdict.rules.late_elections import LONGEST_WAIT
from protocol.counts import counted
from protocol.robot.biped import SIDES

GAP_LIMIT, OVERLAP_LIMIT = "leaderless_ms <= 3000", "overlap_ms == 0"
_STATES = {"none": "no leader", "several": "several leaders", "varying": "no single leader"}
_ALL_KINDS = tuple(product(_STATES, SIDES))


def final_stretches(
    run: RunMetrics, follow_up: FollowUp | None, allow: Collection[str] = ()
) -> tuple[Leaderless, ...]:
    """Return the stretch that ends the follow-up, or else the run, for each leg that has one.

    A time range has none, because the stretch may have begun before it, or end after it.
    """
    if run.trajectory.is_excerpt:
        return ()
    by_side = {stretch.side: stretch for stretch in run.leaderless}
    if follow_up is not None:
        by_side = {side: _with_next_leader(own, run, follow_up) for side, own in by_side.items()}
        by_side |= {stretch.side: stretch for stretch in follow_up.leaderless or ()}
    return reported(list(by_side.values()), allow)


def _with_next_leader(stretch: Leaderless, run: RunMetrics, follow_up: FollowUp) -> Leaderless:
    leg = run.legs[stretch.side] if stretch.side else run
    if (tick := follow_up.next_leader_tick(leg.leg_index)) is None:
        return stretch
    return stretch._replace(end_s=round(tick * run.trajectory.tick_s, 9), has_ended=True)


def reported(stretches: Sequence[Leaderless], allow: Collection[str]) -> tuple[Leaderless, ...]:
    """Return the stretches, unless the allowed kinds of warnings cover them."""
    return () if WarningKind.FAILED_ELECTIONS in allow else tuple(stretches)


def leaderless_text(stretches: Sequence[Leaderless]) -> str:
    """Return e.g. `no leader from 1.6 s on`."""
    return " and ".join(_stretch_text(each, with_end=each.has_ended) for each in stretches)


def with_leaderless(evidence: str, stretches: Sequence[Leaderless]) -> str:
    """Append the stretches, if there are any, to the line of a verdict."""
    return f"{evidence}; the robot had {leaderless_text(stretches)}" if stretches else evidence


def leaderless_notes(
    stretches: Sequence[Leaderless], requirements: Iterable[str], status: str
) -> list[str]:
    """Return the note with the observed times, and with advice unless the run has failed."""
    if not stretches:
        return []
    observed = " and ".join(_stretch_text(each, with_end=True) for each in stretches)
    note, kinds = f"the robot had {observed}", [(each.leaders, each.side) for each in stretches]
    return [note if status == Status.FAIL else with_advice(note, requirements, kinds)]


def with_advice(
    line: str, requirements: Iterable[str], kinds: Iterable[tuple[str, str | None]] = _ALL_KINDS
) -> str:
    """Suggest a limit for each kind of stretch that has none, given its `leaders` and `side`."""
    limited = {split_side(parse_requirement(text).measure) for text in requirements}
    advised = set()
    for leaders, side in kinds:
        limit = GAP_LIMIT if leaders == "none" else OVERLAP_LIMIT
        measures = LONGEST_WAIT, parse_requirement(limit).measure
        if limited.isdisjoint(product((None, side), measures)):
            advised.add(limit)
    if not advised:
        return line
    limits = " and ".join(f'"{limit}"' for limit in sorted(advised))
    return f"{line}; require {limits} to make that a failure"


def run_count_text(runs: int, allow: Collection[str] = ()) -> str:
    """Return e.g. `3 runs ended without a single leader`; empty if there is nothing to report."""
    is_reported = runs and WarningKind.FAILED_ELECTIONS not in allow
    return f"{counted(runs, 'run')} ended without a single leader" if is_reported else ""


def _stretch_text(stretch: Leaderless, *, with_end: bool) -> str:
    place = f" in the {stretch.side} leg" if stretch.side else ""
    end = f"to {stretch.end_s:g} s" if with_end else "on"
    return f"{_STATES[stretch.leaders]}{place} from {stretch.from_s:g} s {end}"
