"""One error names all optional packages that a scenario lacks."""

import shlex
import sys

import pytest

from decmesh.launch.emulation import check_emulation
from decmesh.scenario.load import load
from protocol.robot.scenario import ScenarioError
from tests.decmesh.emulation import needs_mujoco

MODULES = {"mujoco": "mujoco", "unicorn": "unicorn", "pyelftools": "elftools"}
"""The module of each package."""


def uninstall(monkeypatch, packages):
    for package, module in MODULES.items():
        if package in packages:
            monkeypatch.setitem(sys.modules, module, None)
        else:
            pytest.importorskip(module)


def named_packages(error):
    (line,) = str(error.value).splitlines()
    return [pin.partition(">=")[0] for pin in shlex.split(line.partition("pip install")[2])]


@pytest.mark.parametrize("packages", [[*MODULES], ["mujoco", "pyelftools"], ["mujoco"]])
def test_one_line_names_all_missing_packages(packages, monkeypatch):
    uninstall(monkeypatch, packages)
    with pytest.raises(ScenarioError) as error:
        load("testbed")
    assert named_packages(error) == packages


def test_a_package_that_the_scenario_does_not_need_is_not_named(monkeypatch):
    uninstall(monkeypatch, MODULES)
    with pytest.raises(ScenarioError) as error:
        load("paper", ["run.engine=mujoco"])
    assert named_packages(error) == ["mujoco"]


def test_emulated_boards_need_no_package_until_they_run(monkeypatch):
    uninstall(monkeypatch, MODULES)
    assert load("cortex-m").emulated


@needs_mujoco
def test_a_scenario_that_was_resolved_elsewhere_names_all_packages_too(monkeypatch):
    scenario = load("testbed")
    uninstall(monkeypatch, MODULES)
    with pytest.raises(ScenarioError) as error:
        check_emulation(scenario)
    assert named_packages(error) == [*MODULES]
