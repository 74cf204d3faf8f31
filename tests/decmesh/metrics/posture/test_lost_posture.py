"""A robot that collapses without falling gets a warning; one that waits or recovers does not."""

from dataclasses import replace
from importlib.util import find_spec

import numpy as np
import pytest

from decmesh.live.finished_runs import outcome_view
from decmesh.metrics.posture import lost_posture
from decmesh.report.opening import opening
from decmesh.report.runs import analyse_recording
from decmesh.scenario.load import load
from decmesh.studies.run_status import status_of
from decmesh.studies.study.optimise import NEVER, cost
from decmesh.tuning.cost import PENALTY, run_cost
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.rules.detection import posture_warnings
from protocol.robot.events import ReferenceChange
from tests.decmesh import recordings
from tests.decmesh.standing import verify_standing

SHORT = "run.duration_s=4"
DAMPED = "board.hip.passive.damping_nm_s_rad=20"
WEAK_HIP = ("board.hip.servo.torque_limit_nm=30", DAMPED)
OFF, SATURATED, STOPPED = ("off-reference", "hip"), ("saturation", "hip"), ("end-stop", "hip")
UNPLUG = 'event=[{at_s=0.3, do="unplug", joint="hip"}]'
SOFT_HIP = ("board.hip.servo.kp_nm_rad=10", "board.hip.servo.gravity_weight=0.1", DAMPED)


def warnings_of(run):
    return {(verdict.kind, verdict.joint) for verdict in posture_warnings(RunAnalysis(run))}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (WEAK_HIP, {OFF, SATURATED}),
        ((*WEAK_HIP, "election.enabled=false"), {OFF, SATURATED}),
        ((*WEAK_HIP, "run.duration_s=1"), {OFF, SATURATED}),
        ((*WEAK_HIP, "run.duration_s=0.2"), set()),
        ((*WEAK_HIP, "board.hip.stops.high_deg=60"), {OFF, SATURATED, STOPPED}),
        (SOFT_HIP, {OFF}),
        (("board.hip.stops.low_deg=20",), {OFF, STOPPED}),
        (("board.hip.stops.low_deg=10",), {STOPPED}),
        (("board.knee.stops.high_deg=0",), set()),
        (("board.hip.servo.torque_limit_nm=50",), set()),
        ((UNPLUG, 'unattended.how="limp"', DAMPED), {OFF}),
        (('event=[{at_s=0.0, do="unplug", joint="hip"}]', 'unattended.how="braked"'), set()),
        (('event=[{at_s=1.0, do="reference", joint="hip", reference_deg=25}]',), set()),
        (('event=[{at_s=3.99, do="reference", joint="hip", reference_deg=80}]',), set()),
        (
            (
                "election.period_s=4",
                'event=[{at_s=0.5, do="reference", joint="knee", reference_deg=-50}]',
            ),
            set(),
        ),
    ],
)
def test_posture_verdicts_of_simulated_robots(settings, expected):
    run = recordings.run("paper", SHORT, *settings)
    assert run.ending == "complete"
    assert warnings_of(run) == expected


@pytest.mark.slow
@pytest.mark.skipif(find_spec("mujoco") is None, reason="needs MuJoCo")
def test_a_soft_stop_in_mujoco_counts():
    settings = "run.duration_s=2.5", "run.engine=mujoco", "board.hip.stops.low_deg=10"
    assert warnings_of(recordings.run("paper", *settings)) == {STOPPED}


@pytest.mark.slow
def test_a_module_is_checked_against_its_own_reference_and_limit():
    def with_module(limit_nm):
        module = (
            'controls="joint-angle", reference_deg=30.0,'
            ' link={name="mast", mass_kg=2.0, length_m=0.4, com_m=0.3},'
            " servo={kp_nm_rad=15.0, kd_nm_s_rad=2.5, gravity_weight=1.0,"
            f" load_stiffness_nm_rad=5.9, torque_limit_nm={limit_nm}}}"
        )
        event = f'event=[{{at_s=0.1, do="plug", joint="neck", module={{{module}}}}}]'
        return warnings_of(recordings.run("add-module", SHORT, event))

    assert with_module(50.0) == set()
    assert with_module(0.5) == {("off-reference", "neck"), ("saturation", "neck")}


