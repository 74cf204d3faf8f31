"""Each kind of verdict appears when it should, and only then."""

from dataclasses import replace

import numpy as np
import pytest

from decmesh.api.run import run as run_script
from decmesh.metrics.posture.growing_sway import growing_sway
from decmesh.report.compose import compose
from decmesh.report.runs import analyse_recording
from decmesh.scenario.reading import EMULATED
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.events import Departure, Push, ReferenceChange, Tilt
from protocol.robot.stimuli import Sines
from tests.decmesh import recordings
from tests.decmesh.emulation import shipped

GROWS = ("board.*.servo.gravity_weight=0.3", "election.period_s=0.02", "board.*.initial_deg=0.1")
FALLS = ("hotplug-limp", 'event=[{at_s=0.0, do="unplug", joint="knee"}]')
SHIPPED = {
    "bad-sensors": {"fall", "sole-exceeded"},
    "biped": {"failed-elections"},
    "blackout": {"sole-exceeded", "failed-elections"},
    "bursty": {"failed-elections"},
    "hardware": {"failed-elections"},
    "hotplug-limp": {"fall", "sole-exceeded"},
    "human-delay": {"sole-exceeded"},
    "knee-out": {"failed-elections"},
    "lossy": {"failed-elections"},
    "one-way": {"failed-elections"},
    "short-foot": {"sole-exceeded"},
    "storm": {"failed-elections"},
    "tilt-and-push": {"sole-exceeded"},
    "tour": {"failed-elections"},
}


def kinds(run):
    return {verdict["kind"] for verdict in RunAnalysis(run).summary["verdicts"]}


@pytest.mark.slow
@pytest.mark.parametrize("name", shipped())
def test_the_verdicts_of_the_shipped_scenarios(name):
    shorter = ["event=[]", "run.duration_s=0.2"] if name in EMULATED else []  # Emulation is slow.
    assert kinds(recordings.run(name, *shorter)) == SHIPPED.get(name, set())


@pytest.mark.slow
@pytest.mark.parametrize(("elections", "expected"), [("true", {"growing-sway"}), ("false", set())])
def test_growing_sway_caused_by_elections_is_reported(elections, expected):
    run = recordings.run("paper", *GROWS, "run.duration_s=4", f"election.enabled={elections}")
    assert kinds(run) == expected


def swaying(amplitude_deg, events=()):
    run = recordings.run("paper")
    angles_rad = np.zeros_like(run.angles_rad)
    angles_rad[:, 0] = np.radians(amplitude_deg(run.times_s)) * np.cos(4.0 * run.times_s)
    return replace(run, angles_rad=angles_rad, events=list(events))


SINE = Tilt(0.01, Sines((0.7,), (), 10.0, 0.5, 0))


@pytest.mark.parametrize(
    ("amplitude_deg", "events", "grows"),
    [
        (lambda t: 0.05 * np.exp(0.2 * t), [], True),
        (lambda t: 30.0 * np.exp(-3.0 * t) + 0.01 * np.exp(0.6 * t), [], True),
        (lambda t: 3.0 * np.exp(-8.0 * t) + 0.1 * np.exp(0.25 * t), [], True),
        (lambda t: 3.0 * np.exp(-8.0 * t) + 0.005 * np.exp(0.25 * t), [], False),
        (lambda t: 3.0 * np.exp(-8.0 * t) + 0.1 * t, [], False),
        (lambda t: 0.1 * np.exp(0.5 * t), [(0, SINE)], True),
        (lambda t: 5.0 * np.minimum(t, 1.0), [(0, SINE)], False),
        (lambda t: 1e-6 * np.exp(0.5 * t), [], False),
        (lambda t: 5.0 * (t > 5.0), [(5000, Push(2, 50.0, 100))], False),
        (lambda t: 5.0 * (t > 5.0), [(5000, ReferenceChange(0, 0.1))], False),
        (lambda t: 5.0 * (t > 5.0), [], True),
    ],
)
def test_growing_sway_is_reported_only_without_an_external_cause(amplitude_deg, events, grows):
    run = swaying(amplitude_deg, events)
    assert (growing_sway(run, RunAnalysis(run).variables) is not None) == grows


def test_a_death_and_a_divergence_are_verdicts():
    run = recordings.run("paper", "run.duration_s=0.2")
    run = replace(run, ending="diverged", events=[(12, Departure(1, "silent"))])
    verdicts = RunAnalysis(run).summary["verdicts"]
    assert [(verdict["kind"], verdict["joint"]) for verdict in verdicts] == [
        ("divergence", None),
        ("board-death", "knee"),
    ]


def test_a_fall_is_at_the_top_of_the_report_and_has_no_settling_time():
    reported = analyse_recording(recordings.recording(recordings.run(*FALLS)), "limp")
    fall = reported.analysis.summary["verdicts"][0]
    assert fall["kind"] == "fall"
    assert f"{fall['message']} [fall]" in compose([reported])[0].openings[0].warnings
    for indices in reported.analysis.summary["indices"].values():
        assert (indices["settling_paper_s"], indices["settling_band_s"]) == (None, None)


@pytest.mark.slow
def test_a_crashed_election_rule_prevents_agreement(tmp_path):
    (tmp_path / "crashing_rule.py").write_text(
        "class Rule:\n    def __init__(self, config): pass\n    def vote(self, now): 1 / 0\n"
    )
    file = tmp_path / "crash.toml"
    file.write_text('extends = "paper"\nelection = "crashing_rule:Rule"\n')
    result = run_script(file, set={"run.duration_s": 0.3})
    assert result.summary["consensus"]["rounds_to_agreement"] == {"never": 3}
    faults = [verdict for verdict in result.verdicts if verdict.kind == "controller-fault"]
    assert {verdict.joint for verdict in faults} == {"ankle", "knee", "hip"}
    assert "ZeroDivisionError" in faults[0].message
    assert "failed-elections" in repr(result)
