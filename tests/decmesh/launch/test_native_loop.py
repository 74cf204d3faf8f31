"""The native tick loop is bit-identical to the Python plant, on random robots and faults."""

import dataclasses
import os
from collections import Counter
from pathlib import Path
from random import Random
from typing import Any

import numpy as np
import pytest
from msgspec.structs import replace

import decmesh
from decmesh.launch.native.choice import LOOP_AVAILABLE, LOOP_VARIABLE, choose_loop
from decmesh.launch.native.loop import BLOCK_STEPS_MAX, NativeLoop
from decmesh.launch.twin import Twin
from decmesh.recording import block_columns
from decmesh.recording.trajectory import Simulation, Trajectory, simulated, trajectory
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from module_agent.backend import BACKEND_VARIABLE
from plant_server.body.native import NativeBody
from plant_server.native.block import Block, Detail
from plant_server.session.record import CUT_OFF, TickRecord
from protocol.robot.events import COMMANDS, MotorFault, SensorFault, tag_of
from protocol.robot.scenario import Scenario
from protocol.wire.frames import ProtocolError
from tests.decmesh.launch.random_robots import random_scenario
from tests.decmesh.reference_runs import run_twin
from tests.module_agent.c_board import needs_compiler
from tests.sanitizers import run_sanitized

pytestmark = pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler")

SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", "32")))
UNDRAWN_COMMANDS = {
    *("heal", "swap", "unplug_midway"),
    *("sideways_push", "stacked_sensor", "protected_sensor"),
}
"""The commands that random planar robots lack. The native loop ignores plant state that is not
exported to it, so a new command must be compared.
"""


def bits(value: Any) -> bytes:
    """Encode a value so that equality distinguishes -0.0 from 0.0, and holds for NaN."""
    return repr(value).encode()


def python_tick(twin: Twin[Any]) -> tuple[TickRecord, list[bytes], list[bytes], list[Any]]:
    """Run `Twin.tick`; also return the observations, link frames and draws as a block has them."""
    twin.apply_hotplug(twin.plug)
    adjacency, observations = twin.scenario.adjacency, dict(twin.lockstep.open())
    links, draws = [], []
    for board, firmware in enumerate(twin.boards):
        if firmware is None:
            links += [b""] * len(adjacency[board])
            draws += [None] * len(adjacency[board])
            continue
        firmware.observe(observations[board])
        actuation = firmware.run_tick()
        twin.submit_actuation(board, actuation)
        twin.deliver_frames(board, actuation.links)
        links += actuation.links
        draws += firmware.drawn()
    sent = [observations.get(board, b"") for board in range(len(adjacency))]
    return twin.lockstep.close(), sent, links, draws


def compare_block(block: Block, detail: Detail, reference: Twin[Any], seen: Counter[str]) -> None:
    """Run the ticks of a block in Python and compare everything that it contains."""
    records, observations, links, bus_ticks = [], [], [], []
    for row in range(block.ticks):
        record, observed, sent, draws = python_tick(reference)
        records.append(record)
        observations += observed
        links += sent
        if (bus := reference.lockstep.plant.bus) is not None and record.tick >= 0:
            bus_ticks.append(bus.last)
        if detail is Detail.FRAMES:
            assert [block.draw(row, link) for link in range(len(draws))] == draws
    assert block.motion == np.array([record[1:4] for record in records]).tobytes()
    assert block.events == [(record.tick, event) for record in records for event in record.events]
    assert (block.bus.ticks() if block.bus else []) == bus_ticks
    if detail >= Detail.RECORDS:
        assert bits(block.records) == bits(records)
    if detail is Detail.FRAMES:
        assert (block.observations, block.links) == (observations, links)
    seen.update(type(event).__name__ for _, event in block.events)
    seen.update(status.name for tick in bus_ticks for status in tick.settled.values())


def plant_state(twin: Twin[Any]) -> bytes:
    plant = twin.lockstep.plant
    bus = plant.bus and (plant.bus.export_state(), plant.bus.ticks)
    parts = plant.export_state(), plant.actuators.export_state(), plant.actuators.saturated
    history = plant.events, list(plant.newest_events), plant.events_recorded, plant.lost
    return bits((parts, bus, history, plant.latest, plant.outcome(0.0)))


def compare(seed: int, legs: int = 1, *, spare_links: bool = False) -> Counter[str]:
    """Alternate blocks of random length and detail with Python ticks; return what occurred."""
    scenario = random_scenario(seed, legs=legs, spare_links=spare_links)
    rng, seen = Random(seed), Counter[str]()
    twin, reference = Twin(scenario, build_board), Twin(scenario, build_board)
    loop, plant = NativeLoop(twin), twin.lockstep.plant
    while not plant.over:
        detail = rng.choice(list(Detail))
        if block := loop.advance(rng.choice((0, 1, 2, 7, 40, 200)), detail):
            compare_block(block, detail, reference, seen)
            seen["native ticks"] += block.ticks
        else:
            assert bits(twin.tick()) == bits(reference.tick())
            seen["Python ticks"] += 1
        assert plant_state(twin) == plant_state(reference)
    seen[plant.outcome(0.0).ending] += 1
    seen[scenario.run.engine] += 1
    scheduled = [event.command for event in scenario.events]
    seen.update(f"command {tag_of(command)}" for command in scheduled)
    seen.update(command.fault for command in scheduled if isinstance(command, SensorFault))
    seen.update(f"motor {each.fault}" for each in scheduled if isinstance(each, MotorFault))
    return seen


