"""C boards that call custom code in the native loop are bit-identical to Python boards."""

import gc
import os
import signal
import subprocess
import sys
import weakref
from collections import Counter
from pathlib import Path
from random import Random
from typing import Any

import pytest

import decmesh
from decmesh.launch.native.choice import LOOP_AVAILABLE
from decmesh.launch.native.loop import NativeLoop
from decmesh.launch.twin import Twin
from decmesh.recording import block_columns
from decmesh.recording.trajectory import simulated, trajectory
from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import WrittenScenario
from module_agent.assembly import assemble, build_board
from module_agent.backend import BACKEND_VARIABLE
from module_agent.firmware.calling_board import CallingBoard
from plant_server.native.block import Detail
from protocol.robot.events import BoardFault
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.robot.states import FaultCode
from tests.decmesh.launch import random_robots
from tests.decmesh.launch.test_native_loop import assert_same, bits, plant_state

pytestmark = pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler")

SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", "20")))
PARTS = Path(__file__).with_name("hashing_parts.py")
SERVO, RULE = "hashing_parts:HashingServo", "hashing_parts:HashingRule"


def failure(rng: Random, calls_max: int) -> dict[str, Any]:
    if rng.random() < 0.5:
        return {}
    kind = rng.choice(("raise", "exit", "invalid", "invalid"))
    return {"fail_after": rng.randint(0, calls_max), "failure": kind}


def add_custom_parts(rng: Random, tables: dict[str, Any], legs: int) -> None:
    boards, election = tables["board"], tables["election"]
    for board in rng.sample(boards, rng.randint(0, len(boards))):
        board.pop("estimators", None)
        board |= {"controller": SERVO, "params": failure(rng, 250)}
    kind = rng.choice(("unchanged", "event-triggered", "rule", "rule"))
    if kind != "unchanged":
        tables["election"] = election = {"period_s": election["period_s"], "rounds": 8}
        election["incomplete"] = rng.choice(("each-side", "keep-last"))
    if kind == "event-triggered":
        election["protocol"] = kind
    elif kind == "rule":
        params = failure(rng, 40) | {"board": rng.randrange(len(boards) * legs)}
        election |= {"protocol": RULE, "params": params}


def custom_scenario(
    seed: int, legs: int = 1, *, spare_links: bool = False, own_timers: bool = False
) -> Scenario:
    rng, errors = Random(seed), []
    for _ in range(random_robots.ATTEMPTS):
        tables = (random_robots.random_tables if legs == 1 else random_robots._biped_tables)(rng)
        add_custom_parts(rng, tables, legs)
        if spare_links and not random_robots.add_spare_links(rng, tables, legs):
            continue
        if own_timers:
            random_robots.add_own_timers(rng, tables)
        try:
            return resolved(WrittenScenario(Path("random.toml"), tables, []))
        except ScenarioError as error:
            errors.append(str(error))
    raise AssertionError("\n".join(errors))


def compare(seed: int, legs: int, *, spare_links: bool = False) -> Counter[str]:
    return compare_scenario(custom_scenario(seed, legs, spare_links=spare_links), seed)


def compare_scenario(scenario: Scenario, seed: int) -> Counter[str]:
    """Run blocks of random length, and the same ticks on Python boards; return what occurred."""
    rng, seen = Random(seed), Counter[str]()
    twin, reference = Twin(scenario, build_board), Twin(scenario, assemble)
    loop, plant, all_records = NativeLoop(twin), twin.lockstep.plant, []
    while not plant.over:
        block = loop.advance(
            rng.choice((0, 1, 7, 200)), rng.choice((Detail.RECORDS, Detail.FRAMES))
        )
        records = [twin.tick()] if block is None else block.records
        for record in records:
            assert bits(record) == bits(reference.tick())
        assert plant_state(twin) == plant_state(reference)
        all_records += records
        seen["Python ticks" if block is None else "native ticks"] += len(records)
        events = [] if block is None else [event for _, event in block.events]
        seen.update(FaultCode(each.code).name for each in events if isinstance(each, BoardFault))
    for board, expected in zip(twin.boards, reference.boards, strict=True):
        if board is not None and expected is not None:
            assert (board.fault and board.fault.trace) == (expected.fault and expected.fault.trace)
            seen["calling boards"] += isinstance(board, CallingBoard)
    assert_same(simulated(scenario), trajectory(scenario, all_records, plant.outcome(0.0)))
    return seen


