"""Seeded fault plans for the goals of a robot with two legs, and their outcomes."""

from copy import deepcopy
from functools import cache
from math import radians
from random import Random
from typing import Any, NamedTuple

import numpy as np

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.prediction.loop.parts import add_typical_parts
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import resolved
from decmesh.scenario.reading import read_scenario
from decmesh.tolerance.plans.fault_tables import event_tables
from decmesh.tolerance.plans.faults import Fault, outage_targets
from plant_server.body.stance import FOOT_COLUMNS, SoleContact
from tests.module_agent.firmware.failsafe.runs import BRAKES, MODE

GOALS = ("cut", "unplug", "sensor")
BOW_DEG = (-4.0, -8.0, 33.0)
TILT_RAD_MAX, SHIFT_M_MAX = radians(5.0), 0.02
FOLLOW_UP_S = 10.0
OPPOSITE_BIASES = (
    "board.left_hip.sensors.imu_bias_deg=0.2",
    "board.right_hip.sensors.imu_bias_deg=-0.2",
)
STANDS, FEET_MOVE, FALLS = "stands", "feet move", "falls"


class Plan(NamedTuple):
    source: str
    typical: bool = False
    events: tuple[dict[str, Any], ...] = ()
    duration_s: float = FOLLOW_UP_S
    settings: tuple[str, ...] = ()
    bow_deg: tuple[float, ...] = BOW_DEG
    """The initial joint angles, relative to the standing posture."""


class Outcome(NamedTuple):
    verdict: str
    tilt_deg: float
    shift_mm: float


@cache
def _written(source, typical):
    written = read_scenario(source)
    written.tree["event"] = []
    if typical:
        add_typical_parts(written.tree, resolved(deepcopy(written), ["body.legs=1"]))
    return written


def scenario_of(plan):
    written = deepcopy(_written(plan.source, plan.typical))
    written.tree["event"] = deepcopy(list(plan.events))
    for board, bow_deg in zip(written.tree["board"], plan.bow_deg, strict=True):
        board["initial_deg"] = _standing_deg(plan.source, board) + bow_deg
    return resolved(
        written,
        [MODE, BRAKES, "run.engine=mujoco", f"run.duration_s={plan.duration_s}", *plan.settings],
    )


def _standing_deg(source, board):
    """An import starts each joint 2° from its standing posture; `biped` stands at 0."""
    return 0.0 if source == "biped" else board["initial_deg"] - 2.0


def outcome(plan):
    """Run a plan, and judge it by the recorded feet. A collapse on planted feet is a fall too."""
    scenario = scenario_of(plan)
    return outcome_of(scenario, simulated(scenario))


def outcome_of(scenario, run):
    if scenario.body is None:
        tilt, shift = (abs(run.foot_column(name)).max() for name in ("tilt_rad", "slip_m"))
    else:
        feet = [SoleContact(*run.stance[:, columns].T) for columns in FOOT_COLUMNS]
        tilt = max(np.hypot(foot.tilt_rad, foot.roll_rad).max() for foot in feet)
        shift = max(np.linalg.norm(foot[4:7], axis=0).max() for foot in feet)
    moved = tilt >= TILT_RAD_MAX or shift >= SHIFT_M_MAX
    fell = run.ticks < scenario.run.ticks or RunMetrics(run).collapse is not None
    verdict = FALLS if fell else FEET_MOVE if moved else STANDS
    return Outcome(verdict, round(float(np.degrees(tilt)), 2), round(1e3 * float(shift), 1))


@cache
def targets(goal, source, typical):
    """Return each link, board or sensor of a goal, with its detectable faults."""
    scenario = scenario_of(Plan(source, typical))
    kinds = {"cut": ("cut", "one-way"), "sensor": ("sensor",), "unplug": ("unplug",)}[goal]
    return [
        (target, [kind for kind in target.sensor_faults if _detectable(scenario, target, kind)])
        for target in outage_targets(scenario)
        if target.kind in kinds and (goal != "unplug" or target.name.endswith(("knee", "hip")))
    ]


def _detectable(scenario, target, kind):
    differentiates = scenario.boards[target.boards[0]].sensors.differentiates
    return not (kind == "stuck" and target.name.endswith("encoder") and differentiates)


def random_plan(goal, source, seed, *, typical):
    """Draw a fault in the first second. A cut is permanent, and the others last 1 s."""
    random = Random(f"{goal} {seed} {typical}")
    target, kinds = random.choice(targets(goal, source, typical))
    start_tick, lasting = random.randrange(1000), goal == "cut"
    kind = random.choice(kinds or [None])
    fault = Fault(target, start_tick, 1 if lasting else 1000, kind, lasting)
    duration_s = round(fault.end_tick * 1e-3 + FOLLOW_UP_S, 3)
    return Plan(source, typical, (*event_tables(fault, 1e-3),), duration_s, (f"run.seed={seed}",))
