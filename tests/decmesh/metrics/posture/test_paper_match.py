"""Recognition of the paper's experiment."""

from dataclasses import replace

import pytest

from decmesh.metrics.posture.paper_match import (
    PAPERS_SHA256,
    experiment_sha256,
    is_paper_experiment,
)
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.load import load
from decmesh.scenario.reading import available
from protocol.robot.events import Push
from tests.decmesh.recordings import run


@pytest.fixture(scope="module")
def whole() -> Trajectory:
    return run("paper")


@pytest.mark.slow
def test_only_the_paper_scenarios_have_the_known_digests() -> None:
    digests = {name: experiment_sha256(load(name)) for name in available()}
    paper_digests = PAPERS_SHA256.values()
    assert {
        name: digest for name, digest in digests.items() if digest in paper_digests
    } == PAPERS_SHA256


@pytest.mark.parametrize(
    "setting", ["run.seed=7", "run.pace=1", "election.enabled=false", "rig.name=other"]
)
def test_digest_ignores_seed_pace_controller_and_rig(setting: str) -> None:
    assert experiment_sha256(load("paper", [setting])) == PAPERS_SHA256["paper"]


@pytest.mark.parametrize(
    "setting",
    [
        "run.duration_s=2",
        "board.2.servo.kd_nm_s_rad=18.4",
        "election.rounds=3",
        "run.mode=realtime",
    ],
)
def test_other_settings_change_the_digest(setting: str) -> None:
    assert experiment_sha256(load("paper", [setting])) not in PAPERS_SHA256.values()


@pytest.mark.slow
def test_only_a_complete_run_without_interventions_matches(whole: Trajectory) -> None:
    assert is_paper_experiment(whole)
    assert not is_paper_experiment(replace(whole, ending="stopped"))
    pushed = (500, Push(link=2, force_n=10.0, ticks=100))
    assert not is_paper_experiment(replace(whole, events=[*whole.events, pushed]))
    assert not is_paper_experiment(replace(whole, torques_nm=whole.torques_nm[:-1]))
