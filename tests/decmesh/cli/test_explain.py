"""`decmesh explain`, as a user runs it."""

import json
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from tests.commands import decmesh
from tests.decmesh.cli.quick_explain import explain_without_shortening

pytestmark = pytest.mark.slow
SHORT = 'extends = "paper"\nrun.duration_s = 0.3\n'
CUT = '{at_s = 0.135, do = "cut", link = "knee-hip", duration_s = 0.004}'
LIMP = """
from pathlib import Path
Path(__file__).with_name("executed").touch()

class Limp:
    def __init__(self, config): pass
    def torque_nm(self, seen): return 0.0
"""


def _explain(folder: Path, text: str, *options: str) -> str:
    (folder / "a.toml").write_text(text)
    done = decmesh("explain", "a.toml", *options, cwd=folder)
    assert done.returncode == 0, done.stderr
    return done.stdout


def test_independent_causes_of_a_fall_in_the_follow_up(tmp_path: Path) -> None:
    faults = '{at_s=0.2, do="unplug", joint="knee"}, {at_s=0.25, do="unplug", joint="ankle"}'
    text = _explain(tmp_path, f"{SHORT}event = [{CUT}, {faults}]", "--runs", "7")
    assert "The unplug of knee at 0.2 s alone makes it fall." in text
    assert "The unplug of ankle at 0.25 s alone also makes it fall." in text
    assert "The cut of knee-hip at 0.135 s does not matter." in text
    assert "unfinished" in text
    repeat = decmesh("run", "runs/a-explained.toml", "--twin", cwd=tmp_path)
    assert repeat.returncode == 3
    assert "to keep them" not in repeat.stderr


def test_a_constant_link_fault_violates_a_requirement(tmp_path: Path) -> None:
    text = f'{SHORT}require = ["leader_p99_ms <= 5"]\nlink = [{{loss = 0.6}}]\nevent = [{CUT}]'
    result = json.loads(_explain(tmp_path, text, "--json"))
    assert result["failure"]["requirement"] == "leader_p99_ms <= 5"
    assert [cause["events"] for cause in result["causes"]] == [[0]]
    assert result["events"][0]["name"] == "the constant loss of 60 % on all links"
    passed = json.loads(_explain(tmp_path, SHORT, "--json"))
    assert (passed.keys(), passed["status"], passed["file"]) == (result.keys(), "pass", None)


def test_the_suggested_spare_cable_makes_a_robot_with_a_cut_pass(tmp_path: Path) -> None:
    robot = 'extends = "blackout"\nrun.duration_s = 1.5\n'
    (tmp_path / "a.toml").write_text(robot)
    text = explain_without_shortening("a.toml", tmp_path)
    _, _, advice = text.partition("With a spare cable, the robot passes.")
    table = "\n".join(advice.splitlines()[1:3])
    assert _explain(tmp_path, robot + table).startswith("PASS")


def test_a_realtime_scenario_is_rejected(tmp_path: Path) -> None:
    (tmp_path / "a.toml").write_text(f'{SHORT}run.mode = "realtime"')
    done = decmesh("explain", "a.toml", cwd=tmp_path)
    assert (done.returncode, "explain a lockstep run" in done.stderr) == (2, True)


def test_custom_code_needs_consent_and_its_late_fall_needs_no_event(tmp_path: Path) -> None:
    (tmp_path / "limp.py").write_text(LIMP)
    (tmp_path / "a.toml").write_text(f"{SHORT}event = [{CUT}]")
    servo = "board.ankle.controller=limp:Limp"
    decmesh("run", "a.toml", "--twin", "--set", servo, "--strict", "--out", "run", cwd=tmp_path)
    (tmp_path / "executed").unlink()
    rejected = decmesh("explain", "run", cwd=tmp_path)
    assert (rejected.returncode, "--controllers" in rejected.stderr) == (2, True)
    assert not (tmp_path / "executed").exists()
    done = decmesh("explain", "run", "--controllers", ".", cwd=tmp_path)
    assert "The robot falls without any event" in done.stdout


@pytest.mark.parametrize("tick", [0, 400], ids=["run", "follow-up"])
def test_a_crash_of_custom_code_before_a_fall_is_named(tmp_path: Path, tick: int) -> None:
    (tmp_path / "limp.py").write_text(LIMP.replace("0.0", f"0 / (seen.tick < {tick})"))
    text = _explain(tmp_path, f'{SHORT}board.ankle.controller = "limp:Limp"')
    assert text.count("ZeroDivisionError") == 1


def test_the_saved_scenario_finds_the_firmware_of_a_recording(tmp_path: Path) -> None:
    decmesh("firmware", "code", "--template", "minimal", cwd=tmp_path)
    options = "--twin", "--set", "run.duration_s=0.1", "--require", "energy_j < 0", "--out", "run"
    decmesh("run", "code/robot.toml", *options, cwd=tmp_path)
    decmesh("explain", "run", "--controllers", "code", cwd=tmp_path)
    assert '"../code' in (tmp_path / "run/explained.toml").read_text()
    assert decmesh("run", "explained.toml", "--twin", cwd=tmp_path / "run").returncode == 24


def test_a_stall_is_named_and_shortened(tmp_path: Path) -> None:
    stall = [tick / 1000 for tick in range(20, 120)]
    text = f"{SHORT}board.knee.clock.overrun_at_s = {stall}\nboard.hip.clock.skew_ppm = 20"
    result = json.loads(_explain(tmp_path, text, "--json"))
    (cause,) = result["causes"]
    (error,) = (result["hardware_errors"][index] for index in cause["hardware_errors"])
    assert (result["events"], cause["events"]) == ([], [])
    assert error["name"] == "the series of overruns of knee at 0.02 s"
    assert error["table"] == {"joint": "knee", "clock": {"overrun_at_s": stall}}
    _, knee, hip = load(str(tmp_path / result["file"])).boards
    ticks = round(1e3 * cause["error_durations_s"][0])
    assert ticks < len(stall)
    assert (knee.clock.overrun_ticks, hip.clock.skew_ppm) == (tuple(range(20, 20 + ticks)), 0.0)


def test_a_slow_clock_is_the_cause_of_a_recorded_failure(tmp_path: Path) -> None:
    (tmp_path / "a.toml").write_text('extends = "paper"\nboard.knee.clock.skew_ppm = -9100')
    decmesh("run", "a.toml", "--twin", "--strict", "--no-mcap", "--out", "run", cwd=tmp_path)
    text = decmesh("explain", "run", cwd=tmp_path).stdout
    assert "The clock skew of -9100 ppm on knee alone makes it fail" in text
    assert "without any event" not in text.lower()


def test_a_misspelt_measure_is_not_called_violated(tmp_path: Path) -> None:
    text = _explain(tmp_path, f'{SHORT}require = ["lean_degg <= 5"]\nevent = [{CUT}]')
    assert "unknown measure 'lean_degg'" in text
    assert "lean_degg <= 5 cannot be checked" in text
    assert "violate" not in text
