"""Measure the tables of "Two legs" and "Bent knees" in results/tolerance.md.

    python -m tests.bench.two_leg_goals plans biped g1.toml h1.toml t1.toml --count 20

`plans` draws `count` seeded faults per goal, with ideal and with typical parts.
`quiet` runs 30 s without a fault, and compares the push limits with those of the planar robot.
`sideways` finds the strongest push to the right that leaves the feet in place.
`verdicts` applies permanent faults to the planar robot and to the left leg.
`bias` runs a minute with opposite IMU biases, and prints the torque differences between the legs.
`knees` pushes sideways at four knee bends, squats, and applies `count` of seven faults at 40°.

A file must be as `decmesh import --legs 2` wrote it.
"""

import argparse
from collections import Counter
from itertools import cycle, islice, product
from multiprocessing import Pool

from decmesh.recording.trajectory import simulated
from tests.module_agent.firmware.failsafe import bent_knee_plans
from tests.module_agent.firmware.failsafe.runs import event
from tests.module_agent.firmware.failsafe.two_leg_plans import (
    GOALS,
    OPPOSITE_BIASES,
    STANDS,
    Plan,
    outcome,
    random_plan,
    scenario_of,
)

PARTS = {"ideal": False, "typical": True}
ONE_LEG = "body.legs=1"
FAULT_S = 0.1
PUSH_N_MIN, PUSH_N_MAX, PUSH_STEPS = 25.0, 400.0, 6
"""Bisection of the logarithm finds a limit to 4.4 %."""
PUSH_TOLERANCE = 0.15
FORWARD_DEG, BACKWARD_DEG, RIGHT_DEG = 0.0, 180.0, -90.0
BENDS_DEG = (0, 20, 40, 60)


def measure_plans(pool, options):
    for source, goal in product(options.sources, options.goals):
        seeds = range(options.seed, options.seed + options.count)
        plans = [
            random_plan(goal, source, seed, typical=typical)
            for seed, typical in product(seeds, PARTS.values())
        ]
        plans = [plan._replace(settings=(*plan.settings, *options.set)) for plan in plans]
        outcomes = pool.map(outcome, plans, chunksize=2)
        for plan, result in zip(plans, outcomes, strict=True):
            if result.verdict != STANDS:
                print(f"  {result}: {plan}", flush=True)
        stood = [result for result in outcomes if result.verdict == STANDS]
        print(
            f"{source}, {goal}: {dict(Counter(result.verdict for result in outcomes))}; standing"
            f" feet tilt by {max((result.tilt_deg for result in stood), default=0)}°"
            f" and shift by {max((result.shift_mm for result in stood), default=0)} mm",
            flush=True,
        )


def survives_push(plan, force_n, direction_deg):
    """Return whether the upright robot takes a push of 0.1 s with its feet in place."""
    push = event("push", 0.2, 0.1, segment="trunk", force_n=force_n, direction_deg=direction_deg)
    pushed = plan._replace(events=(push,), duration_s=3.0, bow_deg=(0.0, 0.0, 0.0))
    return outcome(pushed).verdict == STANDS


def push_limits_n(plan, direction_deg):
    """Return a force that the robot survives, and a slightly larger one that it does not."""
    low_n, high_n = PUSH_N_MIN, PUSH_N_MAX
    for _ in range(PUSH_STEPS):
        force_n = (low_n * high_n) ** 0.5
        survived = survives_push(plan, force_n, direction_deg)
        low_n, high_n = (force_n, high_n) if survived else (low_n, force_n)
    return low_n, high_n


def compare_pushes(plan, direction_deg):
    """Return the planar limit, and whether that of two legs is within the tolerance of it."""
    low_n, high_n = push_limits_n(plan._replace(settings=(*plan.settings, ONE_LEG)), direction_deg)
    takes_less = survives_push(plan, (1.0 - PUSH_TOLERANCE) * high_n, direction_deg)
    takes_more = survives_push(plan, (1.0 + PUSH_TOLERANCE) * low_n, direction_deg)
    return round(low_n), "lower" if not takes_less else "higher" if takes_more else "within 15 %"


def measure_quiet(pool, options):
    for source, parts in product(options.sources, PARTS):
        plan = Plan(source, PARTS[parts], duration_s=30.0, settings=(*options.set,))
        pushes = pool.starmap(compare_pushes, [(plan, FORWARD_DEG), (plan, BACKWARD_DEG)])
        print(f"{source}, {parts}: {outcome(plan)}; forward and backward: {pushes}", flush=True)


