"""A baseline is loaded, protected and reported like a law, and never changes the motion."""

import json
import shutil
from pathlib import Path
from queue import SimpleQueue

import pytest

import decmesh
from decmesh.isolation.call_watch import CallWatch, Hangs
from decmesh.scenario.load import load
from decmesh.scenario.user_code.inventory import CustomCode
from module_agent.custom.calls import call_counter
from module_agent.custom.sandbox import python_sources
from module_agent.firmware.config import board_config
from module_agent.process.watchdog import Watchdog
from protocol.robot.scenario import ScenarioError
from tests import commands
from tests.decmesh.emulation import needs_mujoco
from tests.module_agent.custom.programs import AGENT
from tests.module_agent.step.projects import needs_compiler

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_project")]

MODELS = """
from pathlib import Path

import decmesh


class Pd:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        return -300 * seen.error_rad - 40 * seen.rate_rad_s


class Raises(Pd):
    def torque_nm(self, seen):
        return 1 / 0 if seen.tick == 50 else super().torque_nm(seen)


class Marks(Pd):
    def __init__(self, config):
        Path("executed").touch()


class Talkative(Pd):
    def torque_nm(self, seen):
        for index in range(21 if seen.tick > 20 else 20):
            decmesh.record(f"term_{index}", index)
        return super().torque_nm(seen)


class TakesName(Pd):
    def torque_nm(self, seen):
        decmesh.record("law_nm", 0)
        return super().torque_nm(seen)
"""
PD = """
#include "decmesh_servo.h"
float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  return -300 * seen->error_rad - 40 * seen->rate_rad_s;
}
float offset_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  return torque_nm(config, seen) + 1;
}
"""
SHORT = {"run.duration_s": 0.2}
PROMISE = "--require=hip.mismatch_nm <= 0.01"


@pytest.fixture
def _project(_in_empty_folder):
    Path("old").mkdir()
    for name, text in ("models.py", MODELS), ("pd.c", PD), ("old/pd.c", PD):
        Path(name).write_text(text)


def keys(law, baseline, joint="hip"):
    named = {f"board.{joint}.controller": law, f"board.{joint}.baseline": baseline}
    return SHORT | {key: value for key, value in named.items() if value}


def settings(law, baseline):
    return [f"{key}={value}" for key, value in keys(law, baseline).items()]


def command(name, law, baseline, *more):
    options = (f"--set={each}" for each in settings(law, baseline))
    short = commands.ANY_SOLE * (name == "run")
    return commands.decmesh(name, "paper", *options, *short, *more, cwd=Path.cwd())


def state_hash(folder):
    return json.loads(Path(folder, "summary.json").read_text())["state_sha256"]


@needs_compiler
@pytest.mark.parametrize(
    ("law", "baseline", "is_in_c"),
    [
        ("pd.c:torque_nm", "models:Pd", False),
        ("models:Pd", "pd.c:torque_nm", False),
        (None, "models:Pd", False),
        (None, "pd.c:torque_nm", True),
        ("pd.c:torque_nm", "built-in", True),
    ],
)
def test_a_baseline_counts_as_custom_code(law, baseline, is_in_c):
    scenario = load("paper", settings(law, baseline))
    config = board_config(scenario, "hip")
    code = CustomCode.of(scenario)
    assert not code.is_built_in
    assert code.law_joints == {"hip"}
    assert code.runs_on_host
    assert code.has_c_code == ("pd.c:torque_nm" in (law, baseline))
    assert code.has_only_c_code == config.has_only_c_code == is_in_c
    assert bool(python_sources(config)) != is_in_c


def test_false_removes_a_baseline():
    removed = [*settings("models:Pd", "models:Raises"), "board.hip.baseline=false"]
    assert load("paper", removed) == load("paper", settings("models:Pd", None))


@pytest.mark.parametrize(
    "more",
    [
        {},
        {"failsafe.mode": "fail-operational"},
        {"board.ankle.estimators": {}},
        pytest.param({"body.legs": 2}, marks=needs_mujoco),
    ],
)
def test_every_board_can_have_one_without_moving_differently(more):
    alone = decmesh.run("paper", set=SHORT | more)
    side = "left_" * ("body.legs" in more)
    for baseline in "built-in", "models:Pd":
        compared = decmesh.run("paper", set=keys(None, baseline, "*") | more, follow_up=False)
        for name in (f"{side}{joint}.mean_torque_nm" for joint in ("ankle", "knee", "hip")):
            assert compared.measures[name] == alone.measures[name]
        assert (compared.measures[f"{side}hip.mismatch_nm"] > 0) == (baseline != "built-in")


def test_a_class_object_can_be_a_baseline():
    class Offset:
        def __init__(self, _config):
            pass

        def torque_nm(self, seen):
            return 1 - 300 * seen.error_rad - 40 * seen.rate_rad_s

    result = decmesh.run("paper", set=keys("models:Pd", Offset))
    assert result.measures["hip.mismatch_nm"] == pytest.approx(1)


@needs_compiler
def test_a_baseline_in_c_keeps_its_build_keys_beside_a_python_law():
    Path("pd.c").write_text(PD.replace("300", "KP"))
    arguments = "--twin", "--out=run", "--set=board.hip.defines={KP=300}", PROMISE
    assert command("run", "models:Pd", "pd.c:torque_nm", *arguments).returncode == 0
    commands.decmesh("save", "run", "--out=saved.toml", cwd=Path.cwd())
    original = load("paper", [*settings("models:Pd", "pd.c:torque_nm"), "board.hip.defines.KP=300"])
    assert load("saved.toml", []).boards[2].baseline == original.boards[2].baseline


