"""The choice between C and Python boards, and its reason."""

import pytest

from deploy.scenario_file.load import load
from module_agent.backend import choose_backend
from module_agent.firmware.board_in_c import THERE
from module_agent.firmware.config import board_config

pytestmark = pytest.mark.skipif(not THERE, reason="the C extension is not built")


@pytest.mark.parametrize(
    ("name", "settings", "backend", "reason"),
    [
        ("paper", [], "C", "all features"),
        ("paper", ["run.mode=realtime"], "Python", "realtime mode"),
        ("wireless", [], "Python", "wireless elections"),
        ("two-arms", [], "Python", "branching"),
        ("backpack", [], "Python", "gains derived from the load"),
        ("computed-torque", [], "Python", "custom controller"),
    ],
)
def test_reason_names_the_feature(name, settings, backend, reason):
    scenario = load(name, settings)
    choices = [choose_backend(board_config(scenario, joint)) for joint in scenario.joints]
    assert {choice.backend for choice in choices if reason in choice.reason} == {backend}
