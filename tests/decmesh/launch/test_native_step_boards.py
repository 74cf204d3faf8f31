"""The native tick loop is bit-identical to Python with step boards, on random robots and faults."""

import os
import signal
from collections import Counter
from pathlib import Path
from random import Random
from typing import Any

import numpy as np
import pytest

import decmesh
from decmesh.launch.native.choice import LOOP_AVAILABLE, LOOP_VARIABLE, choose_loop
from decmesh.launch.native.loop import NativeLoop
from decmesh.launch.twin import Twin
from decmesh.recording.trajectory import simulated, trajectory
from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import WrittenScenario
from module_agent.assembly import build_board
from module_agent.step.board import StepBoard
from module_agent.step.templates import write_template
from plant_server.body.native import NativeBody
from plant_server.bus.robot_bus import BusTick
from plant_server.native.block import Block, Detail
from protocol.robot.scenario import Scenario, ScenarioError
from protocol.wire.frames import ProtocolError, Reason
from tests.bench.callbacks import VARIANTS
from tests.bench.step_boards import minimal_robot
from tests.decmesh.launch.random_robots import ATTEMPTS, random_tables
from tests.decmesh.launch.test_native_loop import assert_same, bits
from tests.decmesh.reference_runs import run_twin
from tests.module_agent.c_board import needs_compiler

pytestmark = [
    pytest.mark.slow,
    needs_compiler,
    pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler"),
]

SOURCE = str(Path(__file__).with_name("random_step_board.c"))
SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", "16")))


def random_step_scenario(seed: int) -> Scenario:
    """Return the first valid scenario of a seed."""
    rng, errors = Random(seed), []
    for _ in range(ATTEMPTS):
        try:
            return resolved(WrittenScenario(Path(f"random-{seed}.toml"), step_tables(rng), []))
        except ScenarioError as error:
            errors.append(str(error))
    raise AssertionError("\n".join(errors))


def step_tables(rng: Random) -> dict[str, Any]:
    tables = random_tables(rng)
    tables["run"] |= {"link_frame": "full", "engine": "built-in"}
    tables["failsafe"] = {"mode": "basic"}
    tables["election"] = {"period_s": 0.03, "rounds": 8, "enabled": rng.random() < 0.8}
    tables.pop("bus", None)
    if rng.random() < 0.7:
        tables["bus"] = {
            "kind": rng.choice(("can", "can-fd")),
            "ready_ms": rng.choice((0.0, 0.4, 0.95)),
            "background_load": rng.choice((0.0, 0.0, 0.3)),
            "extended_ids": rng.random() < 0.3,
        }
    for link in tables["link"] if rng.random() < 0.3 else ():
        link |= {"delay_ms": 25.0, "jitter_ms": 20.0, "duplicate": 0.9}
    frames = rng.choice((1, 3, 16))
    for board in tables["board"]:
        board.pop("estimators", None)
        board.get("clock", {}).pop("overrun_at_s", None)
        rates = {"prints": (0, 0, 0.02), "floods": (0, 0, 0, 0.004), "fails": (0, 0, 0.005)}
        params = {name: float(rng.choice(values)) for name, values in rates.items()}
        board |= {"source": SOURCE, "params": params | {"frames": frames}}
    joint = rng.choice(tables["board"])["joint"]
    tables["event"].append({"at_s": 0.1, "do": "unplug", "joint": joint, "duration_s": 0.02})
    return tables


def without_content(tick: BusTick) -> Any:
    sent = [(*one[:3], one.frame and one.frame[:4]) for one in tick.transmissions]
    return tick.settled, sent, tick.load


def new_lines(twin: Twin[Any], *, final: bool = False) -> list[Any]:
    return [line for board in twin.boards if board for line in board.log_reports(final=final)]


def step_boards(twin: Twin[Any]) -> list[StepBoard]:
    return [board for board in twin.boards if isinstance(board, StepBoard)]


def state(twin: Twin[Any]) -> bytes:
    plant = twin.lockstep.plant
    bus = plant.bus and (
        plant.bus.tallies,
        plant.bus.senders,
        plant.bus.line_busy_ns,
        plant.bus.ticks,
    )
    boards = [
        (board.state, board.fault and board.fault.summary, sorted(receiver.rejected.items()))
        for board in step_boards(twin)
        for receiver in board.receivers
    ]
    boards += [sorted(board.rejection_counts().items()) for board in step_boards(twin)]
    return bits((plant.export_state(), plant.latest, plant.events, plant.outcome(0.0), bus, boards))


def compare_block(block: Block, reference: Twin[Any], seen: Counter[str]) -> None:
    records, bus_ticks, bus = [], [], reference.lockstep.plant.bus
    for _ in range(block.ticks):
        records.append(reference.tick())
        assert not new_lines(reference)
        if bus is not None and bus.last is not None:
            bus_ticks.append(without_content(bus.last))
            seen.update(status.name for status in bus.last.settled.values())
    assert block.motion == np.array([record[1:4] for record in records]).tobytes()
    assert [*map(without_content, block.bus.ticks() if block.bus else ())] == bus_ticks
    if block.answers:
        assert bits(block.records) == bits(records)
    for board in step_boards(reference):
        seen[board.state.name] += 1
        seen["excess"] += board.rejection_counts()[Reason.SIZE]
        seen.update(reason for receiver in board.receivers for reason in receiver.rejected)


