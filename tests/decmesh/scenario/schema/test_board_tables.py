"""The hardware tables of a board: their resolved values and their errors."""

from math import pi, radians

import pytest

from decmesh.scenario.load import load
from module_agent.firmware.config import board_config
from plant_server.session.config import plant_config
from protocol.robot.events import SensorFault
from protocol.robot.hardware import IDEAL, STEADY, FootSpec
from protocol.robot.scenario import BoardSettings, ScenarioError, ScenarioEvent
from protocol.robot.sensors import EXACT
from tests.decmesh.scenario.error_text import without_source

KNEE, HIP = 1, 2


def board(index: int, *settings: str) -> BoardSettings:
    return load("paper", list(settings)).boards[index]


def load_errors(*settings: str) -> list[str]:
    with pytest.raises(ScenarioError) as caught:
        load("paper", list(settings))
    return [without_source(line) for line in str(caught.value).splitlines()]


def test_hardware_is_ideal_by_default() -> None:
    scenario = load("paper")
    plant = plant_config(scenario)
    assert set(plant.sensor_specs) == {EXACT}
    assert set(plant.clock_specs) == {STEADY}
    assert set(plant.motor_specs) == {IDEAL}
    assert set(plant.passive) == {None}
    assert plant.foot is None
    for joint in plant.joints:
        firmware = board_config(scenario, joint)
        assert (firmware.clock, firmware.sensor_sheet) == (STEADY, EXACT)
        assert firmware.torque_rate_nm_s is None


@pytest.mark.parametrize(
    ("setting", "table", "key", "value"),
    [
        ("clock.skew_ppm=-50", "clock", "skew_ppm", -50.0),
        ("clock.jitter_ms=0.5", "clock", "jitter_s", 5e-4),
        ("clock.start_up_ms=120", "clock", "start_up_ticks", 120),
        ("clock.start_up_jitter_ms=30", "clock", "start_up_jitter_ticks", 30),
        ("clock.overrun_at_s=[0.5, 0.1, 0.5]", "clock", "overrun_ticks", (100, 500)),
        ("sensors.encoder_bits=12", "sensors", "encoder_step_rad", 2.0 * pi / 4096),
        ("sensors.encoder_bits=0", "sensors", "encoder_step_rad", 0.0),
        ("sensors.encoder_offset_deg=2", "sensors", "encoder_offset_rad", radians(2.0)),
        ("sensors.joint_rate=encoder", "sensors", "differentiates", True),
        (
            "sensors.joint_rate_noise_deg_s_per_sqrt_hz=0.1",
            "sensors",
            "joint_rate_noise_rad_s_per_sqrt_hz",
            radians(0.1),
        ),
        ("actuator.torque_rate_nm_s=2000", "actuator", "torque_rate_nm_s", 2000.0),
        ("actuator.torque_step_nm=0.1", "actuator", "torque_step_nm", 0.1),
        ("actuator.lag_ms=2", "actuator", "lag_s", 2e-3),
        ("passive.stiffness_nm_rad=100", "passive", "stiffness_nm_rad", 100.0),
        ("passive.damping_nm_s_rad=10", "passive", "damping_nm_s_rad", 10.0),
        ("passive.rest_deg=5", "passive", "rest_rad", radians(5.0)),
        ("stops.low_deg=-5", "stops", "low_rad", radians(-5.0)),
        ("stops.high_deg=150", "stops", "high_rad", radians(150.0)),
    ],
)
def test_resolved_values_are_in_si_and_whole_ticks(
    setting: str, table: str, key: str, value: object
) -> None:
    knee, hip = load("paper", [f"board.1.{setting}"]).boards[1:]
    assert getattr(getattr(knee, table), key) == value
    assert getattr(hip, table) == getattr(board(HIP), table), "other boards are unaffected"


