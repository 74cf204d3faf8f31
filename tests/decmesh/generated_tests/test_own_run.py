"""`new --tests` reports a scenario whose own run collapses."""

from pathlib import Path

import pytest

from decmesh.cli import new_tests
from decmesh.generated_tests.plan import GeneratedFile

LAW = """
class Law:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        load = seen.body.supported
        gravity_nm = load.mass_kg * 9.81 * load.x_m
        return -{share} * (gravity_nm + 60 * seen.error_rad + 20 * seen.rate_rad_s)
"""


@pytest.mark.slow
@pytest.mark.parametrize(("share", "falls"), [(0, True), (1, False)])
def test_a_fall_is_reported_before_the_tests_are_made(share, falls, tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("law.py").write_text(LAW.format(share=share))
    Path("robot.toml").write_text(
        'extends = "paper"\nrun = { duration_s = 4, tick_ms = 5 }\nboard.hip.controller = "law:Law"'
    )
    printed = []

    def add_test(plan, *_):
        printed.append(capsys.readouterr().err)
        plan.tests.append(GeneratedFile("control-balance.toml", "", ()))

    monkeypatch.setattr(new_tests, "add_control_tests", add_test)
    new_tests.write_tests("robot.toml", Path("tests"), as_json=True)
    assert ("its own run fails" in printed[0]) == falls
