"""The pose in the status agrees with the pose computed from recordings."""

import numpy as np
import pytest
from msgspec.structs import replace

from decmesh.recording.posture import com_m as recorded_com_m
from decmesh.recording.posture import joint_positions_m
from decmesh.scenario.load import load
from plant_server.body.support import Support
from plant_server.session.config import plant_config
from plant_server.session.plant import Plant
from plant_server.session.pose import com_m, segments_m
from tests.plant_server.plant import POSTURE_RAD, SEGMENT, plant


@pytest.mark.parametrize("name", ["paper", "two-arms"])
def test_segment_positions_and_com_match_the_recording(name: str) -> None:
    scenario = load(name, [])
    body = Plant(plant_config(scenario), run_id=1).body
    body.support = Support(tilt_rad=0.05, translation_m=0.3)
    orientations_rad = np.array([body.orientations_rad()])
    joints_m = joint_positions_m(scenario.boards, orientations_rad)[0] + [0.3, 0.0]
    lines = segments_m(body)
    below = [parent + 1 for parent in scenario.structure.parents]
    assert [start for start, _ in lines] == pytest.approx(joints_m[below], abs=1e-12)
    assert [end for _, end in lines] == pytest.approx(joints_m[1:], abs=1e-12)
    expected_m = recorded_com_m(scenario.boards, orientations_rad)[0] + [0.3, 0.0]
    assert com_m(body) == pytest.approx(expected_m, abs=1e-12)


def test_a_centre_of_mass_off_the_axis_turns_with_its_segment() -> None:
    shifted = plant(segment_specs=(SEGMENT, SEGMENT, replace(SEGMENT, com_forward_m=-0.3)))
    shift_m = np.subtract(com_m(shifted.plant.body), com_m(plant().plant.body))
    trunk_rad = sum(POSTURE_RAD)
    assert shift_m == pytest.approx([-0.1 * np.cos(trunk_rad), 0.1 * np.sin(trunk_rad)])
