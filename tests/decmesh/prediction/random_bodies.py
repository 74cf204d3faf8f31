"""Compare the verdict on stability with elections against long runs of random bodies.

    python -m tests.decmesh.prediction.random_bodies --bodies 100

Every body is stable without elections, so the elections alone decide. The runs use the nonlinear
plant and the firmware. The exit code is 1 if a body that was judged stable does not converge.
"""

import argparse
import random
from collections import Counter
from math import degrees

from decmesh.api.scenario import EditableScenario
from decmesh.prediction.loop.closed_loop import ClosedLoop
from decmesh.prediction.loop.switched import switched_stability
from decmesh.recording.trajectory import simulated
from protocol.robot.gains import with_upright_gains

START_DEG = 0.1
WINDOW_S = 5.0
CONVERGED_DEG = START_DEG / 1000
GROWN_DEG = START_DEG * 100
CONTROLS = ("body-sway", "joint-angle", "link-orientation")


def random_body(seed, duration_s=300.0):
    """Draw chains of two to five joints until one is stable without elections."""
    draw = random.Random(seed)
    while True:
        scenario = EditableScenario(_tables(draw, duration_s)).resolved()
        loop = ClosedLoop(with_upright_gains(scenario))
        if loop.worst(loop.tuning).stable:
            return scenario


def _tables(draw, duration_s):
    joints, tick_ms = draw.randint(2, 5), draw.choice((2.0, 4.0))
    gravity_weight, ki_per_s = draw.uniform(0.2, 1.1), draw.choice((0.0, 0.2, 0.5))
    lengths_m = [draw.uniform(0.25, 0.55) for _ in range(joints)]
    boards = [
        {
            "joint": f"j{i}",
            "controls": draw.choice(CONTROLS) if i else CONTROLS[0],
            "initial_deg": draw.choice((-1, 1)) * draw.uniform(0.3, 1.0) * START_DEG,
            "lumped_delay_ms": tick_ms * (joints - 1 - i + draw.randint(0, 3)),
            "imu": i == joints - 1,
            "servo": {
                "kd_s": draw.uniform(0.03, 0.35),
                "g_servo": draw.uniform(0.8, 2.0),
                "gravity_weight": gravity_weight,
                "ki_per_s": ki_per_s,
            },
            "link": {
                "name": f"s{i}",
                "mass_kg": draw.uniform(3.0, 30.0),
                "length_m": length_m,
                "com_m": length_m * draw.uniform(0.4, 0.6),
            },
        }
        for i, length_m in enumerate(lengths_m)
    ]
    for i, board in enumerate(boards):  # Explicit gains let the runs use the C firmware.
        above = [other["link"] for other in boards[i:]]
        heights_m = [sum(lengths_m[i : i + j]) + link["com_m"] for j, link in enumerate(above)]
        load = 9.81 * sum(link["mass_kg"] * h for link, h in zip(above, heights_m, strict=True))
        servo = board["servo"]
        servo |= {"kp_nm_rad": load, "load_stiffness_nm_rad": load}
        servo["kd_nm_s_rad"] = servo.pop("kd_s") * load
    return {
        "run": {"tick_ms": tick_ms, "duration_s": duration_s, "substeps": "auto"},
        "election": {
            "rounds": joints - 1,
            "period_s": draw.choice((0.02, 0.04, 0.1, 0.2, 0.5)),
            "disabled_holds": draw.choice(("controlled-variable",) * 3 + ("link-orientation",)),
        },
        "link": [{"loss": 0.1}] if draw.random() < 0.15 else [],
        "board": boards,
    }


def long_run(scenario):
    """Return "converges", "grows" or "remains", and the largest angle of the last window in °."""
    window_ticks, peak_deg, last_deg = round(WINDOW_S / scenario.run.tick_s), 0.0, 0.0
    for tick, angles_rad in enumerate(simulated(scenario).angles_rad[:-1].tolist()):
        peak_deg = max(peak_deg, degrees(max(map(abs, angles_rad))))
        if peak_deg > GROWN_DEG:
            return "grows", peak_deg
        if tick > 0 and tick % window_ticks == 0:
            if peak_deg < CONVERGED_DEG:
                return "converges", peak_deg
            last_deg, peak_deg = peak_deg, 0.0
    return "remains", last_deg


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--bodies", type=int, default=100)
    parser.add_argument("--first-seed", type=int, default=0)
    options = parser.parse_args()
    counts = Counter()
    for seed in range(options.first_seed, options.first_seed + options.bodies):
        scenario = random_body(seed)
        verdict, (outcome, peak_deg) = switched_stability(scenario), long_run(scenario)
        name = {True: "stable", False: "not stable", None: "undecided"}[verdict.stable]
        counts[name, outcome] += 1
        rate = "" if verdict.growth_per_s is None else f"{verdict.growth_per_s:+.3f}/s"
        print(f"{seed:4} {name:10} {rate:9}  run {outcome} ({peak_deg:.2g}°)", flush=True)
    for (name, outcome), count in sorted(counts.items()):
        print(f"{name}, run {outcome}: {count}")
    return int(counts["stable", "grows"] + counts["stable", "remains"] > 0)


if __name__ == "__main__":
    raise SystemExit(main())
