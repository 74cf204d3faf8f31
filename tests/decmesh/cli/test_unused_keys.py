"""Each command names the keys that it leaves out, and its own files get no such note."""

import json
from functools import partial
from pathlib import Path

import pytest
from typer.testing import CliRunner

import decmesh
from decmesh.cli import tuning
from decmesh.cli.application import app
from decmesh.scenario.messages.unused_keys import (
    IN_PROCESS,
    firmware_only,
    unused_key_notes,
    written_tables,
)
from decmesh.studies.posture import elections, run
from decmesh.studies.posture.excitation import MotionRequest
from decmesh.studies.posture.replaced_keys import replaced_key_notes
from decmesh.tuning import parts_verdicts, standing
from decmesh.tuning import tune as search
from tests.decmesh.bodies.robot_import import bipeds
from tests.module_agent.step.projects import needs_compiler

UNUSED = "not used, because"
ROBOT = """\
extends = "paper"
allow = ["chatter"]
require = ["fell == 0"]
[run]
duration_s = 0.2
[realtime]
rate_hz = 250.0
[rig]
security = "open"
"""
REALTIME, SECURITY, ALLOW, REQUIRE = "realtime.rate_hz is", "rig.security is", "allow", "require is"
ALL_SET = [
    *("--set", "realtime.rate_hz=250", "--set", "rig.security=open", "--set", "run.duration_s=0.2"),
    *("--set", 'allow=["chatter"]', "--set", 'require=["fell == 0"]'),
]


@pytest.fixture(autouse=True)
def _short_runs(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tuning, "Verification", partial(standing.Verification, max_s=2.0))
    monkeypatch.setattr(tuning, "tune_gains", partial(search.tune_gains, budget=4_000))
    monkeypatch.setattr(parts_verdicts, "find_spec", lambda _name: None)
    monkeypatch.setattr(search, "VERIFY_MIN_S", 2.0)
    monkeypatch.setattr(search, "VERIFY_MAX_S", 2.0)
    Path("robot.toml").write_text(ROBOT)


def command(*argv):
    result = CliRunner().invoke(app, list(argv), catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result


def noted(stderr):
    lines = [line for line in stderr.splitlines() if UNUSED in line or "only decmesh test" in line]
    return [key for key in (REALTIME, SECURITY, ALLOW, REQUIRE) for line in lines if key in line]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("argv", "keys"),
    [
        (["run", "robot.toml", "--twin"], [REALTIME, SECURITY]),
        (
            ["study", "robot.toml", "--seeds", "2", "--workers", "1", "--measure", "energy_j"],
            [REALTIME, SECURITY],
        ),
        (["tune", "robot.toml", "--gains", "damping"], [REALTIME, REQUIRE]),
    ],
    ids=["run", "study", "tune"],
)
def test_a_command_prints_each_note_once_beside_its_json(argv, keys):
    result = command(*argv, "--json")
    assert noted(result.stderr) == keys
    assert json.loads(result.stdout)


@pytest.mark.slow
def test_check_warns_of_unused_keys_and_of_a_program_and_keeps_its_verdicts():
    plain, custom = (
        json.loads(command("check", *argv, "--json").stdout)
        for argv in (["paper"], ["robot.toml", "--set", 'board.hip.command=["./hip"]'])
    )
    unused, program = custom["warnings"]
    assert unused.startswith(REALTIME)
    assert "external program of hip is not analysed" in program
    assert "no trial run" in custom["loop"]["unconfirmed"]
    assert (plain["warnings"], custom["loop"] | {"unconfirmed": None}) == ([], plain["loop"])


@pytest.mark.slow
@pytest.mark.usefixtures("_no_paper_figures")
def test_paper_and_te_report_a_setting_that_defeats_their_comparison():
    off = "--set", "election.enabled=false", *ALL_SET
    stderr = command("paper", "--twin", *off).stderr
    assert "election.enabled=false is overridden" in stderr
    assert noted(stderr) == [REALTIME, SECURITY]
    period = "--values", "0.1", "--workers", "1", "--set", "election.period_s=0.05"
    stderr = command("measure", "te", *period, *off).stderr
    assert "election.period_s=0.05 is overridden" in stderr
    assert f"--values is {UNUSED} elections are off" in stderr
    assert noted(stderr) == [REALTIME, SECURITY, REQUIRE]


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_study_names_only_a_key_that_none_of_its_points_uses():
    changes = {"run.duration_s": 0.1, "election.protocol": "event-triggered"}
    study = partial(decmesh.study, "paper", workers=1)
    assert len(study(vary={"election.enabled": [False, True]}, set=changes)) == 2
    with pytest.warns(UserWarning, match="election.protocol is not used") as warnings:
        study(vary={"link.loss": [0, 0.1]}, set=changes | {"election.enabled": False})
    assert [warning.filename for warning in warnings] == [__file__]