def assert_same(actual: Trajectory, expected: Trajectory) -> None:
    for field in dataclasses.fields(Trajectory):
        if field.name != "wall_s":
            values = (comparable(getattr(run, field.name)) for run in (actual, expected))
            assert next(values) == next(values), field.name


def comparable(value: Any) -> Any:
    if isinstance(value, np.ndarray):
        return value.dtype, value.shape, value.tobytes()
    if dataclasses.is_dataclass(value):
        return [comparable(getattr(value, field.name)) for field in dataclasses.fields(value)]
    return value


def shortened(name: str, ticks: int, *overrides: str) -> Scenario:
    scenario = load(name, list(overrides))
    return replace(scenario, run=replace(scenario.run, ticks=ticks))


@pytest.mark.slow
def test_blocks_equal_the_ticks_of_the_python_plant() -> None:
    seen = Counter[str]()
    for seed in SEEDS:
        print("seed", seed)  # Shown after a failure.
        seen += compare(seed)
    assert seen["native ticks"] > 10 * seen["Python ticks"]
    assert set(seen) >= {
        *("complete", "fell", "built-in", "mujoco", "Tipping", "EnergyLoss"),
        *("off", "stuck", "garbage", "slow", "delayed", "intermittent", "offset", "drift"),
        *("motor off", "motor weak", "motor stuck", "motor jammed"),
        *("DELIVERED", "DROPPED", "SKIPPED"),
    }
    undrawn = {tag for tag in COMMANDS if f"command {tag}" not in seen}
    assert undrawn <= UNDRAWN_COMMANDS, "add the new command to random_robots.py"


@pytest.mark.slow
def test_blocks_of_two_legs_equal_the_ticks_of_the_python_plant() -> None:
    seen = Counter[str]()
    for seed in SEEDS[::2]:
        print("seed", seed)
        seen += compare(seed, legs=2)
    assert seen["native ticks"] > 10 * seen["Python ticks"]
    assert set(seen) >= {"complete", "fell", "Tipping", "motor jammed", "DELIVERED"}
    assert "diverged" not in seen


@pytest.mark.slow
@pytest.mark.parametrize(("legs", "seeds"), [(1, SEEDS[::2]), (2, SEEDS[::16])])
def test_blocks_with_spare_links_equal_the_python_ticks(legs: int, seeds: range) -> None:
    seen = Counter[str]()
    for seed in seeds:
        print("seed", seed)
        seen += compare(seed, legs, spare_links=True)
    assert seen["native ticks"] > 10 * seen["Python ticks"]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(2000, 2003))
def test_the_trajectory_of_two_legs_equals_that_of_the_records(seed: int) -> None:
    scenario = random_scenario(seed, legs=2)
    assert_same(simulated(scenario), trajectory(scenario, *run_twin(scenario)))


