"""The delay that isolates the top of a chain, compared with the boards' states in a run."""

import json
import os
from random import Random

import numpy as np
import pytest

from decmesh.check.text.link_text import isolation_warnings
from decmesh.prediction.network.expired_samples import expired_sample
from decmesh.prediction.network.loss_rounds import may_isolate
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from protocol.robot.states import State
from tests.commands import decmesh

SEEDS = range(int(os.environ.get("DECMESH_ISOLATION_SEEDS", "8")))
SETTLED_TICK = 300


def chain(modules, delay_ms, *settings):
    size = [f"body.modules={modules}", "run.duration_s=0.4"]
    return load("chain", [*size, f"link.delay_ms={delay_ms}", *settings])


def predicted(scenario):
    expired = expired_sample(scenario)
    return [board for board in scenario.built_in if expired and board > expired.board]


def observed(scenario):
    states = simulated(scenario).state[SETTLED_TICK:]
    assert len(states)
    return np.flatnonzero((states == State.ISOLATED).any(axis=0)).tolist()


@pytest.mark.parametrize(
    ("modules", "delay_ms"),
    [
        (11, 10),
        (12, 9),
        *(pytest.param(*each, marks=pytest.mark.slow) for each in [(16, 7), (27, 3)]),
    ],
)
def test_isolation_begins_at_the_predicted_delay(modules, delay_ms):
    below, above = chain(modules, delay_ms - 1), chain(modules, delay_ms)
    assert predicted(below) == observed(below) == []
    assert predicted(above) == observed(above) != []


@pytest.mark.parametrize(
    ("setting", "isolated"),
    [
        ("board.j11.lumped_delay_ms=11", [11]),
        ("board.j11.lumped_delay_ms=12", []),
        ('event=[{at_s=0.05,do="delay",link="all",delay_ms=8}]', []),
    ],
)
def test_the_limit_follows_the_lumped_delay_and_lasting_events(setting, isolated):
    scenario = chain(12, 9, setting)
    assert predicted(scenario) == observed(scenario) == isolated


@pytest.mark.parametrize(("spare", "isolated"), [("j1-j3", []), ("j2-j4", [11])])
def test_a_detour_bypasses_a_slow_link(spare, isolated):
    slow = 'event=[{at_s=0,do="delay",link="j1-j2",delay_ms=30}]'
    scenario = chain(12, 7, slow, f'network.spare_links=["{spare}"]')
    assert predicted(scenario) == observed(scenario) == isolated


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS)
def test_random_chains_isolate_the_predicted_boards(seed):
    rng = Random(seed)
    modules = rng.randint(7, 16)
    link = rng.randrange(1, modules)
    scenario = chain(
        modules,
        100 // (modules - 2) + rng.randint(-3, 1),
        f'event=[{{at_s=0,do="delay",link="j{link}-j{link + 1}",delay_ms={rng.randint(1, 20)}}}]',
    )
    assert predicted(scenario) == observed(scenario)


def test_only_fail_operational_mode_gets_the_warning():
    operational, basic = chain(12, 9), chain(12, 9, "failsafe.mode=basic")
    (warning,) = isolation_warnings(operational)
    assert "take 100 ms to reach j11, but must take less than 99 ms" in warning
    assert may_isolate(operational, None, None)
    assert not any(isolation_warnings(basic))


@pytest.mark.slow
def test_check_names_the_board():
    result = decmesh("check", "chain", "--set=body.modules=6", "--set=link.delay_ms=24", "--json")
    report = json.loads(result.stdout)
    assert (result.returncode, "elections fail" in report["failures"]) == (24, True)
    assert any("isolates the boards above j5" in line for line in report["warnings"])
    assert report["loop"]["agreement"]["may_isolate"]
