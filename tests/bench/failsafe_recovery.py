"""Measure how a fail-operational robot recovers from a fault that heals.

    python -m tests.bench.failsafe_recovery sway body.toml hardware
    python -m tests.bench.failsafe_recovery holders biped --count 20

`sway` divides the sway from 10 s after a healed fault by the sway without that fault.
`holders` counts the failures after garbage from the gyroscope of an ankle's roll joint.
"""

import argparse
from random import Random

import numpy as np

from decmesh.scenario.load import load
from tests.module_agent.firmware.failsafe.runs import BRAKES, event, run, sensor, warnings

FAULT_S, SETTLED_S, DURATION_S = 5.0, 15.5, 40.0


def healed_faults(source):
    scenario = load(source)
    ankle, knee, *_, top = scenario.joints
    push_n = -0.9 * sum(board.link.mass_kg for board in scenario.boards)
    return {
        "cut": event("cut", FAULT_S, 0.1, link=f"{ankle}-{knee}"),
        "unplug": event("unplug", FAULT_S, 0.3, joint=knee),
        "sensor": sensor(f"{top}.imu", "off", FAULT_S, 0.5),
        "motor": event("motor", FAULT_S, 0.2, joint=knee, fault="off"),
        "push": event("push", FAULT_S, 0.1, segment=scenario.link_names[-1], force_n=push_n),
    }


def sway_deg(source, events, seeds):
    """Return the mean over seeds of the largest standard deviation of an angle; NaN: a fall."""
    sways = []
    for seed in range(11, 11 + seeds):
        settings = BRAKES, f"run.seed={seed}"
        trajectory = run(events, DURATION_S, *settings, source=source).trajectory
        angles_rad = trajectory.angles_rad[round(SETTLED_S / trajectory.tick_s) :]
        sways.append(angles_rad.std(axis=0).max() if len(angles_rad) else np.nan)
    return np.degrees(np.mean(sways))


def measure_sway(source, count):
    quiet_deg = sway_deg(source, [], count)
    ratios = ", ".join(
        f"{name} {sway_deg(source, [fault], count) / quiet_deg:.2f}"
        for name, fault in healed_faults(source).items()
    )
    print(f"{source}: {quiet_deg:.3f}°; {ratios}", flush=True)


def measure_holders(source, count):
    kinds = []
    for random in map(Random, range(count)):
        name = f"{random.choice(('left', 'right'))}_ankle_roll.gyroscope"
        times_s = random.randrange(1000) / 1000, random.randint(16, 100) / 1000
        kinds.append(warnings(run([sensor(name, "garbage", *times_s)], 3, source=source)))
    failures, falls = sum(map(bool, kinds)), sum("fall" in each for each in kinds)
    print(f"{source}: {failures} of {count} fail, {falls} fall", flush=True)


def main():
    tables = {"sway": measure_sway, "holders": measure_holders}
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("table", choices=tables)
    parser.add_argument("sources", nargs="+")
    parser.add_argument("--count", type=int, default=3, help="runs for each figure")
    options = parser.parse_args()
    for source in options.sources:
        tables[options.table](source, options.count)


if __name__ == "__main__":
    main()
