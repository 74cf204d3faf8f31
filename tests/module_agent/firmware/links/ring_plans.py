"""Seeded fault plans for the goals of spare links, and their outcomes."""

from copy import deepcopy
from itertools import pairwise
from random import Random
from typing import Any, NamedTuple

import numpy as np

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import resolved
from decmesh.scenario.reading import read_scenario
from decmesh.verdict.analysis import RunAnalysis
from tests.module_agent.firmware.failsafe.runs import BRAKES, event

LEG = ("ankle", "knee", "hip")
ROBOTS = {"paper": LEG, "hardware": LEG, "five": (*LEG, "left_shoulder", "left_elbow")}
"""The joints of each chain. `five` is `two-arms` without its right arm."""
MODES = ("basic", "fail-operational")
DEVIATION_DEG_MAX = 0.01


class Plan(NamedTuple):
    robot: str
    events: list[dict[str, Any]]
    settings: list[str]


def run(plan, *, ring=True):
    """Run a plan on the ring, or on the chain with the same rounds and the links that it has."""
    joints = ROBOTS[plan.robot]
    written = read_scenario("two-arms" if plan.robot == "five" else plan.robot)
    del written.tree["board"][len(joints) :]
    spare = f"{joints[0]}-{joints[-1]}"
    written.tree["network"] = {"spare_links": [spare] * ring}
    events = [each for each in plan.events if ring or each.get("link") != spare]
    written.tree["event"] = deepcopy(events)
    settings = [f"election.rounds={len(joints) - 1}", *plan.settings]
    return RunAnalysis(simulated(resolved(written, settings)))


def random_plan(goal, robot, seed, duration_ms):
    random = Random(f"{goal} {robot} {seed}")
    settings = [f"run.seed={seed}", f"run.duration_s={duration_ms / 1000}"]
    settings += [f"failsafe.mode={MODES[seed % 2]}", *[BRAKES] * (goal == "unplug")]
    return Plan(robot, GOALS[goal](random, ROBOTS[robot], duration_ms), settings)


def _span_s(random, duration_ms):
    """Draw a start, and a duration from one tick to the rest of the run (0)."""
    ticks = random.choice((random.randint(1, 10), random.randint(10, duration_ms // 2), 0))
    return random.randrange(duration_ms // 2) / 1000, ticks / 1000


def _cables(joints):
    return [*pairwise(joints), (joints[0], joints[-1])]


def _one_cut(random, joints, duration_ms):
    link = "-".join(random.sample(random.choice(_cables(joints)), 2))
    return [event("cut", *_span_s(random, duration_ms), link=link, one_way=random.random() < 0.5)]


def _unplug(random, joints, duration_ms):
    return [
        event(
            "unplug", random.randrange(duration_ms // 2) / 1000, joint=random.choice(joints[1:-1])
        )
    ]


def _two_cuts(random, joints, duration_ms):
    links = map("-".join, random.sample(_cables(joints), 2))
    return [event("cut", *_span_s(random, duration_ms), link=link) for link in links]


def _loss(random, _joints, _duration_ms):
    return [event("faults", 0.0, link="all", loss=random.randint(5, 50) / 100)]


GOALS = {"cut": _one_cut, "unplug": _unplug, "two-cuts": _two_cuts, "loss": _loss}


def deviation_deg(faulty, healthy):
    """Return the largest difference of a joint angle; infinite if one run ends earlier."""
    angles_rad, expected_rad = faulty.trajectory.angles_rad, healthy.trajectory.angles_rad
    if angles_rad.shape != expected_rad.shape:
        return np.inf
    return float(np.degrees(np.abs(angles_rad - expected_rad).max()))


def cut_outcome(plan):
    """Return the deviation from the run without faults, and whether the elections are the same."""
    faulty, healthy = run(plan), run(plan._replace(events=[]))
    same_winners = np.array_equal(faulty.epochs.enabled, healthy.epochs.enabled)
    same_agreement = np.array_equal(faulty.epochs.agreed(), healthy.epochs.agreed())
    return deviation_deg(faulty, healthy), same_winners and same_agreement


def unplug_outcome(plan):
    """Return the count of elections after the unplug, and the ticks of those without one winner."""
    epochs = run(plan).epochs
    later = epochs.first_tick > round(plan.events[0]["at_s"] * 1000)
    return int(later.sum()), epochs.first_tick[later & (epochs.enabled_boards != 1)].tolist()


def failures(plan):
    """Return the falls, failed elections and elections: a row for the chain, one for the ring."""
    rows = []
    for analysis in (run(plan, ring=False), run(plan)):
        failed = analysis.epochs.failed(analysis.trajectory.scenario.election)
        rows.append((analysis.fell, failed.sum(), len(failed)))
    return np.array(rows)
