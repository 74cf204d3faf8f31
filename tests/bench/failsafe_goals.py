"""Measure the tables of the fail-operational mode's manual.

    python -m tests.bench.failsafe_goals plans paper hardware body.toml --count 300
    python -m tests.bench.failsafe_goals grid paper --step-ms 20

`plans` draws seeded plans on the given scenarios until each goal has `count` that are not excused.
`grid` starts each outage of 1 s at every step of the first second.
`limp` does that with longer and longer outages of each board, without a brake.
"""

import argparse
from collections import Counter
from functools import partial
from itertools import count
from multiprocessing import Pool

from decmesh.tolerance.plans.faults import Fault
from tests.module_agent.firmware.failsafe.plans import (
    EXCUSED,
    GOALS,
    MET,
    MISSED,
    outage,
    random_plan,
    targets,
    verdict,
    warnings_of,
)

LIMP_MS = (10, 20, 50, 100, 150, 200, 300, 500, 1000)


def measure_plans(pool, options):
    for goal in options.goals:
        seeds, tally = count(options.seed), Counter()
        while lacking := options.count - tally[MET] - tally[MISSED]:
            plans = [random_plan(goal, options.sources, next(seeds)) for _ in range(lacking)]
            tally += tally_of(pool, plans, options.set)
        print(f"{goal}: {dict(tally)}", flush=True)


def tally_of(pool, plans, settings):
    plans = [plan._replace(settings=[*plan.settings, *settings]) for plan in plans]
    verdicts = pool.map(verdict, plans, chunksize=4)
    for plan, result in zip(plans, verdicts, strict=True):
        if result == MISSED or (result == EXCUSED and plan.goal != "mild"):
            print(f"  {result}: {plan._replace(events=plan.events[:6])}", flush=True)
    return Counter(verdicts)


def measure_grid(pool, options):
    starts = range(0, 1000, options.step_ms)
    for source in options.sources:
        for goal in (goal for goal in options.goals if goal != "mild"):
            # A sensor's fault types take turns, so that each link, sensor and board has all starts.
            kinds = {}
            for target, kind in targets(goal, source):
                kinds.setdefault(target, []).append(kind)
            plans = [
                outage(goal, source, Fault(target, start, 1000, types[turn % len(types)]))
                for target, types in kinds.items()
                for turn, start in enumerate(starts)
            ]
            print(f"{source}, {goal}: {dict(tally_of(pool, plans, options.set))}", flush=True)


def measure_limp(pool, options):
    starts = range(0, 1000, options.step_ms)
    for source in options.sources:
        boards = [target for target, _ in targets("unplug", source)]
        longest = pool.map(partial(longest_limp_ms, source, starts, options.set), boards)
        names = (target.name for target in boards)
        print(f"{source}, limp: {dict(zip(names, longest, strict=True))}", flush=True)


def longest_limp_ms(source, starts, settings, target):
    """Return the longest outage up to which all listed durations are survived from all starts."""
    survived = 0
    for ticks in LIMP_MS:
        plans = (outage("unplug", source, Fault(target, start, ticks)) for start in starts)
        if any("fall" in warnings_of(plan, "unattended.how=limp", *settings) for plan in plans):
            break
        survived = ticks
    return survived


def main():
    tables = {"plans": measure_plans, "grid": measure_grid, "limp": measure_limp}
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("table", choices=tables)
    parser.add_argument("sources", nargs="+", help="scenarios with ticks of 1 ms")
    parser.add_argument("--goals", nargs="+", choices=GOALS, default=GOALS)
    parser.add_argument("--count", type=int, default=300)
    parser.add_argument("--seed", type=int, default=100_000, help="the first seed")
    parser.add_argument("--step-ms", type=int, default=20)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE")
    parser.add_argument("--jobs", type=int, help="worker processes; default: one per core")
    options = parser.parse_args()
    with Pool(options.jobs) as pool:
        tables[options.table](pool, options)


if __name__ == "__main__":
    main()
