"""A test and a strict run pass only with evidence that the motion settles."""

import json
from math import radians

import numpy as np
import pytest

from decmesh import test
from decmesh.metrics.posture.settling import Sway
from decmesh.recording.trajectory import Simulation, simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up import FollowUp
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.repeats import extension
from decmesh.work_count import TickMeter, metered
from tests.commands import decmesh

pytestmark = pytest.mark.slow

SHORT = ["run.tick_ms=2", "run.duration_s=2"]
UNSTABLE = [
    *SHORT,
    "board.*.initial_deg=0",
    "board.ankle.initial_deg=-0.02",
    "board.ankle.servo.ki_per_s=2.5",
]
"""Its sway grows for over 20 s before it reaches 2°."""
CUT = '{{at_s={}, do="cut", link="knee-hip", duration_s=0.002}}'
TABLE_SERVO = """
class Servo:
    def __init__(self, config):
        with open("starts", "a") as file:
            file.write("x")

    def torque_nm(self, seen):
        if seen.tick >= 15_000:
            raise IndexError("end of the table")
        load = seen.body.supported
        return -(load.mass_kg * 9.81 * load.x_m + 60.0 * seen.error_rad + 20.0 * seen.rate_rad_s)
"""


def analysed(*settings, policy=FollowUpPolicy.TEST, allow=()):
    return RunAnalysis(simulated(load("paper", list(settings))), follow_up=policy, allow=allow)


@pytest.mark.parametrize(
    "conditions",
    [
        "event=[]",
        f"event=[{', '.join(CUT.format(0.05 + 0.4 * n) for n in range(5))}]",
        "link.trace=[[0, 0, 0], [0.3, 0, 0.001], [0.6, 0, 0]]",
    ],
)
def test_a_growth_after_the_first_stage_fails(conditions):
    analysis = analysed(*UNSTABLE, conditions)
    assert analysis.status == "fail"
    assert analysis.follow_up.simulated_s > 20.0
    assert [problem.kind for problem in analysis.follow_up.problems] == ["growing-sway"]


@pytest.mark.parametrize(("ankle_deg", "has_note"), [(0, True), (-1, False)])
def test_a_robot_that_never_moved_gets_a_note(ankle_deg, has_note):
    analysis = analysed(*SHORT, "board.*.initial_deg=0", f"board.ankle.initial_deg={ankle_deg}")
    assert (analysis.status, bool(analysis.follow_up.notes)) == ("pass", has_note)


def test_a_run_that_is_followed_only_for_open_faults_simulates_nothing_more():
    assert analysed(*UNSTABLE, policy=FollowUpPolicy.IF_OPEN).follow_up is None


@pytest.mark.parametrize("kind", ["growing-sway", "late-fault"])
def test_allowing_a_late_sway_waives_the_extension(kind):
    analysis = analysed(*UNSTABLE, allow=[kind])
    assert (analysis.status, analysis.follow_up.simulated_s) == ("pass", 20.0)


@pytest.mark.parametrize("loop", ["c", "python"])
def test_each_stage_continues_the_same_repeat(loop, monkeypatch):
    monkeypatch.setenv("DECMESH_LOOP", loop)
    scenario = load("paper", ["run.duration_s=0.9", "link.loss=0.1"])
    simulation, meter = Simulation(scenario), TickMeter()
    with metered(meter):
        hashes = [simulation.until(ticks).state_sha256 for ticks in (300, 600, 900)]
    assert meter.ticks == 900 + 10
    durations = (f"run.duration_s={ticks / 1e3}" for ticks in (300, 600, 900))
    assert hashes == [
        simulated(load("paper", [d, "link.loss=0.1"])).state_sha256 for d in durations
    ]


def test_a_drift_without_an_end_keeps_its_follow_up():
    drift = (
        'event=[{at_s=1, do="sensor", joint="hip", sensor="imu", fault="drift", drift_deg_s=0.02}]'
    )
    analysis = analysed(*SHORT, drift)
    assert (analysis.status, analysis.follow_up.simulated_s) == ("pass", 20.0)


def test_a_driven_sway_passes_with_a_note_of_its_size():
    sines = '{kind="sines", frequencies_hz=[0.5], length_s=1000, fade_s=2}'
    wave = f'event=[{{at_s=0, do="translation", peak_to_peak_m=0.05, stimulus={sines}}}]'
    analysis = analysed("run.tick_ms=2", wave, allow=["sole-exceeded"])
    assert (analysis.status, analysis.follow_up.simulated_s) == ("pass", 320.0)
    assert "a stimulus drives it" in analysis.follow_up.notes[0]


@pytest.mark.parametrize(
    ("quarters_deg", "options", "is_early", "is_open", "has_note"),
    [
        ((1.0, 0.3, 1.9), {}, False, False, False),
        ((1.0, 1.2, 1.5), {}, False, True, False),
        ((3.0, 3.0, 3.0), {}, False, True, False),
        ((9.0, 5.0, 3.0), {}, False, True, False),
        ((5.0, 4.0, 5.9), {"is_noisy": True}, False, False, True),
        ((6.5, 6.0, 6.1), {"is_noisy": True}, False, True, False),
        ((9.0, 9.0, 9.0), {"is_driven": True}, False, False, True),
        ((5.0, 7.0, 9.0), {"is_driven": True}, False, True, False),
        ((1.0, 1.0, 1.0), {}, True, False, True),
        ((9.0, 5.0, 3.0), {}, True, False, True),
        ((9.0, 9.0, 9.0), {}, True, True, False),
    ],
)
def test_the_last_stage_accepts_a_level_sway(quarters_deg, options, is_early, is_open, has_note):
    sway = Sway(np.array([[radians(each)] for each in quarters_deg]), 330.0, **options)
    found = extension._at_limit(FollowUp(320.0), sway, is_early=is_early)
    assert (bool(found.open_sway), bool(found.notes)) == (is_open, has_note)


@pytest.mark.usefixtures("_forked_workers")
def test_an_error_in_the_added_time_leaves_the_verdict_with_a_note(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "table_servo.py").write_text(TABLE_SERVO)
    settings = {"run.tick_ms": 2, "run.duration_s": 2, "board.hip.sensors.encoder_bits": 12}
    result = test("paper", set=settings | {"board.hip.controller": "table_servo:Servo"}, workers=1)
    assert result.status == "pass"
    assert "followed up for 28 s" in result.checks[0].message
    assert any(
        "hip failed at 30.000 s" in note and "end of the table" in note for note in result.notes
    )


def test_a_run_reports_the_conditions_of_a_trace_in_its_follow_up(tmp_path):
    trace = "link.trace=[[0, 0, 0.02], [1.5, 0, 1], [1.51, 0, 0], [5, 0, 0.01]]"
    options = [word for setting in (*SHORT, trace) for word in ("--set", setting)]
    done = decmesh("run", "paper", "--twin", *options, cwd=tmp_path)
    assert done.returncode == 0
    assert "keeps 0 ms delay and 2 % loss on ankle-knee, knee-hip" in " ".join(done.stderr.split())


def test_a_run_fails_and_its_recording_is_explained(tmp_path):
    options = [word for setting in UNSTABLE for word in ("--set", setting)]
    done = decmesh("run", "paper", "--twin", *options, "--out", "run", cwd=tmp_path)
    assert done.returncode == 24
    explained = json.loads(decmesh("explain", "run", "--json", cwd=tmp_path).stdout)
    assert (explained["status"], explained["failure"]["kind"]) == ("fail", "growing-sway")