def test_a_posture_study_names_the_keys_of_a_file_that_it_replaces():
    Path("mine.toml").write_text(
        'extends = "translation"\nrun.duration_s = 30.0\nrun.seed = 5\nelection.period_s = 0.3\n'
        "link = [{ loss = 0.25 }]\n"
    )
    grid = partial(elections.grid, settings=[], periods_s=[0.1], losses=[0.1], seeds=1, cycles=2)
    (note,) = replaced_key_notes("mine.toml", [], grid(scenario="mine.toml"))
    assert note.startswith("run.duration_s, election.period_s and link.loss are not used")
    cases = run.grid(["mine.toml"], MotionRequest(2, amplitude=3.0), seeds=1, settings=[])
    (note,) = replaced_key_notes("mine.toml", [], cases)
    assert note.startswith("run.duration_s is not used")


@pytest.mark.parametrize("name", ["tilt", "translation", "dec-pendulum"])
def test_a_posture_study_of_a_built_in_scenario_has_no_note(name):
    cases = run.grid([name], MotionRequest(3), seeds=1, settings=[])
    assert list(replaced_key_notes(name, [], cases)) == []


@pytest.mark.slow
@needs_compiler
@pytest.mark.usefixtures("_forked_workers")
def test_a_consensus_measurement_names_the_faults_of_a_scenario_but_no_key_of_the_template():
    command("firmware", "own", "--template", "minimal")
    Path("faulty.toml").write_text(
        'extends = "own/robot.toml"\nbus.background_load = 0.5\n[[link]]\nloss = 0.5\n'
    )
    measure = partial(
        decmesh.measure_consensus, boards=3, graph="line", loss=0, epochs=2, workers=1
    )
    plain = measure(protocol="own")
    with pytest.warns(UserWarning, match="link and bus.background_load are not used"):
        faulty = measure(protocol="faulty.toml")
    assert {**faulty[0], "protocol": "own"} == plain[0]
    assert list(unused_key_notes(written_tables("own/robot.toml"), [firmware_only()])) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    "argv",
    [
        ["new", "--parts", "typical"],
        ["new", "--tune"],
        ["new", "--legs", "2"],
        ["import", "robot.xml"],
        ["import", "robot.xml", "--legs", "2"],
    ],
    ids=" ".join,
)
def test_a_generated_file_has_no_note(argv):
    if "import" in argv or "--legs" in argv:
        pytest.importorskip("mujoco")
        Path("robot.xml").write_text(bipeds.mjcf())
    Path("robot.toml").unlink()
    command(*argv)
    (file,) = Path().glob("**/*.toml")
    assert list(unused_key_notes(written_tables(str(file)), IN_PROCESS)) == []


@pytest.mark.slow
@pytest.mark.parametrize("call", [decmesh.run, decmesh.Robot, decmesh.test])
@pytest.mark.usefixtures("_forked_workers")
def test_the_api_warns_at_the_call(call):
    with pytest.warns(UserWarning, match=UNUSED) as warnings:
        call("robot.toml")
    assert noted("\n".join(str(each.message) for each in warnings)) == [REALTIME, SECURITY]
    assert {each.filename for each in warnings} == {__file__}


@pytest.mark.slow
def test_test_applies_allow_and_require_and_names_the_other_keys():
    assert noted(command("test", "robot.toml", "--workers", "1").stderr) == [REALTIME, SECURITY]


@pytest.mark.slow
def test_the_check_of_the_api_warns_of_a_program():
    with pytest.warns(UserWarning, match="external program of hip is not analysed"):
        assert decmesh.Scenario("paper", {"board.hip.command": ["./hip"]}).check().stable
