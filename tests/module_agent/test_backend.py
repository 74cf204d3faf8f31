"""The choice between C and Python boards, and its reason."""

import pytest

from decmesh.bodies.anthropometry import bodies
from decmesh.bodies.anthropometry.scaling import scaled_scenario
from decmesh.scenario.load import load
from decmesh.scenario.reading import available
from module_agent.backend import choose_backend
from module_agent.firmware.board_in_c import C_AVAILABLE
from module_agent.firmware.config import board_config

pytestmark = pytest.mark.skipif(not C_AVAILABLE, reason="the C extension is not built")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "settings", "backend", "reason"),
    [
        ("paper", [], "C", "all features"),
        ("paper", ["run.mode=realtime"], "C", "all features"),
        ("paper", ["board.0.lumped_delay_ms=1000"], "Python", "lumped_delay_ticks"),
        ("hysteresis", [], "C", "all features"),
        ("hysteresis", ["run.mode=realtime"], "Python", "custom election rule in realtime"),
        ("computed-torque", [], "C", "all features"),
        ("computed-torque", ["run.mode=realtime"], "Python", "custom controller in realtime"),
    ],
)
def test_reason_names_the_feature(name, settings, backend, reason):
    scenario = load(name, settings)
    choices = [choose_backend(board_config(scenario, joint)) for joint in scenario.joints]
    assert {choice.backend for choice in choices if reason in choice.reason} == {backend}


@pytest.mark.slow
@pytest.mark.parametrize("name", sorted(available()))
def test_shipped_scenarios_run_in_c(name):
    scenario = load(name)
    for joint in scenario.joints[: len(scenario.built_in)]:
        choice = choose_backend(board_config(scenario, joint))
        assert choice.backend != "Python", choice.reason


def test_the_default_body_of_new_runs_in_c(tmp_path):
    joints, file = ["ankle", "knee", "hip"], tmp_path / "body.toml"
    source = bodies.source_for(joints)
    links = bodies.body_segments(80.0, 1.8, joints, source)
    file.write_text(scaled_scenario(links, mass_kg=80.0, stature_m=1.8, source=source)())
    scenario = load(str(file))
    assert [choose_backend(board_config(scenario, joint)).backend for joint in joints] == ["C"] * 3
