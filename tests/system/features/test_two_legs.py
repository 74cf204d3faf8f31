"""A robot with two legs in recordings and in deployments."""

import json
from pathlib import Path

import numpy as np
import pytest

import decmesh
from decmesh.recording.reading import read_recording
from decmesh.recording.replay import verification
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.source import RecordSource
from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from module_agent.process import configuration
from plant_server.spool.spool import SpoolWriter
from protocol.wire.wiring import rig_of
from tests.decmesh.reference_runs import run_twin

pytest.importorskip("mujoco")

EVENTS = (
    '{at_s=0.02, do="push", segment="trunk", force_n=30.0, direction_deg=60.0}',
    '{at_s=0.05, do="unplug", joint="left_knee", duration_s=0.05}',
    '{at_s=0.06, do="unplug", joint="right_hip_roll", duration_s=0.05}',
    '{at_s=0.12, do="cut", link="left_ankle-right_ankle"}',
)
EVENTFUL = ["run.duration_s=0.2", f"event=[{', '.join(EVENTS)}]"]


def replay(path: Path) -> dict[str, object]:
    source = RecordSource(path)
    return verification.verify(source, RecordedParts(source.head)).as_json()


@pytest.mark.slow
def test_the_recording_holds_the_stance_and_replays(tmp_path: Path) -> None:
    result = decmesh.run(
        "biped", set={"run.duration_s": 0.35, "event.0.at_s": 0.3}, follow_up=False
    )
    result.save(tmp_path / "run")
    assert np.array_equal(read_recording(tmp_path / "run").trajectory.stance, result.ticks.stance)
    assert replay(tmp_path / "run")["identical"]


@pytest.mark.slow
def test_a_replay_finds_an_altered_stance(tmp_path: Path) -> None:
    scenario = load("biped", EVENTFUL)
    records, outcome = run_twin(scenario)
    stance = records[-5].stance
    assert stance is not None
    altered = stance._replace(right=stance.right._replace(roll_rad=0.1))
    records[-5] = records[-5]._replace(stance=altered)
    with SpoolWriter(tmp_path / "run.spool", scenario) as spool:
        for record in records:
            spool.append(record, None)
        spool.close(outcome)
    assert "right_foot_roll_rad of the stance" in json.dumps(replay(tmp_path / "run.spool"))


def test_each_board_survives_its_configuration_file(tmp_path: Path) -> None:
    scenario = load("biped")
    for joint in scenario.joints:
        config, path = board_config(scenario, joint), tmp_path / f"{joint}.json"
        path.write_bytes(configuration.encode(config, rig_of(scenario)))
        assert configuration.load(path).board == config