@pytest.mark.parametrize(
    ("key", "resolved"),
    [
        ("imu_noise_deg_per_sqrt_hz", "imu_noise_rad_per_sqrt_hz"),
        ("imu_rate_noise_deg_s_per_sqrt_hz", "imu_rate_noise_rad_s_per_sqrt_hz"),
        ("imu_bias_deg", "imu_bias_rad"),
        ("imu_rate_bias_deg_s", "imu_rate_bias_rad_s"),
    ],
)
def test_imu_noise_and_bias_require_an_imu(key: str, resolved: str) -> None:
    sensors = board(HIP, f"board.2.sensors.{key}=0.5").sensors
    assert getattr(sensors, resolved) == radians(0.5)
    (error,) = load_errors(f"board.1.sensors.{key}=0.5")
    assert error.startswith(f"board.1.sensors.{key}: ")
    assert "imu = true" in error


def test_only_the_lowest_board_can_have_a_foot() -> None:
    sole = ("foot.ahead_m=0.2", "foot.behind_m=0.06")
    scenario = load("paper", [f"board.0.{key}" for key in sole])
    assert scenario.boards[0].foot == FootSpec(ahead_m=0.2, behind_m=0.06)
    assert plant_config(scenario).foot == scenario.boards[0].foot
    (error,) = load_errors(*(f"board.1.{key}" for key in sole))
    assert error.startswith("board.1.foot: ")


@pytest.mark.parametrize(
    ("setting", "message"),
    [
        ("clock.skew_ppm=1e6", "clock.skew_ppm: 1000000.0 is too large; use at most 10000"),
        ("clock.jitter_ms=1.0", "clock.jitter_ms: 1 ms"),
        ("clock.start_up_ms=0.5", "clock.start_up_ms: "),
        (
            "clock.overrun_at_s=[0.1, 0.0005]",
            "clock.overrun_at_s.1: ",
        ),
        ("clock.overrun_at_s=[-1]", "clock.overrun_at_s.0: -1 is too small; use at least"),
        ("clock.skew=1", "clock.skew: unknown key; did you mean 'board.0.clock.skew_ppm'?"),
        ("sensors.encoder_bits=33", "sensors.encoder_bits: 33 is too large; use at most"),
        ("sensors.encoder_bits=1.5", "sensors.encoder_bits: 1.5 is not a whole number"),
        ("sensors.joint_rate=wheel", "sensors.joint_rate: 'wheel' is not a valid choice"),
        (
            "sensors.joint_rate_filter_ms=5",
            "sensors.joint_rate_filter_ms: ",
        ),
        (
            "sensors.encoder_offset_deg=nan",
            "sensors.encoder_offset_deg: nan is not a finite number",
        ),
        ("actuator.lag_ms=-1", "actuator.lag_ms: -1 is too small; use at least 0"),
        ("actuator.torque_rate_nm_s=0", "actuator.torque_rate_nm_s: 0 is too small; use more than"),
        (
            "passive.stiffness_nm_rad=-1",
            "passive.stiffness_nm_rad: -1 is too small; use at least 0",
        ),
        ("passive.stifness_nm_rad=1", "passive.stifness_nm_rad: unknown key; did you mean"),
        ("foot.ahead_m=0.2", "foot.behind_m: missing; add this key"),
        ("stops={low_deg=9, high_deg=9}", "stops.low_deg: 9"),
        ("stops.high_deg=-170", "stops.high_deg: ankle"),
        ("stops.low_deg=170", "stops.low_deg: ankle"),
    ],
)
def test_an_error_names_its_key_and_its_reason(setting: str, message: str) -> None:
    (error,) = load_errors(f"board.0.{setting}")
    assert error.startswith(f"board.0.{message}")


