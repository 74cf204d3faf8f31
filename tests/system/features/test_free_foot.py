"""`run.engine = "mujoco"` with the rest of the product."""

import csv
import json
import subprocess
import sys
from math import dist

import numpy as np
import pytest
from typer.testing import CliRunner

import decmesh
from decmesh.cli.application import app
from decmesh.live.recorded_run import RecordedRun
from decmesh.recording.reading import read_recording
from decmesh.recording.replay import other_engine, verification
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.source import RecordSource
from decmesh.scenario.load import load
from plant_server.body import mujoco_model
from protocol.process.fingerprint import other_arithmetic
from protocol.robot.events import Tipping
from protocol.robot.scenario import ScenarioError

EVENTFUL = {
    "run.engine": "mujoco",
    "run.arithmetic": "portable",
    "run.duration_s": 0.4,
    "unattended.how": "braked",
    "board.0.force_plate": True,
}
EVENTS = [
    {
        "at_s": 0.02,
        "do": "tilt",
        "peak_to_peak_deg": 1.0,
        "stimulus": {"kind": "raised-cosine", "out_s": 0.5},
    },
    {"at_s": 0.05, "do": "unplug", "joint": "knee"},
    {"at_s": 0.1, "do": "push", "segment": "shank", "force_n": -200.0, "duration_s": 0.3},
]
WITHOUT_MUJOCO = (
    "import sys; sys.modules['mujoco'] = None; from decmesh.__main__ import main; main()"
)


def eventful():
    scenario = decmesh.Scenario("paper", EVENTFUL)
    scenario.tables["event"] = EVENTS
    return scenario


@pytest.fixture(scope="module")
def result():
    return decmesh.run(eventful())


@pytest.fixture(scope="module")
def folder(result, tmp_path_factory):
    path = tmp_path_factory.mktemp("free-foot") / "run"
    result.save(path)
    return path


def replay(folder):
    source = RecordSource(folder)
    return verification.verify(source, RecordedParts(source.head))


def without_mujoco(*arguments):
    command = [sys.executable, "-c", WITHOUT_MUJOCO, *map(str, arguments)]
    return subprocess.run(command, capture_output=True, text=True, check=False)


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        (["run.ground_friction=0.3"], "run.ground_friction: 0.3"),
        (["run.engine=bullet"], "run.engine"),
    ],
)
def test_unsupported_settings_are_rejected_by_key(settings, message):
    with pytest.raises(ScenarioError, match=message):
        load("paper", settings)


def test_a_body_without_a_sole_gets_a_plausible_one():
    sole = load("paper", ["run.engine=mujoco"]).boards[0].foot
    assert (sole.ahead_m, sole.behind_m) == pytest.approx((0.2, 0.06), abs=0.002)


@pytest.mark.slow
@pytest.mark.parametrize(("force_n", "ending"), [(-70, "complete"), (-80, "fell")])
def test_a_backward_push_of_80_newtons_topples_the_papers_body(force_n, ending):
    upright = {"run.engine": "mujoco", "run.duration_s": 3, "board.*.initial_deg": 0}
    robot = decmesh.Robot("paper", set=upright)
    robot.push(force_n, segment="trunk", duration_s=0.1)
    robot.step(3000)
    assert robot.result().ending == ending


@pytest.mark.slow
def test_the_recording_holds_the_foot_and_replays(result, folder):
    stored = read_recording(folder).trajectory
    assert np.array_equal(stored.foot, result.ticks.foot)
    assert Tipping(begins=True) in [event for _, event in stored.events]
    assert replay(folder).as_json()["identical"]


@pytest.mark.slow
def test_replay_names_another_type_of_machine(folder, monkeypatch):
    other = other_engine.host() | {"machine": "riscv64"}
    monkeypatch.setattr(other_engine, "host", lambda: other)
    monkeypatch.setattr(mujoco_model, "FOOT_MASS_SHARE", 0.03)
    assert any("not portable" in line and "machine" in line for line in replay(folder).lines())


@pytest.mark.slow
def test_the_recording_states_that_only_the_boards_are_portable(folder):
    facts, summary = read_recording(folder).facts, json.loads((folder / "summary.json").read_text())
    for stated in (facts, summary):
        assert (stated["arithmetic"], stated["portable_plant"]) == ("portable", False)
    assert other_arithmetic(facts) == []
    other = "sin=00000000"
    elsewhere = {"plant_fingerprint": other, "board_fingerprints": {other: ["knee"]}}
    assert other_arithmetic(facts | elsewhere) == ["plant"]


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["built-in", "mujoco"])
def test_check_states_that_the_plant_is_not_portable(engine):
    settings = "--set", f"run.engine={engine}", "--set", "run.arithmetic=portable"
    checked = CliRunner().invoke(app, ["check", "dec-pendulum", *settings])
    assert (checked.exit_code, "the plant is not" in checked.stdout) == (0, engine == "mujoco")


@pytest.mark.slow
def test_playback_shows_the_ankle_on_the_tipped_sole(folder):
    view = RecordedRun("run", read_recording(folder)).at(400)
    ankle_m, foot = view.segments[0].start_m, view.foot
    assert (dist(ankle_m, foot.toes_m), dist(ankle_m, foot.heel_m)) == pytest.approx(
        (0.199, 0.0599)
    )
    assert abs(foot.toes_m[1] - foot.heel_m[1]) > 0.005  # More than the support tilts.


@pytest.mark.slow
def test_without_mujoco_a_recording_opens_and_a_run_gets_a_hint(result, folder, tmp_path):
    assert without_mujoco("export", folder, "--to", "csv", "--out", tmp_path).returncode == 0
    with next(tmp_path.glob("*ticks*.csv")).open() as file:
        tilts_rad = [float(row["foot_tilt_rad"]) for row in csv.DictReader(file)]
    assert tilts_rad == result.ticks.foot_column("tilt_rad")[:-1].tolist()
    for command in (("replay", folder), ("check", "paper", "--set", "run.engine=mujoco")):
        ended = without_mujoco(*command)
        assert (ended.returncode, "pip install 'mujoco" in ended.stderr) == (2, True), ended.stderr


@pytest.mark.processes
def test_processes_give_the_same_bytes(result):
    separate = decmesh.run(eventful(), processes=True).ticks
    assert separate.state_sha256 == result.ticks.state_sha256
    assert np.array_equal(separate.foot, result.ticks.foot)
