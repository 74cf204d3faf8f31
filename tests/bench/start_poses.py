"""`python -m tests.bench.start_poses`: the energy that elections save or cost, over start poses.

It runs `paper` in-process from seeded random poses, without and with elections, and compares the
positive energies of each pair. Body sway, knee angle and trunk angle are uniform over the ranges
that `decmesh study readings` searches, with a straight or a bent knee. `decmesh study` can sample
only the segment angles, which would put the centre of mass far from the ankle in most poses.
"""

import argparse
from random import Random
from statistics import median

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.studies.interpretations.catalogue import (
    BENT_KNEE,
    SCENARIO,
    STRAIGHT_KNEE,
    SWAY,
    TRUNK,
    shank_deg,
)
from decmesh.verdict.analysis import RunAnalysis
from plant_server.session.record import COMPLETE

SEED = 1
POSES = 100
Pose = tuple[float, float, float]
"""The orientations of shank, thigh and trunk in space, in degrees."""


def poses(count: int) -> list[Pose]:
    """Return the first `count` poses of the seeded sample, rounded to 0.1°."""
    random = Random(SEED)
    sample = []
    for _ in range(count):
        sway, trunk = SWAY.at(random.random()), TRUNK.at(random.random())
        knee = random.uniform(BENT_KNEE.low, STRAIGHT_KNEE.high)
        shank = shank_deg(sway, knee, trunk)
        sample.append((round(shank, 1), round(shank + knee, 1), trunk))
    return sample


def energy_j(pose: Pose, *, elects: bool) -> float:
    """Return the positive energy of a run. Exit if it ends early, which would lower its energy."""
    settings = [f"board.{board}.initial_deg={angle}" for board, angle in enumerate(pose)]
    settings.append(f"election.enabled={str(elects).lower()}")
    summary = RunAnalysis(simulated(load(SCENARIO, settings))).summary
    if summary["ending"] != COMPLETE:
        raise SystemExit(f"the run with {' '.join(settings)} ended early: {summary['ending']}")
    return float(summary["energy_j"]["positive"])


def main() -> None:
    """Print a line for each pose, then the median and the range of the change in energy."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--poses", type=int, default=POSES, help=f"default: {POSES}")
    changes = []
    for pose in poses(parser.parse_args().poses):
        original, distributed = energy_j(pose, elects=False), energy_j(pose, elects=True)
        changes.append(distributed / original - 1.0)
        print(f"{pose}: {original:.1f} J, {distributed:.1f} J, {changes[-1]:+.1%}", flush=True)
    print(f"median {median(changes):+.1%}, from {min(changes):+.1%} to {max(changes):+.1%}")
    print(f"elections save energy in {sum(change < 0.0 for change in changes)} of {len(changes)}")


if __name__ == "__main__":
    main()
