"""The overlaps and gaps whose end was never seen. They confirm no upper limit, however large.

An overlap is a time with several leaders, and a gap is a time with none. A run that ends 2 s into a
gap meets `leaderless_ms <= 5000` by its value, but the gap might have lasted for ever. A leader
might also have followed, so the requirement is inconclusive. A violation stays a violation.

A healthy run can end within a hand-over, a fail-over or a timed fault. An unended stretch therefore
counts only in these cases:

1. At the end of a follow-up, it must belong to a final stretch of `leaderless`, which has lasted
   at least `LEADERLESS_S`.
2. Without a follow-up, it must include `STALLED_S` in a row during which no timed fault of the
   network is active. Timed faults are no excuse if the stretch began within `STALLED_S` after a
   permanent cut or outage, because that is then the likely cause.
3. At a fall, after which nothing is simulated, it must have lasted `STALLED_S`, or a cut or an
   outage must still be in force.

Example for rule 2: a run of 10 s has no leader from 8.5 s on. That gap counts. It does not count if
a link was cut from 8.5 s to 9.8 s, because only 0.2 s of it are then without a fault.
"""

from collections.abc import Iterable, Iterator, Sequence

from decmesh.metrics.injected.faults import Fault, FaultKind
from decmesh.metrics.measures.names import with_side
from decmesh.metrics.measures.values import LONGEST_GAP, LONGEST_OVERLAP, unended_ticks
from decmesh.metrics.network.leaderless import Leaderless
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.follow_up_policy import can_continue
from decmesh.verdict.rules.open_faults import OpenFault
from plant_server.session.record import FELL

STALLED_S = 1.0
_MEASURES = {"none": LONGEST_GAP, "several": LONGEST_OVERLAP}
_SEPARATIONS = FaultKind.CUT, FaultKind.OUTAGE
_NETWORK_FAULTS = *_SEPARATIONS, FaultKind.LINK


def open_measures(
    run: RunMetrics, follow_up: FollowUp | None, faults: Iterable[OpenFault]
) -> list[str]:
    """Return the measures whose last stretch has no end in a run or its follow-up."""
    if follow_up is not None and not follow_up.obstacle:
        return list(follow_up.open_measures or ())
    if _has_fallen(run):
        return final_measures(run)
    return _names(_unended(run, _stalled_ticks(run), [*faults])) if can_continue(run) else []


def final_measures(run: RunMetrics) -> list[str]:
    """Apply rules 1 and 3 to a run that nothing continues."""
    found = list(_of_stretches(run.leaderless))
    if _has_fallen(run):
        last = (
            each for each in run.fault_log.intervals if each.end_tick >= run.trajectory.end_tick
        )
        is_separated = any(fault.kind in _SEPARATIONS for fault in last)
        found += _unended(run, 1 if is_separated else _stalled_ticks(run))
    else:  # A stretch that began with several leaders can end with none for good, or conversely.
        sides = {stretch.side for stretch in run.leaderless}
        found += (each for each in _unended(run, _stalled_ticks(run)) if each[0] in sides)
    return _names(found)


def _has_fallen(run: RunMetrics) -> bool:
    return run.trajectory.ending == FELL or run.collapse is not None


def _stalled_ticks(run: RunMetrics) -> int:
    return round(STALLED_S / run.trajectory.tick_s)


def _of_stretches(stretches: Iterable[Leaderless]) -> Iterator[tuple[str | None, str]]:
    return ((each.side, _MEASURES[each.leaders]) for each in stretches if each.leaders in _MEASURES)


def _unended(
    run: RunMetrics, ticks_min: int, faults: Sequence[OpenFault] = ()
) -> Iterator[tuple[str | None, str]]:
    """Yield the leg and the measure of each overlap or gap with which a run ends.

    It must include `ticks_min` consecutive ticks that none of the `faults` excuses.
    """
    end_tick = run.trajectory.end_tick
    for side in run.legs or (None,):
        for name, ticks in unended_ticks(run.legs[side] if side else run).items():
            excuses = _excuses(faults, end_tick - ticks, _stalled_ticks(run))
            if _longest_without(excuses, end_tick - ticks, end_tick) >= ticks_min:
                yield side, name


def _excuses(faults: Sequence[OpenFault], first_tick: int, near_ticks: int) -> list[Fault]:
    """Return the timed faults that may explain a stretch from `first_tick` on (rule 2)."""
    lasting = (each.fault for each in faults if each.is_lasting and each.fault.kind in _SEPARATIONS)
    if any(0 <= first_tick - fault.first_tick < near_ticks for fault in lasting):
        return []
    timed = (each.fault for each in faults if not each.is_lasting)
    return [fault for fault in timed if fault.kind in _NETWORK_FAULTS]


def _longest_without(faults: Sequence[Fault], first_tick: int, end_tick: int) -> int:
    """Return the most consecutive ticks of a span in which none of the faults is active."""
    longest, free_from = 0, first_tick
    for fault in sorted(faults, key=lambda each: each.first_tick):
        longest = max(longest, min(fault.first_tick, end_tick) - free_from)
        free_from = max(free_from, fault.end_tick)
    return max(longest, end_tick - free_from)


def _names(found: Iterable[tuple[str | None, str]]) -> list[str]:
    """Name each measure for its leg, and for the whole robot."""
    return sorted({with_side(each, name) for side, name in found for each in (None, side)})
