"""In-process tests of robots with non-ideal sensors, clocks and actuators."""

from itertools import pairwise

import numpy as np
import pytest

from decmesh.launch.twin import Twin
from decmesh.recording.trajectory import Trajectory, trajectory
from decmesh.scenario.load import load
from module_agent.firmware.sensing.readings import HOLD_TICKS_MAX, RECOVERY_TICKS
from plant_server.session.record import COMPLETE, FELL
from protocol.robot.states import State
from tests.decmesh.recordings import run as run_of
from tests.decmesh.reference_runs import run_twin

pytestmark = pytest.mark.slow

JOINTS = ("ankle", "knee", "hip")
ANKLE, KNEE, HIP = range(3)
DELAY_TICKS = 10


def lean_deg(run: Trajectory, since: int = 0) -> float:
    return float(np.degrees(np.abs(run.orientations_rad[since:])).max())


def test_human_delay_stands_without_elections() -> None:
    run = run_of("human-delay", "election.enabled=false", "run.duration_s=12", "event=[]")
    assert run.ending == COMPLETE
    assert lean_deg(run, 10_000) < 2.0


def test_human_delay_falls_without_passive_elements() -> None:
    no_passive = [
        f"board.{i}.passive.{key}=0"
        for i in range(3)
        for key in ("stiffness_nm_rad", "damping_nm_s_rad")
    ]
    run = run_of("human-delay", *no_passive, "run.duration_s=2", "event=[]")
    assert run.ending == FELL
    assert run.ticks < 1000


def test_hardware_completes_the_papers_movement_less_accurately() -> None:
    run, ideal = run_of("hardware", "run.duration_s=4"), run_of("paper", "run.duration_s=4")
    assert run.ending == COMPLETE
    assert lean_deg(run, 3000) < 3.0
    deviation_deg = np.degrees(np.abs(run.orientations_rad - ideal.orientations_rad)).max()
    assert 0.1 < deviation_deg < 10.0
    assert set(np.unique(run.state)) <= {State.SYNCING, State.RUNNING, State.HOLDING}


def test_hardware_sensors_pass_all_plausibility_checks() -> None:
    twin = Twin(load("hardware", ["run.duration_s=3"]))
    for _ in twin.run():
        pass
    for firmware in twin.boards:
        assert firmware is not None
        sensing = firmware.sensing
        counters = sensing.implausible_samples, sensing.inconsistent_samples, sensing.stuck_samples
        assert counters == (0, 0, 0)


def test_run_depends_only_on_the_seed() -> None:
    def digest(seed: int) -> str:
        scenario = load("hardware", ["run.duration_s=0.5", f"run.seed={seed}"])
        return trajectory(scenario, *run_twin(scenario)).state_sha256

    assert digest(1) == digest(1)
    assert digest(1) != digest(2)


@pytest.mark.parametrize(
    "setting",
    [
        "board.1.sensors.encoder_bits=12",
        "board.1.sensors.encoder_offset_deg=1",
        "board.1.sensors.joint_rate=encoder",
        "board.1.sensors.joint_rate_noise_deg_s_per_sqrt_hz=0.1",
        "board.2.sensors.imu_noise_deg_per_sqrt_hz=0.01",
        "board.2.sensors.imu_rate_noise_deg_s_per_sqrt_hz=0.01",
        "board.2.sensors.imu_bias_deg=1",
        "board.2.sensors.imu_rate_bias_deg_s=1",
        "board.1.clock.jitter_ms=0.5",
        "board.1.clock.skew_ppm=-5000",
        "board.1.clock.overrun_at_s=[0.05]",
        "board.1.actuator.torque_rate_nm_s=500",
        "board.1.actuator.torque_step_nm=1",
        "board.1.actuator.lag_ms=5",
        "board.1.passive.stiffness_nm_rad=50",
        "board.1.passive.damping_nm_s_rad=5",
    ],
)
def test_each_non_ideal_setting_changes_the_motion(setting: str) -> None:
    short = "run.duration_s=0.3"
    assert run_of("paper", short, setting).state_sha256 != run_of("paper", short).state_sha256


def faulty(joint: str, sensor: str, fault: str, duration_s: float = 0.2) -> Trajectory:
    event = (
        f"event=[{{at_s=0.3, do='sensor', joint='{joint}', sensor='{sensor}',"
        f" fault='{fault}', duration_s={duration_s}}}]"
    )
    return run_of("paper", "run.duration_s=0.9", event)


def safe_ticks(run: Trajectory, board: int) -> list[int]:
    ticks: list[int] = np.flatnonzero(run.state[:, board] == State.SAFE).tolist()
    return ticks


@pytest.mark.parametrize("joint", JOINTS)
@pytest.mark.parametrize("fault", ["off", "stuck", "garbage"])
def test_failed_sensor_causes_hold_then_safe_state_then_recovery(joint: str, fault: str) -> None:
    """After detection, the board holds its last reading for ten ticks and then enters the safe
    state.

    It recovers when the readings have been consistent for long enough and have refilled the delay
    line.
    """
    run, board = faulty(joint, "encoder", fault), JOINTS.index(joint)
    safe = safe_ticks(run, board)
    detection_ticks = safe[0] - HOLD_TICKS_MAX - 300
    assert 0 <= detection_ticks <= (15 if fault == "stuck" else 1)
    assert all(b == a + 1 for a, b in pairwise(safe))
    recovery_ticks = safe[-1] + 1 - 500
    assert RECOVERY_TICKS + DELAY_TICKS - 1 <= recovery_ticks <= RECOVERY_TICKS + DELAY_TICKS + 25
    assert (run.torques_nm[safe, board] == 0.0).all()
    assert (run.enabled[safe, board] == 0).all()
    assert State.RUNNING in run.state[safe[-1] + 1 :, board]


@pytest.mark.parametrize("fault", ["off", "garbage"])
def test_sensor_failure_shorter_than_the_hold_keeps_the_board_running(fault: str) -> None:
    run = faulty("knee", "encoder", fault, duration_s=0.009)
    assert safe_ticks(run, KNEE) == []
    assert set(run.state[:, KNEE]) == {State.RUNNING}


def test_start_up_time_delays_the_first_driven_tick() -> None:
    swap = (
        "event=[{at_s=0.2, do='unplug', joint='hip'}, {at_s=0.3, do='plug', joint='hip'}]",
        "unattended.how=braked",
        "run.duration_s=0.6",
    )

    def first_driven_tick(run: Trajectory) -> int:
        absent = np.flatnonzero(run.state[:, HIP] <= State.SYNCING)
        return int(absent[-1]) + 1

    immediate = run_of("paper", *swap)
    delayed = run_of("paper", *swap, "board.2.clock.start_up_ms=120")
    assert first_driven_tick(immediate) == 300 + DELAY_TICKS
    assert first_driven_tick(delayed) == 300 + 120 + DELAY_TICKS
    assert (delayed.state[300:420, HIP] == 0).all(), "the board is absent during its start-up"


def test_a_short_foot_falls_under_a_harder_push() -> None:
    assert run_of("short-foot", "event.0.force_n=-80.0").ending == FELL
