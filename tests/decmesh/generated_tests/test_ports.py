"""C ports of Python laws, and the tests that compare them.

`ports` has seven correct pairs, and 21 mistakes as edits of the C files. All are model-labelled.
Only `fault-mode` and its mistake were written with sight of the tests.
"""

import shutil
import tomllib
from pathlib import Path

import pytest

from decmesh.generated_tests.control.robot import Robot
from decmesh.generated_tests.folder import TestFolder
from decmesh.generated_tests.joint_bench.baseline import baseline_tests
from decmesh.generated_tests.joint_bench.fixture import Fixture
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import GENERATE
from protocol.process.exit_codes import ExitCode
from tests.decmesh.generated_tests.projects import generate, run_tests
from tests.module_agent.step.projects import needs_compiler

PORTS = Path(__file__).parent / "ports"
ROBOT = """
extends = "paper"

[board.hip]
controller = "{file}:torque_nm"
baseline = "{model}"
"""
KNEE = ROBOT.replace("[board.hip]", 'failsafe.mode = "fail-operational"\n[board.knee]')
CAUTIOUS = """
from decmesh import State

class Model:
    integrates, share = {State.RUNNING}, 0.5

    def __init__(self, config):
        self.tick_s, self.integral = config.tick_s, 0.0

    def torque_nm(self, seen):
        self.integral += self.tick_s * seen.error_rad * (seen.state in self.integrates)
        limit_nm = 100.0 * (1.0 if seen.state == State.RUNNING else self.share)
        torque_nm = 100 * seen.error_rad + 10 * seen.rate_rad_s + 10 * self.integral
        return -max(-limit_nm, min(limit_nm, torque_nm))

class KeepsIntegrating(Model):
    integrates = {State.RUNNING, State.HOLDING}

class KeepsItsLimit(Model):
    share = 1.0
"""
ESCAPES = {"product-overflows"}
NEED_MODULE = {"count-not-reset", "state-as-boolean"}
NEED_BENCH = {
    "dwell-not-reset",
    "heat-from-demand",
    "integer-abs",
    "integral-not-reset",
    "stop-in-degrees",
    "tracking-reversed",
}
"""The short test of the free robot finds all others."""


def entries(kind):
    listed = tomllib.loads((PORTS / f"{kind}s.toml").read_text("utf-8"))[kind]
    return {each["name"]: each for each in listed}


PAIRS, BUGS = entries("pair"), entries("bug")


def install(folder, port, robot=ROBOT):
    text = (PORTS / port["file"]).read_text("utf-8")
    edited = text.replace(port["old"], port["new"]) if "old" in port else text
    (folder / port["file"]).write_text(edited, "utf-8")
    (folder / "robot.toml").write_text(robot.format_map(port), "utf-8")


def run_baseline_test(folder, joint, name):
    """Write and run one test, without the calibration that the other generated tests need."""
    prepared = prepare(str(folder / "robot.toml"), (), GENERATE)
    tests = baseline_tests(Fixture(Robot(prepared.written, prepared.scenario), joint))
    test = next(each for each in tests if each.name == name)
    TestFolder(folder / "tests", prepared.written.path, prepared.scenario).write([test.base, test])
    return run_tests(folder, f"tests/{name}")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    """Return a project whose tests are written once. They do not depend on the law."""
    folder = shutil.copytree(PORTS, tmp_path_factory.mktemp("ports") / "project")
    install(folder, PAIRS["slew-pid"])
    generate(folder)
    return folder


def test_each_edit_applies_in_one_place():
    counts = [(PORTS / bug["file"]).read_text("utf-8").count(bug["old"]) for bug in BUGS.values()]
    assert counts == [1] * 21


@pytest.mark.slow
@needs_compiler
@pytest.mark.parametrize("name", PAIRS)
def test_a_correct_port_passes(folder, name):
    install(folder, PAIRS[name])
    tests = (f"tests/baseline-hip-{test}.toml" for test in ("free", "bench", "module"))
    result = run_tests(folder, *tests)
    assert result.returncode == ExitCode.OK, result.stdout


@pytest.mark.slow
@needs_compiler
@pytest.mark.parametrize("name", [name for name in BUGS if name not in ESCAPES])
def test_a_porting_mistake_gives_a_mismatch(folder, name):
    install(folder, BUGS[name])
    test = "bench" if name in NEED_BENCH else "module" if name in NEED_MODULE else "free"
    result = run_tests(folder, f"tests/baseline-hip-{test}.toml")
    assert result.returncode == ExitCode.VIOLATED, result.stdout
    assert "hip.mismatch_nm <= 0.074 is violated" in result.stdout


@pytest.mark.slow
@needs_compiler
def test_a_loss_on_the_bench_meets_a_law_in_its_normal_mode(tmp_path):
    """A fail-operational board reconstructs a sensor long after its fault, which hid this bug."""
    folder = shutil.copytree(PORTS, tmp_path / "project")
    install(folder, BUGS["count-not-reset"], KNEE)
    result = run_baseline_test(folder, "knee", "baseline-knee-bench.toml")
    assert result.returncode == ExitCode.VIOLATED, result.stdout
    assert "knee.mismatch_nm <= 0.25 is violated" in result.stdout


def install_cautious(folder, law, keys=""):
    (folder / "cautious.py").write_text(CAUTIOUS, "utf-8")
    laws = f'controller = "cautious:{law}"\nbaseline = "cautious:Model"'
    (folder / "robot.toml").write_text(f'extends = "paper"\n{keys}\n[board.hip]\n{laws}', "utf-8")


@pytest.mark.slow
@pytest.mark.parametrize("law", ["KeepsIntegrating", "KeepsItsLimit"])
def test_incomplete_samples_meet_a_lasting_error_and_a_large_torque(tmp_path, law):
    install_cautious(tmp_path, law)
    result = run_baseline_test(tmp_path, "hip", "baseline-hip-module.toml")
    assert result.returncode == ExitCode.VIOLATED, result.stdout
    assert "hip.mismatch_nm <= 0.074 is violated" in result.stdout


@pytest.mark.slow
def test_other_settings_overload_no_bus(tmp_path):
    bus = 'run.link_frame = "compact"\nbus = { kind = "can-fd", data_bit_rate = 3_000_000 }'
    install_cautious(tmp_path, "Model", f"{bus}\nelection.rounds = 10")
    result = run_baseline_test(tmp_path, "hip", "optional/baseline-hip-other-settings.toml")
    assert result.returncode == ExitCode.OK, result.stdout
