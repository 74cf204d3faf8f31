"""The bench's posture, the promises that tests keep, and the summary of what they omit."""

import json
import tomllib
from itertools import pairwise

import pytest

import decmesh
from decmesh.generated_tests.control.robot import Robot
from decmesh.generated_tests.folder import TestFolder
from decmesh.generated_tests.joint_bench.baseline import baseline_tests
from decmesh.generated_tests.joint_bench.fault_relations import lossy
from decmesh.generated_tests.joint_bench.fixture import Fixture
from decmesh.generated_tests.joint_bench.motion_relations import far, knocks, load, wind_up
from decmesh.generated_tests.joint_bench.script import Script
from decmesh.generated_tests.joint_bench.tests import SCRIPTS, bench_joints, checked_test
from decmesh.generated_tests.promises import promises_of
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import GENERATE
from protocol.process.exit_codes import ExitCode
from tests.decmesh.generated_tests.projects import generate, run_tests, with_code

PD = 'controller.hip = "design_laws:Pd"'
COARSE = "run.tick_ms = 5"
"""For a test that is not about the verdicts, because the generator simulates many runs."""
KEPT = """
from design_laws import Pd, clamp

class Kept(Pd):
    last_nm = None

    def limited_nm(self, torque_nm, seen):
        torque_nm = clamp(torque_nm, min(50, self.limit_nm))
        last_nm = torque_nm if self.last_nm is None else self.last_nm
        self.last_nm = last_nm + clamp(torque_nm - last_nm, 1.7)
        return self.last_nm
"""
WEAK = """
from design_laws import Pd

class Weak(Pd):
    share = 0.1

    def gravity_nm(self, seen):
        return 0.0
"""


def robot_of(folder, *lines, base="paper"):
    (file := with_code(folder) / "robot.toml").write_text(
        "\n".join([f'extends = "{base}"', *lines])
    )
    prepared = prepare(str(file), (), GENERATE)
    return Robot(prepared.written, prepared.scenario)


def test_only_upper_limits_without_a_window_on_torques_and_speeds_are_promises(tmp_path):
    promises = ["hip.torque_nm <= 30", "hip.torque_step_nm < 2", "knee.speed_deg_s <= 90"]
    others = ["hip.torque_nm[1s..] <= 3", "hip.torque_nm >= 1", "hip.error_deg <= 9", "fell == 0"]
    others.append("hip.torque_nm <= 2 * knee.torque_nm")
    robot = robot_of(tmp_path, PD, f"require = {json.dumps(promises + others)}")
    assert [str(each.requirement) for each in promises_of(robot.scenario)] == promises


@pytest.mark.parametrize("text", ["90 >= x", "2 * x <= 180", "x - 90 <= 0", "-x >= -100 + 10"])
def test_any_spelling_of_an_upper_limit_is_a_promise(tmp_path, text):
    robot = robot_of(tmp_path, PD, f'require = ["{text.replace("x", "hip.torque_nm")}"]')
    assert [str(each.requirement) for each in robot.promises] == ["hip.torque_nm <= 90"]


@pytest.mark.slow
@pytest.mark.parametrize(("law", "code"), [("Kept", ExitCode.OK), ("Pd", ExitCode.VIOLATED)])
def test_a_law_passes_only_if_it_keeps_its_tight_promises(tmp_path, law, code):
    (tmp_path / "law.py").write_text(KEPT)
    promises = (
        ["hip.torque_nm <= 50", "hip.torque_step_nm <= 1.7"]
        if law == "Kept"
        else ["hip.torque_nm <= 150"]
    )
    robot_of(tmp_path, f'controller.hip = "law:{law}"', f"require = {json.dumps(promises)}")
    assert f"They keep these promises: {', '.join(promises)}." in generate(tmp_path)["notes"]
    result = run_tests(tmp_path, "tests" if law == "Kept" else "tests/bench-hip-peak.toml")
    assert result.returncode == code, result.stdout


@pytest.mark.parametrize(
    ("promise", "script", "expected"),
    [
        (
            "hip.speed_deg_s <= 10",
            far,
            ["hip.speed_deg_s[1s..8s]", "hip.speed_deg_s[12.655s..19.655s]"],
        ),
        ("hip.speed_deg_s <= 10", knocks, []),
        ("hip.torque_nm <= 20", far, ["hip.torque_nm"]),
        ("hip.torque_nm <= 20", wind_up, ["hip.torque_nm"]),
        ("hip.torque_step_nm <= 0.1", knocks, ["hip.torque_step_nm"]),
    ],
)
def test_a_promise_is_kept_unless_the_stimulus_breaks_it(tmp_path, promise, script, expected):
    fixture = Fixture(robot_of(tmp_path, PD, f'require = ["{promise}"]'), "hip")
    limits = checked_test(fixture, SCRIPTS.index(script)).limits
    kept = [each.requirement.split()[0] for each in limits if "promises" in each.meaning]
    assert kept == expected


