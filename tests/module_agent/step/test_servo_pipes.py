"""A control law that the C board calls by itself has the inputs and effects of a Python board's."""

import os
import signal
from pathlib import Path
from random import Random

import pytest

import decmesh
from decmesh.launch.native.choice import LOOP_AVAILABLE
from decmesh.launch.native.loop import NativeLoop
from decmesh.launch.twin import Twin
from decmesh.launch.watched_parts import WatchedParts
from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import WrittenScenario
from module_agent.assembly import assemble, build_board
from module_agent.backend import BACKEND_VARIABLE
from module_agent.step.servo import CompiledServo
from plant_server.native.block import Detail
from protocol.process import stop_signals
from protocol.robot.scenario import ScenarioError
from tests.decmesh.launch import random_robots
from tests.decmesh.launch.test_native_loop import bits
from tests.module_agent.step.projects import needs_compiler

pytestmark = [
    pytest.mark.slow,
    needs_compiler,
    pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler"),
]

SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", "16")))
SOURCE = Path(__file__).with_name("hashing_servo.c")
LAW = f"{SOURCE}:torque_nm"
FAILURES = {1: "crashed", 2: "exit(3)", 3: "signal 9", 4: "got nan", 5: "got -inf"}
"""The values of the law's parameter `failure`, each with a part of its message."""
SLOW = 6


def random_scenario(seed, legs):
    rng, errors = Random(seed), []
    for _ in range(random_robots.ATTEMPTS):
        tables = (random_robots.random_tables if legs == 1 else random_robots._biped_tables)(rng)
        for board in rng.sample(tables["board"], rng.randint(1, len(tables["board"]))):
            params = {"print_period": rng.choice((0, 5, 40)), "fail_after": rng.randrange(400)}
            params["failure"] = rng.choice((0, 0, SLOW, *FAILURES))
            board.pop("estimators", None)
            board |= {"controller": LAW, "params": params}
        if seed % 4 == 3 and not random_robots.add_spare_links(rng, tables, legs):
            continue
        try:
            return resolved(WrittenScenario(Path("random.toml"), tables, []))
        except ScenarioError as error:
            errors.append(str(error))
    raise AssertionError("\n".join(errors))


def reports(twin, *, final):
    boards = filter(None, twin.boards)
    return [(board.log_reports(final=final), board.fault and board.fault.trace) for board in boards]


def compare(scenario, rng):
    """Run blocks of random length, and the same ticks on Python boards; return the reports."""
    twin, reference = Twin(scenario, build_board), Twin(scenario, assemble)
    loop, plant, collected = NativeLoop(twin), twin.lockstep.plant, []
    while not plant.over:
        block = loop.advance(rng.choice((0, 1, 7, 200)), Detail.RECORDS)
        for record in [twin.tick()] if block is None else block.records:
            assert bits(record) == bits(reference.tick())
        final = plant.over or rng.random() < 0.1  # `Robot.result` can be called during a run.
        latest = reports(twin, final=final)
        assert latest == reports(reference, final=final)
        collected += latest
    return collected


@pytest.mark.parametrize(("legs", "seeds"), [(1, SEEDS), (2, SEEDS[::16])])
def test_random_robots_have_the_motion_logs_and_faults_of_python_boards(legs, seeds):
    texts = set()
    for seed in seeds:
        print("seed", seed)  # Shown after a failure.
        for lines, trace in compare(random_scenario(seed, legs), Random(seed)):
            texts |= {trace or "", *(line.text for line in lines)}
    if legs == 1:
        for part in ("unterminated", "flood", "were dropped", *FAILURES.values()):
            assert any(part in text for text in texts), part


@pytest.mark.parametrize(
    "keys",
    [
        {"board.*.servo.kp_nm_rad": 900.0, "run.arithmetic": "portable"},
        {"board.*.servo.kp_nm_rad": 900.0, "board.*.servo.load_stiffness_nm_rad": 500.0},
        {
            "failsafe.mode": "fail-operational",
            "event": [{"at_s": 0.02, "do": "cut", "link": "ankle-knee", "duration_s": 0.2}],
        },
    ],
    ids=["measured load", "configured load", "isolated"],
)
def test_the_gains_equal_those_of_a_python_board(keys, monkeypatch):
    keys = keys | {"controller": LAW, "run.duration_s": 0.3}
    in_c = decmesh.run("paper", set=keys, follow_up=False).summary["state_sha256"]
    monkeypatch.setenv(BACKEND_VARIABLE, "python")
    assert decmesh.run("paper", set=keys, follow_up=False).summary["state_sha256"] == in_c


def test_python_skips_ordinary_ticks_also_in_a_watched_run(monkeypatch):
    ticks, torque_nm = [], CompiledServo.torque_nm

    def counted(servo, seen):
        ticks.append(seen.tick)
        return torque_nm(servo, seen)

    monkeypatch.setattr(CompiledServo, "torque_nm", counted)
    twin = Twin(load("paper", [f"board.knee.controller={LAW}"]), build_board, custom=WatchedParts())
    loop = NativeLoop(twin)
    while twin.lockstep.plant.tick < 500:
        loop.advance(100, Detail.RECORDS) or twin.tick()
    assert 0 < len(ticks) < 400


@pytest.mark.parametrize("body", ["usleep(20000);", "if (seen->tick == 5) for (;;) {}"])
def test_a_stop_signal_ends_a_block_with_a_slow_or_hanging_law(body, tmp_path):
    signature = "float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen)"
    (law := tmp_path / "slow.c").write_text(
        '#include "decmesh_servo.h"\n#include <signal.h>\n#include <unistd.h>\n'
        f"{signature} {{ if (seen->tick == 5) kill(getppid(), SIGUSR1); {body} return 0; }}\n"
    )
    parts = WatchedParts()
    scenario = load("paper", [f"board.knee.controller={law}:torque_nm"])
    twin = Twin(scenario, build_board, custom=parts)
    loop = NativeLoop(twin)

    def run():
        while twin.lockstep.plant.tick < 100:
            with parts.block():
                loop.advance(100, Detail.RECORDS) or twin.tick()

    previous = signal.signal(signal.SIGUSR1, lambda *_: stop_signals.signals_deferred.stop())
    try:
        with pytest.raises(stop_signals.StoppedError):
            run()
    finally:
        signal.signal(signal.SIGUSR1, previous)
    assert twin.lockstep.plant.tick < 10
    assert twin.boards[1].fault is None
