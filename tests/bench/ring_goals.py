"""Measure the goals of spare links on three chains, each closed to a ring.

    python -m tests.bench.ring_goals --count 300

`cut` compares one cut with the run without it. `unplug` counts the winners without a middle board.
`two-cuts` and `loss` compare the ring with the chain. Half of the plans use each failsafe mode.
"""

import argparse

from tests.module_agent.firmware.links.ring_plans import (
    DEVIATION_DEG_MAX,
    GOALS,
    ROBOTS,
    cut_outcome,
    failures,
    random_plan,
    unplug_outcome,
)


def measure_cuts(plans):
    outcomes, missed = list(map(cut_outcome, plans)), 0
    for plan, (deviation_deg, same) in zip(plans, outcomes, strict=True):
        if deviation_deg > DEVIATION_DEG_MAX or not same:
            missed += 1
            print(f"  missed: {deviation_deg:.3g}°, same elections: {same}, {plan}")
    return f"{missed} missed; largest deviation {max(outcomes)[0]:.3g}°"


def measure_unplugs(plans):
    outcomes = list(map(unplug_outcome, plans))
    ticks = [tick for _, missed in outcomes for tick in missed]
    where = f", in ticks {sorted(set(ticks))}" if ticks else ""
    elections = sum(count for count, _ in outcomes)
    return f"{len(ticks)} of {elections} elections without exactly one winner{where}"


def compare_with_chain(plans):
    totals = zip(("chain", "ring"), sum(map(failures, plans)), strict=True)
    return "; ".join(
        f"{name}: {falls} falls, {failed} of {elections} elections failed"
        for name, (falls, failed, elections) in totals
    )


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--goals", nargs="+", choices=GOALS, default=GOALS)
    parser.add_argument("--robots", nargs="+", choices=ROBOTS, default=ROBOTS)
    parser.add_argument("--count", type=int, default=300, help="plans per goal and robot")
    parser.add_argument("--seed", type=int, default=100_000, help="the first seed")
    parser.add_argument("--duration-ms", type=int, default=4000)
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE")
    options = parser.parse_args()
    seeds = range(options.seed, options.seed + options.count)
    for goal in options.goals:
        measure = {"cut": measure_cuts, "unplug": measure_unplugs}.get(goal, compare_with_chain)
        for robot in options.robots:
            plans = [random_plan(goal, robot, seed, options.duration_ms) for seed in seeds]
            plans = [plan._replace(settings=plan.settings + options.set) for plan in plans]
            print(f"{goal}, {robot}, {len(plans)} plans: {measure(plans)}", flush=True)


if __name__ == "__main__":
    main()