@pytest.mark.parametrize("joint", ["ankle", "knee", "hip"])
@pytest.mark.parametrize("reference_deg", [0, 25, 170])
def test_the_load_is_balanced_whatever_the_references(tmp_path, joint, reference_deg):
    """The plant is the independent check: the joint rests there with almost no torque."""
    robot = robot_of(
        tmp_path,
        f'controller.{joint} = "design_laws:Pd"',
        f"board.hip.reference_deg = {reference_deg}",
    )
    script = Script(fixture := Fixture(robot, joint), "rest", "")
    script.wait(1)
    (TestFolder(tmp_path / "tests", robot.written.path, robot.scenario)).write(
        [fixture.base(with_code=True), script.file(with_code=True)]
    )
    hangs = abs(fixture.reference_deg) > 90
    allowed_nm = 1.1 * fixture.push_nm if hangs else 0.01 * fixture.push_nm
    asked_nm = decmesh.run(tmp_path / "tests" / script.name).ticks.asked_nm
    assert abs(asked_nm[-1, robot.scenario.joints.index(joint)]) <= allowed_nm


@pytest.mark.slow
@pytest.mark.parametrize(
    ("script", "benched", "expected"),
    [
        (knocks, ["ankle", "knee", "hip"], ["hip"]),
        (knocks, ["knee", "hip"], ["ankle", "hip"]),
        (lossy, ["ankle", "knee", "hip"], ["ankle", "knee", "hip"]),
        (load, ["ankle", "knee", "hip"], ["ankle", "knee", "hip"]),
    ],
)
def test_a_locked_law_runs_unless_its_own_bench_covers_it(tmp_path, script, benched, expected):
    robot = robot_of(tmp_path, 'controller = "design_laws:Pd"')
    test = checked_test(Fixture(robot, "hip"), SCRIPTS.index(script), benched)
    boards = test.resolve(robot.written).boards
    assert [board.joint for board in boards if board.controller] == expected


@pytest.mark.parametrize("joint", ["ankle", "knee", "hip"])
def test_each_kind_of_fault_follows_a_calm_second_once(tmp_path, joint):
    """The second begins with a restart, because a board remembers a failed sensor for longer."""
    bench = next(baseline_tests(Fixture(robot_of(tmp_path, PD), joint)))
    events = (table for group in bench.events for table in group.tables)
    faults = [each for each in events if each["do"] in ("sensor", "loss", "cut", "unplug")]
    after_calm = {
        fault.get("fault", fault["do"])
        for before, fault in pairwise(faults)
        if (before["do"], before.get("joint")) == ("unplug", joint)
        and fault["at_s"] - before["at_s"] - before["duration_s"] > 1
    }
    assert after_calm == {fault.get("fault", fault["do"]) for fault in faults}


def test_each_kind_of_code_and_each_promise_gets_a_bench(tmp_path):
    lines = 'controller = "design_laws:Pd"', 'board.j5.controller = "design_laws:Pid"'
    robot = robot_of(tmp_path, *lines, 'require = ["j3.torque_nm <= 50"]', base="chain")
    assert {"j3", "j5"} < set(joints := bench_joints(robot))
    assert len(joints) == 3


@pytest.mark.slow
def test_a_joint_that_the_bench_cannot_judge_is_named_and_has_no_test(tmp_path):
    (tmp_path / "weak.py").write_text(WEAK)
    robot_of(tmp_path, 'controller = { knee = "design_laws:Pd", hip = "weak:Weak" }', COARSE)
    summary = generate(tmp_path)
    assert (
        "cannot judge it" in dict(map(dict.values, summary["left_out"]))["the bench tests of hip"]
    )
    assert not list(tmp_path.glob("tests/bench-hip-*"))
    assert (tmp_path / "tests/bench-knee-mirror.toml").exists()
    (line,) = (each for each in summary["notes"] if each.startswith("All bench tests allow"))
    base = tomllib.loads((tmp_path / "tests/base/bench-knee.toml").read_text())
    assert line.endswith(f"{', '.join(base['allow'])}.")


@pytest.mark.slow
def test_a_new_promise_outdates_the_tests_in_the_command_and_in_python(tmp_path):
    robot_of(tmp_path, PD, COARSE)
    generate(tmp_path)
    robot_of(tmp_path, PD, COARSE, 'require = ["hip.torque_nm <= 50"]')
    file = tmp_path / "tests/bench-hip-knocks.toml"
    result = run_tests(tmp_path, file)
    assert (result.returncode, len(result.stderr.splitlines())) == (ExitCode.OK, 1)
    assert "generated before a change" in result.stderr
    with pytest.warns(UserWarning, match="generated before a change"):
        assert decmesh.test(file, out=tmp_path / "out", workers=1)
