"""`decmesh tune` for a robot with a socket, with a small search budget."""

import json
from functools import partial
from pathlib import Path

import pytest
from typer.testing import CliRunner

from decmesh.cli import tuning
from decmesh.cli.application import app
from decmesh.prediction.stability import stability
from decmesh.scenario.load import load
from decmesh.scenario.module_file import read_module
from decmesh.tuning import tune as search
from decmesh.tuning.modules import fixed_robots, plug_runs
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import Unplug
from protocol.robot.modules import Attach

CRATE = """\
controls = "link-orientation"
link = { name = "crate", mass_kg = 25.0, length_m = 0.5, com_m = 0.3 }
servo = { gravity_weight = 1.0, kd_s = 0.1 }
"""
FREE_SOCKET = "add-module", "--set", "event=[]"


@pytest.fixture(autouse=True)
def _short_search(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tuning, "tune_gains", partial(search.tune_gains, budget=20_000))
    monkeypatch.setattr(search, "verify_parts", lambda *_: {})  # Tested without modules.
    monkeypatch.setattr(search, "VERIFY_MIN_S", 2.0)
    monkeypatch.setattr(search, "VERIFY_MAX_S", 2.0)
    Path("crate.toml").write_text(CRATE)


def tune(*argv):
    return CliRunner().invoke(app, ["tune", *argv])


@pytest.mark.slow
def test_gains_that_fail_only_with_a_module_are_tuned_to_hold_with_and_without_it():
    def stable_empty_and_occupied(source):
        plug = 'event=[{at_s=1.0,do="plug",joint="neck",module="crate.toml"}]'
        result = stability(load(source, [plug]))
        return result.stable, result.with_modules[0].stable

    assert stable_empty_and_occupied("add-module") == (True, False)
    result = tune(*FREE_SOCKET, "--module", "crate.toml", "--gains", "gain", "--json")
    facts = json.loads(result.stdout)
    assert facts["tuning"]["cases"] == ["with empty sockets", "with crate in neck"]
    assert stable_empty_and_occupied(facts["scenario"]) == (True, True)


@pytest.mark.slow
def test_a_module_that_no_gain_can_hold_is_named():
    Path("crate.toml").write_text(CRATE.replace("kd_s = 0.1", "kd_s = 0.0, g_servo = 3.0"))
    result = tune(*FREE_SOCKET, "--module", "neck=crate.toml", "--gains", "gravity")
    assert result.exit_code == ExitCode.FELL
    chatter = [line for line in result.stdout.splitlines() if "chatters" in line]
    cases = [line.partition(":")[0] for line in chatter]
    assert cases == ["- with crate in neck", "- while modules are plugged"]


@pytest.mark.slow
def test_a_socket_without_a_module_gets_a_note():
    result = tune(*FREE_SOCKET, "--gains", "gravity")
    assert result.exit_code == ExitCode.OK
    assert "neck was tuned as an empty socket only" in result.stdout


def test_scheduled_and_given_modules_are_all_cases():
    scenario = load("add-module", [])
    given = [Attach(3, read_module(name, 1.0)) for name in ("crate.toml", "head")]
    robots = fixed_robots(scenario, given)
    tops_kg = [robot.boards[-1].link.mass_kg for robot in robots.values()]
    assert tops_kg == [30.0, 4.0, 2.0, 25.0]
    scheduled, plugged = plug_runs(scenario, given).values()
    assert scheduled is scenario
    commands = [event.command for event in plugged.events]
    assert commands == [given[0], Unplug(3), given[1], Unplug(3)]
    assert plugged.run.ticks > plugged.events[-1].tick


@pytest.mark.parametrize(
    ("argv", "message"),
    [
        (("paper", "--module", "head"), "no socket"),
        ((*FREE_SOCKET, "--module", "hip=head"), "SOCKET=FILE"),
        ((*FREE_SOCKET, "--module", "absent.toml"), "absent.toml"),
        ((*FREE_SOCKET, "--module", "head", "--set", "election.rounds=2"), "election.rounds"),
    ],
)
def test_an_unusable_module_is_rejected_before_the_search(argv, message):
    result = tune(*argv)
    assert result.exit_code == ExitCode.BAD_INPUT
    assert message in result.stderr
    assert [path.name for path in Path().iterdir()] == ["crate.toml"]