def test_a_json_program_does_not_pass_its_command_on():
    program = {"board.hip.params.command": f"{{python}} -IS '{AGENT}'"}
    result = decmesh.run("paper", set=keys("program:Program", "models:Pd") | program)
    assert result.measures["hip.mismatch_nm"] > 0


@pytest.mark.parametrize(
    ("more", "problem"),
    [
        (["board.hip.baseline=program:Program"], "a JSON program cannot be a baseline"),
        (["board.hip.baseline=missing:Pd"], "missing.py not found"),
        (["board.hip.baseline=models:Missing"], "has no class Missing"),
        (["board.hip.mcu.core=cortex-m4f"], "whole firmware"),
        (['board.hip.command=["board"]'], "external program"),
    ],
)
def test_a_rejection_names_the_baseline(more, problem):
    with pytest.raises(ScenarioError, match=rf"board\.hip\.baseline: .*{problem}"):
        load("paper", [*settings(None, "models:Pd"), *more])


@needs_compiler
def test_a_compiler_error_names_the_baseline():
    Path("old/pd.c").write_text(PD + "mistake")
    result = command("check", "pd.c:torque_nm", "old/pd.c:torque_nm")
    assert result.returncode == 2
    assert "board.hip.baseline: " in result.stderr


@pytest.mark.parametrize(
    ("law", "baseline", "text"),
    [
        ("models:Pd", "models:Raises", "baseline: ZeroDivisionError"),
        ("models:TakesName", "models:Pd", "baseline: the comparison needs the signal 'law_nm'"),
    ],
)
def test_a_failed_comparison_is_named_and_fails(law, baseline, text):
    result = command("run", law, baseline, "--twin", "--out=run", PROMISE)
    assert result.returncode != 0
    assert text in result.stdout + result.stderr


def test_the_report_of_a_hang_names_the_baseline(monkeypatch):
    watch = CallWatch(Hangs())
    monkeypatch.setattr(call_counter, "published", watch.worker_end.published)
    assert call_counter.call_baseline(watch.crash_place) == ", in the baseline"
    assert watch.crash_place() == ""
    watch.close()


def test_the_watchdog_names_a_stuck_baseline():
    locations = SimpleQueue()

    def stuck():
        with Watchdog(lambda: 0, locations.put, timeout_s=0.01):
            return locations.get()

    assert call_counter.call_baseline(stuck).startswith("the baseline: ")


def test_a_study_does_not_resume_after_an_edit_of_the_baseline():
    Path("old/models.py").write_text(MODELS)
    arguments = "study", "models:Pd", "old.models:Pd", "--vary=run.seed=1", "--out=study", PROMISE
    assert "is violated" not in command(*arguments).stdout
    Path("old/models.py").write_text(MODELS.replace("300", "310"))
    assert "is violated" in command(*arguments).stdout


@needs_compiler
@pytest.mark.parametrize("law", ["pd.c:torque_nm", None])
def test_a_realtime_run_has_a_mismatch(law):
    command("run", law, "pd.c:offset_nm", "--set=run.mode=realtime", "--out=run")
    assert decmesh.load("run").measures["hip.mismatch_nm"] > 0.9


def test_the_signals_of_a_baseline_leave_room_for_those_of_the_law():
    result = command("run", "models:Talkative", "models:Talkative", "--twin", "--out=run", PROMISE)
    assert result.returncode == 0, result.stderr


@needs_compiler
def test_two_functions_of_one_file_stay_apart_after_a_restart():
    events = [
        {"at_s": 0.05, "do": "unplug", "joint": "hip"},
        {"at_s": 0.07, "do": "plug", "joint": "hip"},
    ]
    result = decmesh.run("paper", set=keys("pd.c:torque_nm", "pd.c:offset_nm") | {"event": events})
    assert result.measures["hip.mismatch_nm[0.15s..]"] == pytest.approx(1, abs=1e-3)


@needs_compiler
@pytest.mark.parametrize(("law", "baseline"), [("pd.c:torque_nm", "models:Pd"), (None, "built-in")])
def test_processes_give_the_same_run(law, baseline):
    for folder, *mode in ("processes",), ("twin", "--twin"):
        result = command("run", law, baseline, f"--out={folder}", PROMISE, *mode)
        assert result.returncode == 0, result.stdout + result.stderr
    assert state_hash("processes") == state_hash("twin")


@pytest.mark.parametrize("law", ["models:Marks", "computed_torque:ComputedTorque", None])
def test_a_stored_run_opens_without_executing_a_law(law):
    command("run", law, "models:Marks", "--twin", "--out=run")
    Path("executed").unlink()
    for name in "report", "export":
        assert commands.decmesh(name, "run", cwd=Path.cwd()).returncode == 0
    replay = commands.decmesh("replay", "run", cwd=Path.cwd())
    assert "identical: 200 ticks" in replay.stdout
    assert "the baseline of hip" in replay.stdout.partition("not verified")[2]
    assert not Path("executed").exists()


@needs_compiler
@pytest.mark.parametrize("edit", ["", "static int unused;"])
def test_a_saved_scenario_never_compares_a_law_with_its_own_file(edit):
    Path("old/pd.c").write_text(PD + edit)
    command("run", "pd.c:torque_nm", "old/pd.c:torque_nm", "--twin", "--out=run")
    shutil.copy("run/run.mcap", "lone.mcap")
    for run, baseline in ("run", "old/pd.c"), ("lone.mcap", "hip-baseline/pd.c"):
        commands.decmesh("save", run, f"--out={run}.toml", cwd=Path.cwd())
        assert f'baseline = "{baseline}:torque_nm"' in Path(f"{run}.toml").read_text()
