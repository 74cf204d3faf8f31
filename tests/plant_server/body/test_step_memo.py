"""A run is bit-identical with and without the memo, whatever earlier runs have left in it."""

import os
from contextlib import nullcontext
from random import Random

import pytest
from msgspec.structs import replace

from decmesh.launch.native.choice import LOOP_AVAILABLE
from decmesh.launch.native.loop import NativeLoop
from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from plant_server.body import step_memo
from plant_server.body.biped_model import BipedModel
from plant_server.body.mujoco_model import MujocoModel
from plant_server.body.step_memo import memoised_steps
from plant_server.native.block import Detail
from tests.decmesh.launch.random_robots import random_scenario

pytestmark = pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler")

SEEDS = int(os.environ.get("DECMESH_MEMO_SEEDS", "6"))
TICKS = 200
STIMULUS = "stimulus={kind='raised-cosine', out_s=0.1}"
FREE_FOOT = ["run.engine=mujoco", f"run.duration_s={TICKS / 1000}"]


@pytest.fixture(autouse=True)
def empty_memo():
    step_memo._slots.cache_clear()
    yield
    step_memo._slots.cache_clear()


@pytest.fixture
def steps(monkeypatch):
    """A list with one item for each call in which MuJoCo integrates."""
    calls = []
    for model in (MujocoModel, BipedModel):

        def step(self, time_s, count, original=model.step):
            calls.extend([time_s] * bool(count))
            original(self, time_s, count)

        monkeypatch.setattr(model, "step", step)
    return calls


def run(scenario, *, memo, rng=None):
    """Return every record and the body's last state. `rng` mixes blocks with Python ticks."""
    twin = Twin(scenario, build_board)
    loop, plant, records = NativeLoop(twin), twin.lockstep.plant, []
    with memoised_steps() if memo else nullcontext():
        while not plant.over:
            block = loop.advance(rng.choice((0, 2, 7, 40, 200)) if rng else 1000, Detail.RECORDS)
            records += block.records if block else [twin.tick()]
    state = [values.tobytes() for values in plant.body.model.state]
    return [*map(repr, records), state, repr(plant.body.orientations_rad())]


def mujoco_scenario(seed, legs):
    candidates = (random_scenario(1000 * seed + i, legs=legs) for i in range(1000))
    return next(each for each in candidates if each.run.engine == "mujoco" and each.events)


@pytest.mark.slow
@pytest.mark.parametrize("legs", [1, 2])
@pytest.mark.parametrize("seed", range(SEEDS))
def test_random_runs_that_share_some_events_are_unchanged(seed, legs):
    rng, whole = Random(seed), mujoco_scenario(seed, legs)
    scenarios = [whole, *(replace(whole, events=whole.events[:-count]) for count in (1, 2))]
    expected = [run(scenario, memo=False) for scenario in scenarios]
    for i in (2, 0, 0, 1, 2):
        assert run(scenarios[i], memo=True, rng=rng) == expected[i]


@pytest.mark.slow
@pytest.mark.parametrize(
    "change",
    [
        "event=[{at_s=0.05, do='push', segment='trunk', force_n=30, duration_s=0.05}]",
        f"event=[{{at_s=0.05, do='tilt', peak_to_peak_deg=1, {STIMULUS}}}]",
        "event=[{at_s=0.05, do='load', segment='trunk', mass_kg=3}]",
        "event=[{at_s=0.05, do='unplug', joint='knee'}]",
        "run.substeps=3",
        "board.hip.link.mass_kg=11",
    ],
)
def test_a_change_of_the_model_or_the_forces_is_never_served_from_the_memo(change):
    plain, changed = load("paper", FREE_FOOT), load("paper", [*FREE_FOOT, change])
    expected = run(plain, memo=False), run(changed, memo=False)
    assert expected[0][-2] != expected[1][-2]
    for _ in range(2):
        assert (run(plain, memo=True), run(changed, memo=True)) == expected


@pytest.mark.parametrize("name", ["paper", "biped"])
def test_a_repeated_run_is_copied(name, steps):
    scenario = load(name, [*FREE_FOOT, "event=[]"])
    first = run(scenario, memo=True)
    assert len(steps) == TICKS
    steps.clear()
    assert run(scenario, memo=True) == first
    assert len(steps) < 5


def test_diverging_runs_do_not_evict_the_common_one(steps):
    run(load("paper", FREE_FOOT), memo=True)
    for force_n in (10, 20):
        push = f"event=[{{at_s=0.01, do='push', segment='trunk', force_n={force_n}, duration_s=1}}]"
        run(load("paper", [*FREE_FOOT, push]), memo=True)
    steps.clear()
    run(load("paper", FREE_FOOT), memo=True)
    assert len(steps) < 5


def test_ticks_beyond_the_memory_limit_are_computed(monkeypatch, steps):
    monkeypatch.setattr(step_memo, "MEMORY_BYTES", 100_000)
    scenario = load("paper", FREE_FOOT)
    first = run(scenario, memo=True)
    steps.clear()
    assert run(scenario, memo=True) == first
    assert TICKS / 2 < len(steps) < TICKS - 10
