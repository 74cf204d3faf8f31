"""The first pass of a search: the most severe faults of every target, where the robot moves most.

It chooses only among the runs that the search needs anyway, so it costs no runs and finds no
failure that the result would lack. Every target gets its first run before any gets its second.
"""

from collections.abc import Iterable

from decmesh.tolerance.plans.faults import Fault, Plan, Target
from decmesh.tolerance.plans.start_times import StartTimes

SEEDS = 3
"""The runs of a random fault of every link."""


def first_plans(severe: Iterable[Plan], times: StartTimes) -> list[list[Plan]]:
    """Choose among plans of the highest severity. Return a list per target, the likeliest first."""
    by_target: dict[Target | None, list[Plan]] = {}
    for plan in severe:
        by_target.setdefault(plan.faults[0].target if plan.faults else None, []).append(plan)
    return [
        _likeliest([plan.faults[0] for plan in plans], times) if target else plans[:SEEDS]
        for target, plans in by_target.items()
    ]


def _likeliest(faults: list[Fault], times: StartTimes) -> list[Plan]:
    """Choose the fastest motion, its onset, the other fault types, and one other moment.

    The onset is the start of the run or an event. The robot is still slow there, but off balance.
    """

    def rank(fault: Fault) -> tuple[float, int]:
        end_tick = times.ticks if fault.lasting else fault.end_tick
        return -times.motion(fault.start_tick, end_tick), fault.start_tick

    ranked, target = sorted(faults, key=rank), faults[0].target
    main_type = (target.sensor_faults or target.periods)[:1]
    main = [fault for fault in ranked if fault.value in main_type] or ranked
    best = main[0]
    onset_tick = max((tick for tick in times.event_ticks if tick < best.end_tick), default=0)
    at_onset = min(ranked, key=lambda fault: abs(fault.start_tick - onset_tick))
    types: dict[object, Fault] = {best.value: best}
    if not target.traits.repeats:  # A claim has too many periods to try each.
        for fault in ranked:
            types.setdefault(fault.value, fault)
    apart = [fault for fault in main if abs(fault.start_tick - best.start_tick) > best.ticks / 2]
    chosen = dict.fromkeys([best, at_onset, *types.values(), *apart[:1]])
    return [Plan((fault,)) for fault in chosen]
