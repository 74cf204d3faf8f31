"""A `Simulation` on the Python loop, compared with the reference `run_twin`."""

import numpy as np
import pytest

from decmesh.recording import trajectory as trajectories
from decmesh.scenario.load import load
from tests.decmesh.emulation import needs_emulator
from tests.decmesh.reference_runs import run_twin


@pytest.mark.slow
@needs_emulator
def test_emulated_chips_give_the_same_run_in_parts(monkeypatch):
    monkeypatch.setattr(trajectories, "PART_TICKS", 7)
    scenario, reports = load("cortex-m", ["run.duration_s=0.15"]), []
    expected = trajectories.trajectory(scenario, *run_twin(scenario, reports), reports)
    run = trajectories.simulated(scenario)
    assert (run.state_sha256, run.events) == (expected.state_sha256, expected.events)
    assert run.mcu
    assert run.mcu == expected.mcu
    np.testing.assert_array_equal(run.mcu_load, expected.mcu_load)