def measure_sideways(pool, options):
    plans = [Plan(source, settings=(*options.set,)) for source in options.sources]
    limits_n = pool.starmap(push_limits_n, [(plan, RIGHT_DEG) for plan in plans])
    for source, (low_n, high_n) in zip(options.sources, limits_n, strict=True):
        print(f"{source}: passes {low_n:.0f} N, fails at {high_n:.0f} N", flush=True)


def lasting_faults():
    """Yield the name, the event and the settings of each permanent fault of the left leg."""
    for link in ("left_ankle-left_knee", "left_knee-left_hip"):
        yield f"cut {link}", event("cut", FAULT_S, link=link), ()
    for how, joint in product(("braked", "limp"), ("left_ankle", "left_knee", "left_hip")):
        yield f"{how} {joint}", event("unplug", FAULT_S, joint=joint), (f"unattended.how={how}",)


def measure_verdicts(pool, options):
    no_link = event("cut", 0.0, link="left_ankle-right_ankle")
    for source, (name, fault, needed) in product(options.sources, lasting_faults()):
        settings = (*needed, *options.set)
        plans = {
            "planar": Plan(source, events=(fault,), settings=(*settings, ONE_LEG)),
            "two legs": Plan(source, events=(fault,), settings=settings),
            "without the ankle link": Plan(source, events=(no_link, fault), settings=settings),
        }
        verdicts = (result.verdict for result in pool.map(outcome, plans.values()))
        print(f"{source}, {name}: {dict(zip(plans, verdicts, strict=True))}", flush=True)


def measure_bias(_pool, options):
    for source in options.sources:
        plan = Plan(source, duration_s=60.0, settings=(*OPPOSITE_BIASES, *options.set))
        torques_nm = simulated(scenario_of(plan)).torques_nm
        means_nm = (torques_nm[:, :3] - torques_nm[:, 3:6]).reshape(6, -1, 3).mean(axis=1)
        for joint, values_nm in zip(("ankle", "knee", "hip"), means_nm.T, strict=True):
            print(f"{source}, {joint}, N m in each 10 s: {values_nm.round(2)}", flush=True)


def knee_cells(options):
    """Yield the name, the judging function and the plan of each run. The faults take turns."""
    faults = cycle(bent_knee_plans.FAULTS)
    for source, (parts, typical) in product(options.sources, PARTS.items()):
        name = f"{source}, {parts}"
        for bend_deg in (bent_knee_plans.reachable_deg(source, deg) for deg in BENDS_DEG):
            plan = bent_knee_plans.pushed(source, bend_deg, typical=typical)
            yield f"{name}, push at {bend_deg}°", bent_knee_plans.push_outcome, plan
        yield f"{name}, squat", outcome, bent_knee_plans.squat(source, typical=typical)
        for target in islice(faults, min(options.count, len(bent_knee_plans.FAULTS))):
            plan = bent_knee_plans.faulted(source, target, options.seed, typical=typical)
            yield f"{name}, fault of {target}", outcome, plan


def measure_knees(pool, options):
    pending = [
        (name, pool.apply_async(judge, [plan._replace(settings=(*plan.settings, *options.set))]))
        for name, judge, plan in knee_cells(options)
    ]
    for name, result in pending:
        print(f"{name}: {result.get()}", flush=True)


def main():
    tables = {
        "plans": measure_plans,
        "quiet": measure_quiet,
        "sideways": measure_sideways,
        "verdicts": measure_verdicts,
        "bias": measure_bias,
        "knees": measure_knees,
    }
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("table", choices=tables)
    parser.add_argument("sources", nargs="+", help="scenarios with two legs and ticks of 1 ms")
    parser.add_argument("--goals", nargs="+", choices=GOALS, default=GOALS)
    parser.add_argument("--count", type=int, default=20)
    parser.add_argument("--seed", type=int, default=100_000, help="the first seed")
    parser.add_argument("--set", action="append", default=[], metavar="KEY=VALUE")
    parser.add_argument("--jobs", type=int, help="worker processes; default: one per core")
    options = parser.parse_args()
    with Pool(options.jobs) as pool:
        tables[options.table](pool, options)


if __name__ == "__main__":
    main()
