"""A `Simulation` that runs in stages gives the same trajectories as whole runs."""

from dataclasses import asdict

import numpy as np
import pytest

from decmesh.recording import trajectory as trajectories
from decmesh.recording.trajectory import Simulation, simulated
from decmesh.scenario.lengthening import lengthened
from decmesh.scenario.load import load
from tests.decmesh.emulation import needs_emulator

pytestmark = pytest.mark.slow

CUT = "event=[{at_s=0.05, do='cut', link='knee-hip', duration_s=0.08}]"
BUS = ["bus.kind=can-fd", "run.link_frame=compact"]
ENDS = 33, 110, 230


def fields(run):
    return asdict(run) | {"wall_s": None, "scenario": run.scenario}


@pytest.mark.parametrize(
    ("name", "settings", "in_python"),
    [
        pytest.param("cortex-m", [], True, marks=needs_emulator),
        pytest.param("cortex-m", BUS, True, marks=needs_emulator),
        ("paper", BUS, True),
        ("paper", BUS, False),
    ],
)
def test_stages_give_the_same_run(monkeypatch, name, settings, in_python):
    monkeypatch.setattr(trajectories, "PART_TICKS", 25)
    if in_python:
        monkeypatch.setattr(trajectories, "block_columns", lambda *_: None)
    scenario = lengthened(load(name, [*settings, CUT]), ENDS[-1])
    whole, simulation = simulated(scenario), Simulation(scenario)
    assert (bool(whole.mcu), whole.bus is not None) == (name == "cortex-m", bool(settings))
    for end in ENDS[:-1]:
        stage = simulation.until(end)
        assert (stage.ending, stage.scenario.run.ticks) == ("complete", end)
        assert stage.state_sha256 == whole.rows(slice(0, end)).state_sha256
        if whole.mcu:  # A chip reports several ticks at once, so the last ones may be missing.
            known = ~np.isnan(stage.mcu_load)
            assert known[:-20].all()
            np.testing.assert_array_equal(stage.mcu_load[known], whole.mcu_load[:end][known])
        if whole.bus is not None:
            np.testing.assert_array_equal(stage.bus.load, whole.bus.load[:end])
    np.testing.assert_equal(fields(simulation.until(ENDS[-1])), fields(whole))
