"""The native tick loop is bit-identical to Python on several lines and with broadcast."""

import os
from collections import Counter
from pathlib import Path
from random import Random

import pytest

from decmesh.launch.native.choice import LOOP_AVAILABLE
from decmesh.recording.trajectory import simulated, trajectory
from decmesh.scenario.load import load, resolved
from decmesh.scenario.reading import WrittenScenario
from plant_server.bus.links import bus_layout
from protocol.robot.scenario import ScenarioError
from tests.decmesh.launch.random_robots import ATTEMPTS, add_spare_links
from tests.decmesh.launch.test_native_loop import assert_same
from tests.decmesh.launch.test_native_step_boards import SOURCE, compare, on_paper, step_tables
from tests.decmesh.reference_runs import run_twin
from tests.module_agent.c_board import needs_compiler

pytestmark = [
    pytest.mark.slow,
    needs_compiler,
    pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler"),
]

WIRINGS = (
    ({"kind": "can-fd", "broadcast": True}, False),
    ({"kind": "can", "broadcast": True, "per": "limb"}, False),
    ({"kind": "can-fd", "per": "limb"}, False),
    ({"kind": "can", "per": "cable"}, True),
    ({"kind": "can-fd"}, True),
    ({"kind": "uart"}, False),
    ({"kind": "uart", "bit_rate": 460_800}, True),
    (None, True),
)
"""The `[bus]` table, and whether the robot has spare links."""
SEEDS = range(int(os.environ.get("DECMESH_LOOP_SEEDS", len(WIRINGS))))
BOARDS = 4, 5
"""Enough for a branch and a frame that crosses three cables. More take longer."""
FAULTS = "loss=0.1, jitter_ms=2.0, duplicate=0.3, burst_start=0.05, burst_end=0.3"


def wired_scenario(seed):
    """Return a random robot of step boards with the seed's wiring. Limbs need a branch."""
    rng, (bus, has_spares) = Random(seed), WIRINGS[seed % len(WIRINGS)]
    for _ in range(10 * ATTEMPTS):
        tables = step_tables(rng)
        timing = {key: value for key, value in tables.pop("bus", {}).items() if key != "kind"}
        timing.pop("extended_ids", None)
        if len(tables["board"]) not in BOARDS:
            continue
        if has_spares:
            add_spare_links(rng, tables, legs=1)
        tables["election"].pop("incomplete", None)
        for board in tables["board"]:
            board.get("clock", {}).pop("overrun_at_s", None)
        if bus is not None:
            tables["bus"] = timing | bus
        try:
            scenario = resolved(WrittenScenario(Path(f"random-{seed}.toml"), tables, []))
        except ScenarioError:
            continue
        if bus is None or "per" not in bus or len(bus_layout(scenario).lines) > 1:
            return scenario
    raise AssertionError(f"no valid robot for seed {seed}")


def test_blocks_equal_the_ticks_of_python():
    seen = Counter()
    for seed in SEEDS:
        print("seed", seed)  # Shown after a failure.
        seen += compare(wired_scenario(seed), Random(seed))
    assert seen["native ticks"] > 2 * seen["Python ticks"]
    assert set(seen) >= {"Departure", "Admission", "lines", "DELIVERED", "DROPPED"}


def test_a_full_inbox_loses_the_same_broadcast_frames():
    bus = 'bus={kind="can-fd", data_bit_rate=25000000, broadcast=true}'
    faults = 'link=[{link="all", duplicate=1.0, jitter_ms=9.0}]'
    timing = "run.tick_ms=3", "run.duration_s=0.3", "election.period_s=0.09"
    boards = "board.*.params.frames=1000", "board.*.lumped_delay_ms=9"
    scenario = on_paper(bus, faults, *timing, *boards)
    assert compare(scenario, Random(0))["excess"]


@pytest.mark.parametrize(
    "wiring",
    [
        ["bus.broadcast=true"],
        ["bus.broadcast=true", "bus.per=limb"],
        ['network.spare_links=["left_ankle-left_hip", "right_ankle-right_hip"]', "bus.per=limb"],
    ],
    ids=("broadcast", "broadcast per leg", "rings"),
)
def test_two_legs(wiring):
    pytest.importorskip("mujoco")
    events = (
        'event=[{at_s=0.03, do="unplug", joint="right_knee", duration_s=0.02},'
        ' {at_s=0.07, do="cut", link="left_ankle-left_knee", duration_s=0.02}]'
    )
    boards = f"board.*.source={SOURCE}", "board.*.params.frames=3", "run.duration_s=0.12"
    faults = f'link=[{{link="all", {FAULTS}}}]'
    scenario = load("biped", [*boards, events, faults, "bus.kind=can-fd", *wiring])
    seen = compare(scenario, Random(0))
    assert seen["native ticks"] > 2 * seen["Python ticks"]
    assert not seen["FAULT"]
    assert_same(simulated(scenario), trajectory(scenario, *run_twin(scenario)))
