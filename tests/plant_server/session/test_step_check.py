"""Bodies that the integration step cannot resolve are rejected before the run."""

import pytest
from msgspec.structs import replace

from decmesh.scenario.load import load
from plant_server.session.step_check import check_body, check_steps
from protocol.robot.hardware import Segment
from protocol.robot.scenario import ScenarioError
from tests.plant_server.plant import plant


def test_a_rotor_is_limited_by_the_two_segments_that_it_couples():
    config, light = plant().plant.config, Segment(1e-9, 1.0, 0.5, 0.25e-9)
    # About their joints, the trunk has 0.5e-9 kg m², and the thigh with the trunk's mass 1.5e-9.
    check_body(config, (light, light, replace(light, armature_kg_m2=19.9)))
    with pytest.raises(ScenarioError, match=r"board\.2\.actuator\.armature_kg_m2: 20\.1 .* 20 "):
        check_body(config, (light, light, replace(light, armature_kg_m2=20.1)))


def test_automatic_substeps_are_the_fewest_that_pass():
    stiff = ["unattended.how=passive", "unattended.stiffness_nm_rad=1e6"]
    scenario = load("paper", [*stiff, "run.substeps=auto"])
    check_steps(scenario)
    needed = scenario.run.substeps
    with pytest.raises(ScenarioError, match=rf"unattended\.stiffness_nm_rad.*substeps={needed} "):
        check_steps(replace(scenario, run=replace(scenario.run, substeps=needed - 1)))