def compare(scenario: Scenario, rng: Random) -> Counter[str]:
    """Alternate blocks of random length with Python ticks; return what occurred."""
    twin, reference = Twin(scenario, build_board), Twin(scenario, build_board)
    loop, plant, seen = NativeLoop(twin), twin.lockstep.plant, Counter[str]()
    while not plant.over:
        detail = rng.choice((Detail.NUMBERS, Detail.RECORDS, Detail.RECORDS))
        if block := loop.advance(rng.choice((0, 1, 2, 7, 40, 200)), detail):
            compare_block(block, reference, seen)
            seen["native ticks"] += block.ticks
        else:
            record, lines = twin.tick(), new_lines(twin)
            assert bits(record) == bits(reference.tick())
            assert lines == new_lines(reference)
            seen.update(type(event).__name__ for event in record.events)
            seen.update({"Python ticks": 1, "lines": len(lines)})
        assert state(twin) == state(reference)
    assert new_lines(twin, final=True) == new_lines(reference, final=True)
    return +seen


def test_blocks_equal_the_ticks_of_python() -> None:
    seen = Counter[str]()
    for seed in SEEDS:
        print("seed", seed)  # Shown after a failure.
        seen += compare(random_step_scenario(seed), Random(seed))
    assert seen["native ticks"] > 2 * seen["Python ticks"]
    assert set(seen) >= {
        *("SYNCING", "RUNNING", "FAULT", "BoardFault", "Departure", "lines"),
        *("DELIVERED", "DROPPED", "corrupt"),
    }


@pytest.mark.parametrize("seed", range(1000, 1000 + len(SEEDS) // 2))
def test_the_trajectory_equals_that_of_the_records(seed: int) -> None:
    scenario = random_step_scenario(seed)
    assert_same(simulated(scenario), trajectory(scenario, *run_twin(scenario)))


def on_paper(*overrides: str) -> Scenario:
    return load("paper", ["run.duration_s=0.1", f"board.*.source={SOURCE}", *overrides])


def test_a_full_inbox_loses_the_same_frames() -> None:
    faults = 'link=[{link="all", duplicate=1.0, jitter_ms=4.0}]'
    assert compare(on_paper("board.*.params.frames=1000", faults), Random(0))["size"]


def test_python_awaits_a_slow_library() -> None:
    scenario = on_paper("board.knee.params.slow_tick=50")
    assert_same(simulated(scenario), trajectory(scenario, *run_twin(scenario)))


def test_a_run_cannot_continue_from_an_interrupted_block(monkeypatch: pytest.MonkeyPatch) -> None:
    """Otherwise the libraries would compute the ticks of that block twice."""
    twin = Twin(on_paper(), build_board)
    loop = NativeLoop(twin)
    while not loop.advance(1):
        twin.tick()
    with monkeypatch.context() as patch:
        patch.setattr(NativeBody, "store", lambda _: signal.raise_signal(signal.SIGINT))
        with pytest.raises(KeyboardInterrupt):
            loop.advance(10)
    assert loop.advance(10) is None
    with pytest.raises(ProtocolError):
        twin.tick()


@pytest.mark.parametrize("tables", VARIANTS.values(), ids=("plain", "faults"))
def test_the_template_runs_few_ticks_in_python(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, tables: str
) -> None:
    """`stress` and the studies use `Simulation` too."""
    scenario, ticks = load(str(minimal_robot(tmp_path, tables))), []
    python_tick = Twin.tick

    def counted_tick(twin: Twin[Any]) -> Any:
        ticks.append(twin.lockstep.plant.tick)
        return python_tick(twin)

    monkeypatch.setattr(Twin, "tick", counted_tick)
    assert simulated(scenario).ticks == scenario.run.ticks
    assert len(ticks) < scenario.run.ticks / 20


def test_a_library_that_always_prints_keeps_its_log(monkeypatch: pytest.MonkeyPatch) -> None:
    settings = {"run.duration_s": 0.2, "board.*.source": SOURCE, "board.knee.params.prints": 1.0}
    native = decmesh.run("paper", set=settings)
    monkeypatch.setenv(LOOP_VARIABLE, "python")
    assert native.log
    assert native.log == decmesh.run("paper", set=settings).log


@pytest.mark.parametrize(
    ("overrides", "backend", "reason"),
    [
        ([], "C", "all features are supported"),
        (["bus.broadcast=true", "bus.per=limb"], "C", "all features are supported"),
        (["board.knee.serial.port=absent"], "Python", "real chips at knee"),
    ],
)
def test_the_choice_gives_its_reason(
    tmp_path: Path, overrides: list[str], backend: str, reason: str
) -> None:
    write_template("minimal", tmp_path)
    assert choose_loop(load(str(tmp_path / "robot.toml"), overrides)) == (backend, reason)
