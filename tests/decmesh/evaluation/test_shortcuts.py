"""The shortcuts that make a trial cheaper give the results of the general code."""

from copy import deepcopy

import numpy as np
import pytest

from decmesh.recording.trajectory import Simulation
from decmesh.scenario.load import EventVariants, load, resolved
from decmesh.scenario.reading import read_scenario
from decmesh.tabular.column_statistics import row_sums
from decmesh.tabular.columns import ColumnBuffer
from protocol.robot.scenario import canonical

EVENTS = [
    {"at_s": 0.01, "do": "cut", "link": "knee-hip", "duration_s": 0.02, "protected": True},
    {"at_s": 0.02, "do": "unplug", "joint": "knee", "duration_s": 100.0},
]


@pytest.mark.parametrize("name", ["paper", "hardware", "lossy", "can-fd"])
def test_added_events_resolve_as_in_a_file(name):
    source = read_scenario(name)
    tree = deepcopy(source.tree)
    tree.setdefault("event", []).extend(EVENTS)
    variants = EventVariants.of(source, resolved(source))
    assert canonical(variants.with_events(EVENTS)) == canonical(
        resolved(source._replace(tree=tree))
    )
    assert variants.with_events([EVENTS[1] | {"joint": "elbow"}]) is None


@pytest.mark.parametrize("modules", [2, 12])
def test_added_events_of_a_chain_resolve_as_in_a_file(modules):
    source = read_scenario("chain")
    variants = EventVariants.of(source, resolved(source, [f"body.modules={modules}"]))
    events = [EVENTS[0] | {"link": "j1-j2"}, EVENTS[1] | {"joint": "j2"}]
    expected = resolved(source._replace(tree=source.tree | {"event": events}))
    assert canonical(variants.with_events(events)) == canonical(expected)
    assert variants.with_events([events[1] | {"joint": "top"}]) is None  # The socket is empty.


def test_a_robot_with_custom_code_is_always_resolved_again():
    source = read_scenario("computed-torque")
    assert EventVariants.of(source, resolved(source)) is None


def test_joint_states_are_those_of_a_run_that_stops_at_each():
    cut = "event=[{at_s=0.05, do='cut', link='knee-hip', duration_s=0.009}]"
    scenario = load("paper", ["run.duration_s=0.1", cut])
    stepped, states = Simulation(scenario), Simulation(scenario).joint_states(range(10, 150, 10))
    for tick, state in zip(range(10, 100, 10), states, strict=True):
        stepped.run_until(tick)
        assert state.tolist() == [*stepped.plant.body.angles_rad, *stepped.plant.body.rates_rad_s]


@pytest.mark.parametrize("width", range(1, 10))
def test_row_sums_round_like_numpy(width):
    real, imaginary = np.random.default_rng(width).normal(size=(2, 200, width))
    for table in (real, real + 1j * imaginary, real > 0.0):
        assert row_sums([*table.T]).tobytes() == table.sum(axis=1).tobytes()


def test_a_short_snapshot_keeps_its_values():
    column = ColumnBuffer(int, expected_rows=10)
    column.append([1])
    snapshot = column.snapshot([2])
    column.append([3])
    assert (snapshot.tolist(), column.finish().tolist()) == ([1, 2], [1, 3])
