"""The overlap or gap that first violates a limit on `overlap_ms` or `leaderless_ms`.

An overlap is a time with several leaders, and a gap is a time with none. The text changes no
verdict. It describes the first violation and not the longest, because a later one may only follow
from the damage of the first. Under `leaderless_ms <= 100`, with gaps of 50, 200 and 900 ms in this
order, it describes the gap of 200 ms.

A fault is named as the cause only if it is the only candidate, and `leader_causes` also connects it
with the stretch. Otherwise the candidates are only listed, because it would take a repeat to decide
between them. A custom election can also fail by itself. With one, random loss or delay is therefore
never named as the cause, and neither is a fault that began before the first decision.
"""

from collections.abc import Iterable, Iterator

from decmesh.metrics.injected.faults import CAUSES_MAX, Fault, FaultKind, fault_list
from decmesh.metrics.measures.values import LONGEST_GAP, LONGEST_OVERLAP, legs_of
from decmesh.metrics.network.leader_causes import Relation
from decmesh.metrics.network.leader_count import Stretch, Stretches, leading, longest_ms, stretches
from decmesh.metrics.network.leader_text import boards_text, cause_text
from decmesh.metrics.posture.indices import split_side
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.scenario.requirements import Requirement, parse_requirement

NAMED_MAX = 5


def limits_leaders(requirement: str | None) -> bool:
    """Return whether a requirement is an upper limit on an overlap or a gap."""
    try:
        parsed = parse_requirement(requirement or "")
    except ValueError:  # A recording can come from a later release.
        return False
    return parsed.is_upper_limit and split_side(parsed.measure)[1] in (LONGEST_OVERLAP, LONGEST_GAP)


def first_violations(metrics: RunMetrics, requirements: Iterable[str]) -> dict[str, str]:
    """Return the time, the boards and the faults of each violated limit, by its text."""
    found = {}
    for limit in map(parse_requirement, filter(limits_leaders, requirements)):
        parts = legs_of(metrics, limit.measure)[0] or [metrics]
        firsts = [(first, part) for part in parts if (first := next(_violating(part, limit), None))]
        if firsts:
            stretch, part = min(firsts, key=lambda each: each[0].ticks.start)
            found[str(limit)] = _text(part, stretch)
    return found


def _violating(part: RunMetrics, limit: Requirement) -> Iterator[Stretch]:
    run, count = part.trajectory, part.leader_count
    is_overlap = split_side(limit.measure)[1] == LONGEST_OVERLAP
    if count is None or limit.is_met_by(_ms(part, _totals(part, is_overlap).longest)):
        return
    rows = run.rows(slice(count.counted.start - run.start_tick, run.ticks))
    for stretch in stretches(rows.start_tick, rows.state, rows.enabled):
        if stretch.is_overlap == is_overlap and not limit.is_met_by(_ms(part, stretch.ticks)):
            yield stretch


def _totals(part: RunMetrics, is_overlap: bool) -> Stretches:
    assert part.leader_count is not None
    return part.leader_count.overlaps if is_overlap else part.leader_count.gaps


def _ms(part: RunMetrics, ticks: range) -> float:
    return longest_ms(part.trajectory.scenario, Stretches(longest=ticks))


def _text(part: RunMetrics, stretch: Stretch) -> str:
    run, ticks = part.trajectory, stretch.ticks
    assert part.leader_count is not None
    row = max(ticks.start - run.start_tick - (0 if stretch.is_overlap else 1), 0)
    boards = leading(run.state[row], run.enabled[row]).nonzero()[0].tolist()
    names, start = (
        boards_text(run.scenario, boards, NAMED_MAX),
        f"{ticks.start * run.tick_s:.10g} s",
    )
    length = f"for {_ms(part, ticks):,.10g} ms at {start}"
    when = length if ticks.stop < run.end_tick else f"from {start} to the end"
    has_led = not stretch.is_overlap and ticks.start > part.leader_count.counted.start
    clauses = (
        "" if ticks == _totals(part, stretch.is_overlap).longest else "the first time",
        f"{names} led together {when}" if stretch.is_overlap else f"no board led {when}",
        f"after {names} had led" if has_led else "",
        _reason(part, stretch),
    )
    return ", ".join(filter(None, clauses))


def _reason(part: RunMetrics, stretch: Stretch) -> str:
    assert part.leader_causes is not None
    cause = part.leader_causes.of(stretch)
    if cause.relation is Relation.HAND_OVER:
        return cause_text(cause, stretch)
    match part.leader_causes.candidates(stretch):
        case []:
            return "without a recent fault"
        case [fault] if fault == cause.fault and _is_evident(part, fault, stretch):
            return cause_text(cause, stretch)
        case faults:
            return f"during or just after {fault_list(part.trajectory, faults, CAUSES_MAX)}"


def _is_evident(part: RunMetrics, fault: Fault, stretch: Stretch) -> bool:
    assert part.leader_count is not None
    if fault.first_tick > stretch.ticks.start:
        return False
    is_sudden = (
        fault.kind is not FaultKind.LINK and fault.first_tick > part.leader_count.counted.start
    )
    return is_sudden or not part.trajectory.scenario.has_custom_election
