"""Seeded fault plans for the goals of the fail-operational mode, and their verdicts."""

from copy import deepcopy
from functools import cache
from random import Random
from typing import Any, NamedTuple

from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import read_scenario
from decmesh.tolerance.plans.fault_tables import event_tables
from decmesh.tolerance.plans.faults import Fault, outage_targets
from decmesh.verdict.analysis import RunAnalysis
from tests.module_agent.firmware.failsafe.runs import BRAKES, MODE, event, warnings

JOINTS = ("ankle", "knee", "hip")
LINKS = ("ankle-knee", "knee-hip")
GOALS = ("mild", "cut", "sensor", "unplug")
FOLLOW_UP_S = 10.0
MET, MISSED, EXCUSED = "met", "missed", "excused"
"""A plan is excused if basic mode warns too, or if the robot also falls when the fault lasts."""


class Plan(NamedTuple):
    goal: str
    source: str
    duration_s: float
    events: list[dict[str, Any]]
    settings: list[str]


def outage(goal, source, fault, settings=()):
    """Return the plan of one fault that ends, with the follow-up."""
    duration_s = round(fault.end_tick * 1e-3 + FOLLOW_UP_S, 3)
    brakes = [BRAKES] * (goal == "unplug")
    return Plan(goal, source, duration_s, list(event_tables(fault, 1e-3)), [*settings, *brakes])


@cache
def targets(goal, source):
    """Return each link, sensor or board of a goal, with each of its detectable faults."""
    kinds = {"cut": ("cut", "one-way"), "sensor": ("sensor",), "unplug": ("unplug",)}[goal]
    scenario = load(source)
    return [
        (target, kind)
        for target in outage_targets(scenario)
        if target.kind in kinds
        for kind in target.sensor_faults or [None]
        if not _is_undetectable(scenario, target, kind)
    ]


def _is_undetectable(scenario, target, kind):
    differentiates = scenario.boards[target.boards[0]].sensors.differentiates
    return kind == "stuck" and target.name.endswith("encoder") and differentiates


def random_plan(goal, sources, seed, settings=()):
    random = Random(f"{goal} {seed}")
    source, settings = random.choice(sources), [f"run.seed={seed}", *settings]
    if goal != "mild":
        target, kind = random.choice(targets(goal, source))
        fault = Fault(target, random.randrange(1000), random.randint(100, 2000), kind)
        return outage(goal, source, fault, settings)
    plan = Plan(goal, source, FOLLOW_UP_S, [], settings)
    for add in random.sample(MILD_FAULTS, random.choice((1, 1, 2, 2, 3))):
        add(plan, random)
    return plan


def _missing_readings(plan, random):
    sensors = [*((joint, "encoder") for joint in JOINTS), ("hip", "imu")]
    at_s = random.choice((0.0, random.randrange(4000) / 1000))
    for joint, sensor in random.sample(sensors, random.randint(1, len(sensors))):
        keys = {"fault": "intermittent", "probability": random.choice((0.002, 0.01, 0.03, 0.05))}
        plan.events.append(event("sensor", at_s, joint=joint, sensor=sensor, **keys))


def _encoder_offsets(plan, random):
    for joint in random.sample(JOINTS, random.randint(1, len(JOINTS))):
        plan.settings.append(
            f"board.{joint}.sensors.encoder_offset_deg={random.uniform(-2, 2):.2f}"
        )


def _tilt(plan, random):
    stimulus = {"kind": "raised-cosine", "out_s": random.choice((0.3, 1.0, 2.0))}
    at_s, tilt_deg = random.randrange(3000) / 1000, random.uniform(-2, 2)
    plan.events.append(event("tilt", at_s, peak_to_peak_deg=tilt_deg, stimulus=stimulus))


def _flapping_link(plan, random):
    link, period_ms = random.choice(LINKS), random.randint(20, 200)
    down_s = round(period_ms * random.uniform(0.1, 0.7)) / 1000
    first_ms = random.choice((0, random.randrange(1000), random.randrange(3000)))
    for at_ms in range(first_ms, first_ms + random.choice((1000, 3000, 6000)), period_ms):
        plan.events.append(event("cut", at_ms / 1000, down_s, link=link))


def _bursts(plan, random):
    length, share = random.choice((5, 10, 20, 30, 50)), random.choice((0.05, 0.1, 0.2, 0.3))
    keys = {"burst_end": 1 / length, "burst_start": share / (1 - share) / length}
    plan.events.append(event("faults", 0.0, link=random.choice((*LINKS, "all", "all")), **keys))


def _sparse_bus(plan, random):
    every = f"bus.every_ticks={random.randint(2, 5)}"
    plan.settings.extend(["bus.kind=can-fd", "run.link_frame=compact", every])


MILD_FAULTS = (_missing_readings, _encoder_offsets, _tilt, _flapping_link, _bursts, _sparse_bus)


def warnings_of(plan, *settings):
    written = read_scenario(plan.source)
    written.tree["event"] = deepcopy(plan.events)
    settings = [MODE, f"run.duration_s={plan.duration_s}", *plan.settings, *settings]
    return warnings(RunAnalysis(simulated(resolved(written, settings))))


def verdict(plan):
    """Return whether the fail-operational mode meets the plan's goal."""
    if plan.goal == "mild":
        if warnings_of(plan, "failsafe.mode=basic"):
            return EXCUSED
        return MISSED if warnings_of(plan) else MET
    if "fall" not in warnings_of(plan):
        return MET
    lasting = {key: value for key, value in plan.events[0].items() if key != "duration_s"}
    permanent = plan._replace(events=[lasting])
    excused = plan.goal != "cut" and "fall" in warnings_of(permanent)
    return EXCUSED if excused else MISSED
