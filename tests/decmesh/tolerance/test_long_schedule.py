"""`explain` reduces a file with many faults in short runs, and its result fails a test."""

import json
import tomllib

import pytest

from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh

pytestmark = pytest.mark.slow
ROBOT = """
extends = "paper"
allow = ["sole-exceeded"]
board."*".initial_deg = 0.1
run.duration_s = 20
"""
HARMLESS = '{ at_s = 0.35, do = "cut", link = "hip", duration_s = 0.01, every_s = 0.3, count = %d }'


def explained(folder, culprit, count, *options, require=(), rule="hysteresis:Hysteresis"):
    text = f"{ROBOT}require = {list(require)}\nevent = [{HARMLESS % count}, {culprit}]"
    text += f'\nelection = "{rule}"'
    (folder / "many.toml").write_text(text)
    found = json.loads(decmesh("explain", "many.toml", "--json", *options, cwd=folder).stdout)
    assert decmesh("test", found["file"], cwd=folder).returncode == ExitCode.VIOLATED
    return found, tomllib.loads((folder / found["file"]).read_text())


def test_the_repeats_end_at_the_first_violation(tmp_path):
    cut = '{ at_s = 4.02, do = "cut", link = "hip", duration_s = 0.2 }'
    found, saved = explained(tmp_path, cut, 60, require=["overlap_ms == 0"])
    assert [event["at_s"] for event in saved["event"]] == [4.02]
    assert 4.1 < saved["run"]["duration_s"] < 4.5
    (cause,) = found["causes"]
    assert [found["events"][index]["table"]["at_s"] for index in cause["events"]] == [4.02]
    assert (len(found["events"]), cause["minimal"], found["exhaustive"]) == (61, True, False)


def test_a_failure_of_the_follow_up_is_reduced_too(tmp_path):
    found, saved = explained(tmp_path, '{ at_s = 19.9, do = "unplug", joint = "knee" }', 60)
    assert found["failure"]["kind"] == "fall"
    assert [event["do"] for event in saved["event"]] == ["unplug"]


@pytest.mark.parametrize(("rule", "count"), [("hysteresis:Hysteresis", 19), ("max-consensus", 60)])
def test_twenty_faults_and_a_built_in_election_get_the_full_search(tmp_path, rule, count):
    cut = '{ at_s = 4.02, do = "cut", link = "hip", duration_s = 0.2 }'
    _, saved = explained(tmp_path, cut, count, require=["overlap_ms == 0"], rule=rule)
    (event,) = saved["event"]
    assert event["duration_s"] < 0.1
    assert "run" not in saved


@pytest.mark.parametrize("runs", [2, 9, 33])
def test_the_number_of_runs_is_kept(tmp_path, runs):
    cut = '{ at_s = 4.02, do = "unplug", joint = "knee" }'
    found, _ = explained(tmp_path, cut, 60, "--runs", str(runs))
    assert len(found["runs"]) <= runs
