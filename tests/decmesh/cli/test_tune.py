"""`decmesh tune` and `decmesh new`, with a small search budget."""

import json
from functools import partial
from pathlib import Path

import pytest
from typer.testing import CliRunner

from decmesh.cli import tuning
from decmesh.cli.application import app
from decmesh.prediction.loop.parts import with_parts
from decmesh.scenario.load import load
from decmesh.tuning import parts_verdicts
from decmesh.tuning import tune as search
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import StoppedError
from protocol.robot.sole import plausible_sole

UNSTABLE = "board.knee.servo.kd_nm_s_rad=120"
SERVO = """\
class Servo:
    def __init__(self, config):
        print("constructed")

    def torque_nm(self, seen):
        raise ValueError("broken servo")
"""


@pytest.fixture(autouse=True)
def _short_search(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tuning, "tune_gains", partial(search.tune_gains, budget=40_000))
    monkeypatch.setattr(tuning, "usable_cores", lambda: 2)
    monkeypatch.setattr(parts_verdicts, "find_spec", lambda _name: None)  # No free foot.
    monkeypatch.setattr(search, "VERIFY_MIN_S", 2.0)
    monkeypatch.setattr(search, "VERIFY_MAX_S", 2.0)


def decmesh(*argv):
    return CliRunner().invoke(app, list(argv))


@pytest.mark.slow
def test_an_unstable_file_is_tuned_into_a_new_one_deterministically(monkeypatch):
    original = '# My notes.\nextends = "paper"\n'
    Path("robot.toml").write_text(original)
    Path("other").mkdir()
    result = decmesh("tune", "robot.toml", "--set", UNSTABLE, "--json")
    monkeypatch.setattr(tuning, "usable_cores", lambda: 1)
    repeated = decmesh("tune", "robot.toml", "--set", UNSTABLE, "--out", "other/again.toml")
    assert (result.exit_code, repeated.exit_code) == (ExitCode.OK, ExitCode.OK)
    facts = json.loads(result.stdout)
    assert (facts["stands"], facts["stable_with_elections"]) == (True, True)
    assert facts["tuning"]["cost"] < facts["tuning"]["initial_cost"]
    assert "%" in result.stderr
    assert Path("robot.toml").read_text() == original
    changes = [f"{change['key']}={change['new']}" for change in facts["tuning"]["changes"]]
    expected = load("paper", [UNSTABLE, *changes]).boards
    assert load(facts["scenario"]).boards == load("other/again.toml").boards == expected


@pytest.mark.slow
def test_the_best_result_is_written_even_if_it_falls():
    result = decmesh("tune", "paper", "--set", "board.*.servo.torque_limit_nm=1", "--json")
    facts = json.loads(result.stdout)
    assert (result.exit_code, facts["stands"]) == (ExitCode.FELL, False)
    assert "fell" in facts["problems"][0]
    assert load("paper-tuned.toml").boards[0].servo.torque_limit_nm == 1


@pytest.mark.slow
@pytest.mark.parametrize("cores", [1, 2])
def test_a_failing_controller_is_named_and_its_output_stays_out_of_the_json(cores, monkeypatch):
    monkeypatch.setattr(tuning, "usable_cores", lambda: cores)
    Path("robot").mkdir()
    Path("robot/tuned_servo.py").write_text(SERVO)
    Path("robot/a.toml").write_text('extends = "paper"\ncontroller = "tuned_servo:Servo"\n')
    result = decmesh("tune", "robot/a.toml", "--gains", "damping", "--json")
    assert result.exit_code == ExitCode.FELL
    assert any("broken servo" in problem for problem in json.loads(result.stdout)["problems"])
    assert load("a-tuned.toml").boards[0].controller is not None


@pytest.mark.parametrize("argv", [["tune", "paper"], ["new", "--tune"]])
@pytest.mark.parametrize("name", ["mine.toml", "missing/new.toml"])
def test_an_unusable_output_is_rejected_before_the_search(argv, name, monkeypatch):
    monkeypatch.delattr(tuning, "tune_gains")
    Path("mine.toml").write_text("# Mine.")
    error = decmesh(*argv, "--out", name).exception
    assert error.code == ExitCode.NO_OUTPUT
    assert name in str(error)
    assert Path("mine.toml").read_text() == "# Mine."


@pytest.mark.slow
def test_realtime_and_unknown_gains_are_rejected():
    error = decmesh("tune", "paper", "--set", "run.mode=realtime").exception
    assert error.code == ExitCode.BAD_INPUT
    assert "run.mode=lockstep" in str(error)
    assert decmesh("tune", "paper", "--gains", "kp").exit_code == ExitCode.BAD_INPUT


@pytest.mark.parametrize("cores", [1, 2])
def test_an_interrupted_search_leaves_no_file(cores, monkeypatch, tmp_path):
    def interrupted(_scenario, _to_beat):
        raise StoppedError

    monkeypatch.setattr(tuning, "usable_cores", lambda: cores)
    monkeypatch.setattr(search, "evaluate", interrupted)
    with pytest.raises(StoppedError):
        decmesh("tune", "paper")
    assert not list(tmp_path.iterdir())


@pytest.mark.slow
def test_new_writes_the_tuned_gains():
    result = decmesh("new", "--joints", "ankle", "--tune", "--json")
    facts = json.loads(result.stdout)
    assert (result.exit_code, facts["stands"]) == (ExitCode.OK, True)
    assert decmesh("new", "--joints", "ankle", "--out", "plain.toml").exit_code == ExitCode.OK
    changes = [f"{change['key']}={change['new']}" for change in facts["tuning"]["changes"]]
    assert changes
    assert load("body.toml").boards == load("plain.toml", changes).boards


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mass_kg", "height_m", "joints"),
    [(80, 1.8, "ankle,knee,hip"), (3, 0.5, "ankle,knee,hip"), (600, 4, "ankle,knee")],
)
def test_a_new_body_stands_on_a_plausible_sole(mass_kg, height_m, joints):
    result = decmesh(
        "new", f"--mass={mass_kg}", f"--height={height_m}", "--joints", joints, "--json"
    )
    facts = json.loads(result.stdout)
    assert (facts["problems"], facts["stable_with_elections"]) == ([], True)
    assert facts["warnings"] == []
    assert [(each["stands"], each["stable_with_cuts"]) for each in facts["parts"].values()] == [
        (True, True)
    ] * 2
    boards = load("body.toml").boards
    assert boards[0].foot == plausible_sole(boards)


@pytest.mark.slow
def test_new_writes_typical_parts_with_the_same_gains():
    for parts in ("ideal", "typical"):
        decmesh("new", "--joints", "ankle,hip", "--parts", parts, "--out", f"{parts}.toml")
    assert load("typical.toml").boards == with_parts(load("ideal.toml"), "typical").boards
    assert load("typical.toml").boards != load("ideal.toml").boards


@pytest.mark.slow
def test_gains_that_need_ideal_parts_are_tuned_for_typical_ones():
    too_damped = "board.knee.servo.kd_nm_s_rad=35"
    options = "--set", too_damped, "--gains", "damping", "--json"
    assert json.loads(decmesh("tune", "paper", *options).stdout)["parts"]["typical"]["stands"]
    decmesh("tune", "paper", *options, "--parts", "typical", "--out", "typical.toml")
    assert all(board.sensors.differentiates for board in load("typical.toml").boards)
