"""On own timers, C boards in the native loop are bit-identical to Python boards."""

import os

import pytest
from msgspec.structs import replace

from decmesh.launch.native.choice import LOOP_AVAILABLE
from decmesh.recording.trajectory import simulated
from protocol.robot.events import Attach, Plug
from tests.decmesh.launch.random_robots import random_scenario
from tests.decmesh.launch.test_native_callbacks import PARTS, compare_scenario, custom_scenario

pytestmark = [
    pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler"),
    pytest.mark.slow,
]

SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", "8")))


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("draw", [random_scenario, custom_scenario])
def test_random_robots_equal_python_boards(draw, seed, monkeypatch):
    monkeypatch.chdir(PARTS.parent)
    scenario = draw(seed, spare_links=seed % 4 == 3, own_timers=True)
    assert compare_scenario(scenario, seed)["native ticks"]


@pytest.mark.parametrize("seed", SEEDS)
def test_ideal_clocks_without_hot_plug_give_the_motion_of_the_plants_tick(seed):
    drawn = random_scenario(seed, spare_links=seed % 4 == 3, own_timers=True)
    ideal = {"skew_ppm": 0.0, "offset_ticks": 0}
    own = replace(
        drawn,
        boards=tuple(replace(each, clock=replace(each.clock, **ideal)) for each in drawn.boards),
        events=tuple(each for each in drawn.events if not isinstance(each.command, Plug | Attach)),
        election=replace(drawn.election, incomplete="each-side"),
    )
    shared = replace(own, election=replace(own.election, timer="plant"))
    assert simulated(own).state_sha256 == simulated(shared).state_sha256