@pytest.mark.slow
@pytest.mark.parametrize(("legs", "seeds"), [(1, SEEDS), (2, SEEDS[::10])])
def test_custom_code_has_the_inputs_and_effects_of_a_python_board(
    legs: int, seeds: range, monkeypatch: pytest.MonkeyPatch
) -> None:
    seen = Counter[str]()
    monkeypatch.chdir(PARTS.parent)
    for seed in seeds:
        print("seed", seed)  # Shown after a failure.
        monkeypatch.setattr(block_columns, "PENDING_FRAMES_MAX", (1, 50, 10**6)[seed % 3])
        seen += compare(seed, legs)
    assert seen["native ticks"] > 10 * seen["Python ticks"]
    assert seen["calling boards"] > len(seeds)
    if legs == 1:
        assert set(seen) >= {
            *("CONTROLLER_RAISED", "CONTROLLER_NO_TORQUE", "ELECTION_RAISED", "ELECTION_NO_VOTE")
        }


@pytest.mark.slow
@pytest.mark.parametrize("seed", SEEDS[::8])
def test_custom_code_with_spare_links_equals_a_python_board(
    seed: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(PARTS.parent)
    assert compare(seed, 1, spare_links=True)["native ticks"]


def failing(folder: Path, part: str, kind: str) -> Path:
    """Write a scenario in which the knee's servo or rule fails within a block."""
    path, calls = folder / "failing.toml", 205 if part == "servo" else 7
    (folder / "hashing_parts.py").write_bytes(PARTS.read_bytes())
    head = f'[controller]\nknee = "{SERVO}"\n[params]'
    if part == "rule":
        head = f'[election]\nprotocol = "{RULE}"\n[election.params]'
    params = f'fail_after = {calls}\nfailure = "{kind}"\nboard = 1'
    path.write_text(f'extends = "paper"\n[run]\nduration_s = 0.4\n{head}\n{params}\n')
    return path


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize("part", ["servo", "rule"])
def test_an_interrupted_robot_keeps_the_ticks_before_the_interruption(
    part: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    results = []
    for backend in ("c", "python"):
        monkeypatch.setenv(BACKEND_VARIABLE, backend)
        robot = decmesh.Robot(failing(tmp_path, part, "interrupt"))
        with pytest.raises(KeyboardInterrupt) as caught:
            robot.step(400)
        assert caught.traceback[-1].name == "fails"
        assert robot.tick == (205 if part == "servo" else 201)
        results.append(robot.result().ticks)
    assert_same(*results)


@pytest.mark.slow
@pytest.mark.parametrize(("part", "tick"), [("servo", 205), ("rule", 201)])
def test_a_hang_within_a_block_is_located_and_can_be_stopped(
    part: str, tick: int, tmp_path: Path
) -> None:
    spool = tmp_path / "run.spool"
    arguments = "--scenario", failing(tmp_path, part, "hang"), "--spool", spool
    command = [sys.executable, "-m", "decmesh.launch.twin_process", "--progress", *arguments]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True
    ) as run:
        try:
            assert run.stderr is not None
            line = run.stderr.readline()
            run.send_signal(signal.SIGINT)
            output, _ = run.communicate(timeout=60)
        finally:
            run.kill()
    assert line.startswith(f"knee: stuck in tick {tick}, in hashing_parts.py:")
    assert output.splitlines()[-1].split()[0] == str(tick)


@pytest.mark.slow
def test_a_failed_board_is_freed(tmp_path: Path) -> None:
    twin = Twin(load(str(failing(tmp_path, "servo", "raise"))), build_board)
    loop = NativeLoop(twin)
    while not twin.lockstep.plant.over:
        _ = loop.advance(400) or twin.tick()
    board = twin.boards[1]
    assert board is not None
    assert board.fault is not None
    reference = weakref.ref(board)
    del twin, loop, board
    gc.collect()
    assert reference() is None
