"""The verdict of `test` on the elections of random robots, against long plain runs."""

import os
from random import Random

import pytest

import decmesh
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import simulated
from decmesh.verdict.repeats.election_repeat import is_doubted

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")]

ROBOTS = int(os.environ.get("DECMESH_REPEAT_ROBOTS", "6"))
REPEATEDLY = 5
"""The failed elections from which a robot is broken. A slow clock can fail single ones."""
JOINTS = "ankle", "knee", "hip"
FAULTS = (
    {},
    {"link.loss": 0.1},
    {"link.trace": [[0, 0, 0], [0.4, 2, 0.2], [0.9, 0, 0]]},
    {"event": [{"at_s": 0.3, "do": "delay", "delay_ms": 3, "duration_s": 0.3}]},
)


def resolved(name, settings):
    return decmesh.Robot(name, set=settings).scenario


def random_settings(rng):
    protocol = rng.choice(["max-consensus", "max-consensus", "event-triggered", "quorum"])
    timer, skew_ppm = rng.choice(["plant", "free", "gossip", "gossip"]), rng.choice([0, 3, 40])
    settings = {"election.protocol": protocol, "election.timer": timer, "election.rounds": "auto"}
    if rng.random() < 0.75:
        bus = {"kind": "can-fd", "per": "cable", "ready_ms": rng.choice([0.4, 0.75, 0.8, 0.9])}
        settings |= {"bus": bus, "run.link_frame": "compact"}
    for joint in JOINTS if timer != "plant" else ():
        own_ppm = round(rng.uniform(-80, 80), 1) if timer == "gossip" else skew_ppm
        settings[f"board.{joint}.clock.skew_ppm"] = own_ppm
    return settings | {"run.seed": rng.randrange(10**6), "run.duration_s": 2, "event": []}


def random_robot(seed):
    """Two of three robots are doubted. None shows a failed election in its own run."""
    rng, name = Random(f"repeat {seed}"), "biped" if seed % 11 == 10 else "paper"
    while True:
        settings = random_settings(rng)
        rounds = resolved(name, settings).election.rounds + rng.choice([0, 0, 1, 2])
        scenario = resolved(name, settings := settings | {"election.rounds": rounds})
        if is_doubted(scenario) == (seed % 3 > 0) and not failed_in(2, name, settings):
            return name, settings


def failed_in(duration_s, name, settings):
    scenario = resolved(name, settings | {"run.duration_s": duration_s})
    return RunMetrics(simulated(scenario)).failed_elections


@pytest.mark.filterwarnings("ignore:trace of link")
@pytest.mark.parametrize("seed", range(ROBOTS))
def test_a_test_fails_exactly_the_robots_whose_elections_fail_repeatedly(seed):
    name, settings = random_robot(seed)
    fault = {"tolerate.loss": "10%"} if seed % 20 == 19 else FAULTS[seed % len(FAULTS)]
    result = decmesh.test(name, set=settings | fault, workers=1)
    failed = failed_in(100, name, settings)
    if result.status != "pass" and failed < REPEATEDLY:
        failed = failed_in(1000, name, settings)
    print(name, settings, result.status, failed)
    messages = [check.message for check in result.checks]
    assert result.status == ("fail" if failed >= REPEATEDLY else "pass"), messages
