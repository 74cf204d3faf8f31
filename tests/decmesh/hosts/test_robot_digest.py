"""A deployed board joins another experiment only if its configuration would be the same."""

import random
from dataclasses import replace

import pytest
from msgspec import structs

from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from protocol.wire.wiring import rig_of

RING = 'network.spare_links=["ankle-hip"]'
ROBOTS = [
    ("paper",),
    ("paper", RING),
    ("paper", "election.protocol=quorum"),
    ("paper", "election.rounds=auto", "failsafe.mode=fail-operational"),
    ("can-fd",),
    ("wireless",),
    ("add-module",),
    ("two-arms",),
]
EVENTS = [
    'do="cut", link="ankle-knee"',
    'do="loss", link="all", loss=0.3',
    'do="delay", link="knee-hip", delay_ms=3',
    'do="unplug", joint="knee", duration_s=0.1',
    'do="unplug", joint="leader", duration_s=0.1',
    'do="load", segment="trunk", mass_kg=3',
    'do="push", segment="trunk", force_n=20, duration_s=0.1',
]


def configurations(scenario):
    """Return all that the boards' folders contain, without the scenario's own digest."""
    configs = [board_config(scenario, joint) for joint in scenario.joints]
    digest = scenario.digest.hex()
    texts = [repr(replace(each, scenario_digest=b"")).replace(digest, "") for each in configs]
    return texts, rig_of(scenario)


def experiment(draw):
    events = [f"{{at_s={draw.choice([0, 0.3])}, {text}}}" for text in draw.sample(EVENTS, 2)]
    return [
        f"event=[{', '.join(events)}]",
        f"run.duration_s={draw.randint(1, 60)}",
        f"run.pace={draw.randint(1, 5)}",
        f"run.substeps={draw.randint(1, 5)}",
        f"description=text{draw.randrange(9)}",
    ]


@pytest.mark.parametrize("seed", range(4 * len(ROBOTS)))
def test_robot_digests_are_equal_if_and_only_if_the_boards_are(seed):
    name, *settings = ROBOTS[seed % len(ROBOTS)]
    deployed, plant = load(name, settings), load(name, settings + experiment(random.Random(seed)))
    plant = structs.replace(plant, name="another")
    is_same = configurations(deployed) == configurations(plant)
    assert (deployed.robot_digest == plant.robot_digest) == is_same
    assert is_same or settings, "only a derived default can depend on the experiment"


def test_a_longer_trace_that_raises_the_default_rounds_needs_new_boards(tmp_path):
    (trace := tmp_path / "trace.csv").write_text("time_s,delay_ms\n0,0\n3,3\n9,3\n")
    one, two, five = (
        load("paper", [RING, f"link.trace={trace}", f"run.duration_s={s}"]) for s in (1, 2, 5)
    )
    assert two.election.rounds < five.election.rounds
    assert one.robot_digest == two.robot_digest != five.robot_digest


@pytest.mark.parametrize("setting", ["run.seed=77", "link.loss=0.1", "election.rounds=3"])
def test_any_other_setting_changes_the_robot_digest(setting):
    assert load("paper", [setting]).robot_digest != load("paper").robot_digest