@pytest.mark.quick_cases(0, 1, 2, 3)
@pytest.mark.parametrize("seed", [1000 + seed for seed in SEEDS[::2]])
def test_the_trajectory_equals_that_of_the_records(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    scenario = random_scenario(seed)
    monkeypatch.setattr(block_columns, "PENDING_FRAMES_MAX", Random(seed).choice((1, 50, 10**6)))
    assert_same(simulated(scenario), trajectory(scenario, *run_twin(scenario)))


@pytest.mark.quick_cases(0, 3)
@pytest.mark.parametrize("variable", [LOOP_VARIABLE, BACKEND_VARIABLE])
@pytest.mark.parametrize("name", ["hardware", "survivor", "tilt-and-push"])
def test_python_gives_the_same_trajectory(
    name: str, variable: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    scenario = shortened(name, 150)
    native = simulated(scenario)
    monkeypatch.setenv(variable, "python")
    assert choose_loop(scenario).backend == "Python"
    assert_same(simulated(scenario), native)


def test_a_run_continues_after_its_trajectory_was_taken() -> None:
    scenario = shortened("can-fd", 400)
    simulation = Simulation(scenario)
    simulation.run_until(150)
    part = simulation.trajectory(simulation.plant.outcome(0.0, CUT_OFF))
    assert part.state_sha256 == simulated(shortened("can-fd", 150)).state_sha256
    simulation.run_until(400)
    assert_same(simulation.trajectory(simulation.plant.outcome(0.0)), simulated(scenario))


def test_a_block_records_a_departure_that_precedes_it() -> None:
    """A replay removes boards itself, so the C code empties the queues of their links."""
    scenario = shortened("paper", 200, "bus.kind=can", "unattended.how=braked")
    twin, reference = Twin(scenario, build_board), Twin(scenario, build_board)
    for run in (twin, reference):
        while run.lockstep.plant.tick < 50:
            run.tick()
        run.remove(1, "died")
    block, seen = NativeLoop(twin).run(100, Detail.FRAMES), Counter[str]()
    assert block is not None
    compare_block(block, Detail.FRAMES, reference, seen)
    assert set(seen) >= {"Departure", "Sides", "EnergyLoss", "ABANDONED"}
    assert plant_state(twin) == plant_state(reference)


def test_an_interrupted_robot_keeps_its_result_but_does_not_continue(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def interrupt(_body: NativeBody) -> None:
        raise KeyboardInterrupt

    robot = decmesh.Robot("paper")
    robot.step(100)
    with monkeypatch.context() as patch:
        patch.setattr(NativeBody, "store", interrupt)
        with pytest.raises(KeyboardInterrupt):
            robot.step(100)
    assert robot.result().ticks.state_sha256 == simulated(shortened("paper", 100)).state_sha256
    with pytest.raises(ProtocolError):
        robot.step(100)


def test_a_diverging_run_ends_alike() -> None:
    gains = "board.*.servo.kp_nm_rad=1e7", "board.*.servo.torque_limit_nm=1e9"
    scenario = shortened("paper", 300, *gains)
    run = simulated(scenario)
    assert run.ending == "diverged"
    assert_same(run, trajectory(scenario, *run_twin(scenario)))


@pytest.mark.parametrize(
    "name", ["paper", "hardware", "can-fd", "bad-sensors", "storm", "add-module", "tilt-and-push"]
)
def test_python_runs_only_the_ticks_of_commands(name: str) -> None:
    scenario = load(name)
    twin = Twin(scenario, build_board)
    loop, python_ticks = NativeLoop(twin), 0
    while not twin.lockstep.plant.over:
        if block := loop.advance(scenario.run.ticks):
            assert block.ticks * block.joints <= BLOCK_STEPS_MAX
        else:
            twin.tick()
            python_ticks += 1
    assert python_ticks <= 1 + 2 * len(scenario.events)


def test_a_robot_takes_steps_of_any_length() -> None:
    results = []
    for ticks in (1, 100):
        robot = decmesh.Robot("lossy", set={"run.duration_s": 0.3})
        while robot.step(ticks):
            if robot.tick == 100:
                robot.push(40.0, duration_s=0.05)
        results.append(robot.result())
    assert_same(results[0].ticks, results[1].ticks)


def test_without_the_extension_python_runs_every_tick(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("plant_server.native.obstacle.LOOP_AVAILABLE", False)
    twin = Twin(load("paper"), build_board)
    twin.tick()
    assert NativeLoop(twin).advance(100) is None
    assert choose_loop(twin.scenario) == ("Python", "the C extension is not built")


SANITIZED_RUN = """
import importlib.util, sys
import plant_server.native as package
spec = importlib.util.spec_from_file_location("plant_server.native.loop_core", sys.argv[1])
package.loop_core = sys.modules[spec.name] = importlib.util.module_from_spec(spec)
from tests.decmesh.launch.test_native_loop import compare, random_scenario
for seed in range(2000, 2012):
    if not random_scenario(seed).run.free_foot:  # MuJoCo is not built for the sanitizers.
        assert compare(seed)["native ticks"]
for seed in range(2000, 2003):
    if not random_scenario(seed, spare_links=True).run.free_foot:
        assert compare(seed, spare_links=True)["native ticks"]
from random import Random
from tests.decmesh.launch import test_native_lines as lines
for seed in (0, 1, 3, 6):
    if not (scenario := lines.wired_scenario(seed)).run.free_foot:
        assert lines.compare(scenario, Random(seed))["native ticks"]
from tests.decmesh.recording import test_replay_step_blocks as replay
for seed in (0, 1, 3, 6):
    if not (scenario := lines.wired_scenario(seed)).run.free_foot:
        assert replay.compare(replay.shortened(scenario))["c"]
replay.test_a_broadcast_of_more_frames_than_an_inbox_holds()
from tests.decmesh.launch import test_native_remote as remote
for seed in range(2000, 2004):
    assert remote.fuzz(seed, 500)["native ticks"]
remote.test_replies_from_another_thread_wake_the_loop()
import pytest
elections = "tests/decmesh/studies/consensus/test_native_network.py"
options = "-q --capture=sys -p no:cacheprovider".split()  # A sanitizer writes to descriptor 2.
assert pytest.main([elections, *options, "-k", "not earlier_build"]) == 0
"""


@pytest.mark.slow
@needs_compiler
def test_the_sanitizers_find_no_error(tmp_path: Path) -> None:
    result = run_sanitized("plant_server.native.loop_core", SANITIZED_RUN, tmp_path)
    assert result.returncode == 0, result.stdout + result.stderr
