"""The native loop applies the steps of a trace exactly as the Python plant does."""

from pathlib import Path
from random import Random

import pytest

from decmesh.launch.native.choice import LOOP_AVAILABLE, LOOP_VARIABLE
from decmesh.launch.native.loop import NativeLoop
from decmesh.launch.twin import Twin
from decmesh.recording.continuation import continuation
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario
from tests.decmesh.launch.test_native_loop import assert_same, bits, plant_state

pytestmark = pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler")

FAULTS = (
    'do = "unplug"\njoint = "knee"',
    'do = "cut"\nlink = "knee-hip"',
    'do = "faults"\nlink = "ankle-knee"\nloss = 0.5\ndelay_ms = 3',
    'do = "faults"\nlink = "knee-hip"\nloss = 0.25',
)


def traced(folder: Path, seed: int, faults: int) -> Scenario:
    """Return a robot with a random trace, which timed faults meet in random ticks."""
    rng, time_s, rows = Random(seed), 0.0, []
    while time_s < 0.3:
        rows.append([round(time_s, 3), rng.randrange(6), rng.choice((0, 0, 0, 0.3, 1))])
        time_s += rng.choice((0.001, 0.004, 0.01))
    text = f'format = 2\nextends = "paper"\n[run]\nduration_s = 0.3\n[[link]]\ntrace = {rows}\n'
    if seed % 2:  # Its joints change their modes, which leaves ticks open.
        text += '[failsafe]\nmode = "fail-operational"\n[unattended]\nhow = "braked"\n'
    for fault in rng.sample(FAULTS, faults):
        at_s, for_s = rng.randrange(1, 150) / 1e3, rng.randrange(20, 100) / 1e3
        text += f"[[event]]\nat_s = {at_s}\nduration_s = {for_s}\n{fault}\n"
    (folder / "robot.toml").write_text(text)
    return load(str(folder / "robot.toml"))


@pytest.mark.parametrize("seed", range(8))
def test_blocks_of_any_length_equal_python_ticks(seed: int, tmp_path: Path) -> None:
    scenario, rng = traced(tmp_path, seed, faults=3), Random(seed)
    twin, reference = Twin(scenario, build_board), Twin(scenario, build_board)
    loop, plant, native_steps = NativeLoop(twin), twin.lockstep.plant, 0
    traces = LinkTraces(scenario)
    while not plant.over:
        if block := loop.advance(rng.choice((1, 2, 7, 40, 200))):
            records = [reference.tick() for _ in range(block.ticks)]
            assert block.events == [(each.tick, event) for each in records for event in each.events]
            native_steps += sum(traces.is_step(*entry) for entry in block.events)
        else:
            assert bits(twin.tick()) == bits(reference.tick())
        assert plant_state(twin) == plant_state(reference)
        assert plant.roster.links == reference.lockstep.plant.roster.links
    assert native_steps > len(traces.steps) / 2


@pytest.mark.parametrize("seed", range(4))
def test_trajectory_equals_that_of_the_python_loop(
    seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    scenario = traced(tmp_path, seed, faults=2)
    native = simulated(scenario)
    monkeypatch.setenv(LOOP_VARIABLE, "python")
    assert_same(native, simulated(scenario))


@pytest.mark.parametrize("is_repeat", [False, True])
def test_steps_need_no_python_ticks(is_repeat: bool, tmp_path: Path) -> None:
    scenario = traced(tmp_path, 0, faults=0)
    if is_repeat:  # A follow-up has the steps as plain commands.
        scenario = continuation(simulated(scenario), {}, scenario.run.ticks)
    twin = Twin(scenario, build_board)
    loop, python_ticks = NativeLoop(twin), []
    while not twin.lockstep.plant.over:
        if not loop.advance(10_000):
            python_ticks.append(twin.tick().tick)
    assert len(scenario.events) > 20
    assert len(python_ticks) == 1  # It admits the boards.