def with_trunk(trunk_deg, enabled, events=()):
    """Return a 10 s run with upright legs, and the trunk and the hip's y as functions of time."""
    run = recordings.run("paper")
    angles_rad, flags = np.zeros_like(run.angles_rad), np.ones_like(run.enabled)
    angles_rad[:, 2] = np.radians(trunk_deg(run.times_s))
    flags[:, 2] = enabled(run.times_s[:-1])
    return replace(run, angles_rad=angles_rad, enabled=flags, events=list(events))


def always(t):
    return t >= 0.0


def never(t):
    return t < 0.0


STEPS = [(tick, ReferenceChange(2, 0.01 * (tick % 1000 > 0))) for tick in range(0, 10_000, 500)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("trunk_deg", "enabled", "events", "lost"),
    [
        pytest.param(lambda t: 33.0 + 0.0 * t, never, [], False, id="holds while waiting"),
        pytest.param(lambda t: 33.0 + 0.0 * t, always, [], True, id="constant offset"),
        pytest.param(lambda t: 33.0 + 0.0 * t, always, STEPS, True, id="changing reference"),
        pytest.param(lambda t: 10.0 + 0.0 * t, always, [], False, id="small offset"),
        pytest.param(lambda t: 33.0 + 3.0 * t, never, [], True, id="sags while waiting"),
        pytest.param(lambda t: 3.0 * t, lambda t: t % 0.2 < 0.1, [], True, id="latches as it sags"),
        pytest.param(lambda t: 9.0 * t, lambda t: t % 1.0 < 0.02, [], True, id="rarely enabled"),
        pytest.param(
            lambda t: 40.0 * np.minimum(t, 1.0), lambda t: t < 1.0, [], True, id="holds once sagged"
        ),
        pytest.param(lambda t: 90.0 * np.exp(-t / 4.0), always, [], False, id="slow approach"),
        pytest.param(lambda t: 60.0 * (abs(t - 5.0) < 0.7), always, [], False, id="recovers"),
        pytest.param(lambda t: 60.0 * (abs(t - 5.0) < 1.5), always, [], True, id="recovers late"),
        pytest.param(lambda t: 60.0 * (t > 9.5), always, [], True, id="collapses at the end"),
    ],
)
def test_a_holding_board_is_checked_against_its_held_value(trunk_deg, enabled, events, lost):
    run = with_trunk(trunk_deg, enabled, events)
    starved = {("starved-joint", "hip")} if run.enabled[:, 2].mean() < 0.2 else set()
    assert warnings_of(run) == ({OFF} if lost else set()) | starved


@pytest.mark.slow
def test_the_result_does_not_depend_on_the_block_size(monkeypatch):
    run = recordings.run("paper", SHORT, *WEAK_HIP, "board.hip.stops.high_deg=60")
    expected, blocks = list(posture_warnings(RunAnalysis(run))), lost_posture.blocks
    monkeypatch.setattr(lost_posture, "blocks", lambda length: blocks(length, 7))
    assert list(posture_warnings(RunAnalysis(run))) == expected


def test_a_time_range_reports_absolute_times():
    part = recordings.run("paper", SHORT, *WEAK_HIP).rows(slice(1500, 4000))
    assert all("from 1.50 s" in verdict.message for verdict in posture_warnings(RunAnalysis(part)))
    assert warnings_of(part) == {OFF, SATURATED}


@pytest.mark.slow
def test_no_tool_approves_a_collapsed_robot():
    run = recordings.run("paper", SHORT, *WEAK_HIP)
    recording = recordings.recording(run)
    top = opening(analyse_recording(recording, "weak"), several=False)
    assert (top.severity, top.verdict) == ("failure", "FAIL")
    assert outcome_view(RunAnalysis(recording)).severity == "bad"
    assert not verify_standing(load("paper", list(WEAK_HIP)), 3.0).stands
    assert run_cost(run) > PENALTY * 100.0
    assert {"off-reference", "saturation"} <= set(status_of(RunAnalysis(run)).kinds)


@pytest.mark.parametrize("kind", ["off-reference", "saturation", "end-stop", "starved-joint"])
def test_an_optimisation_rejects_a_lost_posture(kind):
    row = {"ending": "complete", "chatter_nm": 0.0, "energy_j": 1.0}
    assert cost(row | {"verdicts": ""}, "energy_j") == 1.0
    assert cost(row | {"verdicts": kind}, "energy_j") == NEVER