def test_all_conflicts_are_reported_together() -> None:
    errors = load_errors(
        "board.0.clock.jitter_ms=2",
        "board.1.sensors.imu_bias_deg=1",
        "board.1.sensors.joint_rate=encoder",
        "board.1.sensors.joint_rate_noise_deg_s_per_sqrt_hz=1",
        "board.2.actuator.lag_ms=-1",
    )
    assert sorted(line.split(": ")[0] for line in errors) == [
        "board.0.clock.jitter_ms",
        "board.1.sensors.imu_bias_deg",
        "board.1.sensors.joint_rate_noise_deg_s_per_sqrt_hz",
        "board.2.actuator.lag_ms",
    ]


def event(**values: object) -> str:
    keys = {"at_s": 1.0, "do": "sensor", "joint": "knee", "fault": "stuck"} | values
    return f"event=[{{{', '.join(f'{key}={value!r}' for key, value in keys.items())}}}]"


@pytest.mark.parametrize(
    ("values", "command"),
    [
        ({}, SensorFault(KNEE, "encoder", "stuck", 0.0, 0)),
        ({"duration_s": 0.5}, SensorFault(KNEE, "encoder", "stuck", 0.0, 500)),
        ({"sensor": "all", "fault": "ok"}, SensorFault(KNEE, "all", "ok", 0.0, 0)),
        ({"fault": "slow"}, SensorFault(KNEE, "encoder", "slow", 20.0, 0)),
        ({"fault": "slow", "period_ms": 5}, SensorFault(KNEE, "encoder", "slow", 5.0, 0)),
        ({"fault": "delayed"}, SensorFault(KNEE, "encoder", "delayed", 100.0, 0)),
        ({"fault": "delayed", "delay_ms": 30.0}, SensorFault(KNEE, "encoder", "delayed", 30.0, 0)),
        ({"fault": "intermittent"}, SensorFault(KNEE, "encoder", "intermittent", 0.5, 0)),
        (
            {"joint": "hip", "sensor": "imu", "fault": "intermittent", "probability": 0.1},
            SensorFault(HIP, "imu", "intermittent", 0.1, 0),
        ),
    ],
)
def test_a_sensor_event_resolves_to_a_fault_command(
    values: dict[str, object], command: SensorFault
) -> None:
    assert load("paper", [event(**values)]).events == (ScenarioEvent(1000, command),)


@pytest.mark.parametrize(
    ("values", "message"),
    [
        ({"joint": "elbow"}, "event.0.joint: unknown joint 'elbow'"),
        ({"sensor": "imu"}, "event.0.sensor: knee has no imu"),
        ({"sensor": "foot"}, "event.0.sensor: knee has no foot"),
        ({"sensor": "nose"}, "event.0.sensor: 'nose' is not a valid choice; choose from encoder"),
        ({"fault": "drunk"}, "event.0.fault: 'drunk' is not a valid choice; choose from ok, off"),
        ({"delay_ms": 5}, "event.0.delay_ms: "),
        ({"fault": "slow", "delay_ms": 5}, "event.0.delay_ms: "),
        ({"fault": "slow", "period_ms": 0.5}, "event.0.period_ms: "),
        ({"fault": "slow", "period_ms": 0}, "event.0.period_ms: slow takes 1 to 10000 whole"),
        (
            {"fault": "delayed", "delay_ms": 50_000},
            "event.0.delay_ms: delayed takes 1 to 10000 whole",
        ),
        (
            {"fault": "intermittent", "probability": 2},
            "event.0.probability: 2 is too large; use at most 1",
        ),
        ({"at_s": 10.0}, "event.0.at_s: 10 s is not before the end of the run"),
        ({"duration_s": 0.0005}, "event.0.duration_s: "),
    ],
)
def test_an_invalid_sensor_event_is_rejected(values: dict[str, object], message: str) -> None:
    (error,) = load_errors(event(**values))
    assert error.startswith(message)


def test_a_board_with_an_encoder_rate_has_no_gyroscope() -> None:
    assert load("paper", [event(sensor="gyroscope")]).events
    (error,) = load_errors(event(sensor="gyroscope"), "board.1.sensors.joint_rate=encoder")
    assert error.startswith("event.0.sensor: knee has no gyroscope")
