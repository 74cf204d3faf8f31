"""Ideal and typical parts: the two sets of sensors and motors with which gains must work.

Typical parts replace only those parts that a scenario leaves ideal, so a known part is kept.
Modules keep their own parts.
"""

from collections.abc import Iterator
from typing import Any, Literal, get_args

from msgspec import Struct, structs

from decmesh.scenario.schema.board_tables import SensorTable, sensor_spec
from decmesh.scenario.two_legs.split import nearest_pitch_joint, scaled
from protocol.robot.biped import CHAIN_JOINTS, PITCH_JOINTS, SIDES
from protocol.robot.events import SensorFault
from protocol.robot.gains import load_stiffness_nm_rad
from protocol.robot.hardware import MotorSpec
from protocol.robot.scenario import BoardSettings, Scenario
from protocol.robot.sensors import SensorSpec

Parts = Literal["ideal", "typical"]
PARTS: tuple[Parts, ...] = get_args(Parts)
PartTables = dict[str, dict[str, Any]]
"""The keys of `[board.sensors]` and `[board.actuator]`, by table."""

ENCODER = {"encoder_bits": 14}
RATE_FILTER = {"joint_rate": "encoder", "joint_rate_filter_ms": 5.0}
IMU = {
    "imu_noise_deg_per_sqrt_hz": 0.002,
    "imu_rate_noise_deg_s_per_sqrt_hz": 0.007,
    "imu_bias_deg": 0.2,
    "imu_rate_bias_deg_s": 0.05,
}
MOTOR_LAG_MS = 2.0
TORQUE_STEP_RAD = 3e-4
"""A motor's resolution, as a lean of the mass that it supports. This scales it to the joint."""


def typical_tables(scenario: Scenario) -> list[PartTables]:
    """Return the keys that give each board, without the sockets, its missing typical parts."""
    loads_nm_rad = load_stiffness_nm_rad(scenario.boards)
    legs = 1
    if scenario.body is not None:  # A holder has the motor of the nearest pitch joint.
        legs, joints = len(SIDES), scenario.joints
        nearest = (nearest_pitch_joint(scenario.body, name) for name in joints[len(CHAIN_JOINTS) :])
        loads_nm_rad[len(CHAIN_JOINTS) :] = [loads_nm_rad[joints.index(name)] for name in nearest]
    return [
        {
            "sensors": dict(_sensor_keys(scenario, i)),
            "actuator": dict(_motor_keys(scenario.boards[i].actuator, loads_nm_rad[i], legs)),
        }
        for i in scenario.built_in
    ]


def add_typical_parts(tree: dict[str, Any], scenario: Scenario) -> None:
    """Write typical parts into the tables from which `scenario` was resolved."""
    missing = typical_tables(scenario)
    if scenario.has_two_legs:
        by_joint = dict(zip(scenario.joints, missing, strict=True))
        missing = [_add_to_legs(tree["body"], joint, by_joint) for joint in PITCH_JOINTS]
    for board, tables in zip(tree["board"], missing, strict=True):
        _add(board, tables)


def _add(board: dict[str, Any], tables: PartTables) -> None:
    board |= {name: board.get(name, {}) | keys for name, keys in tables.items() if keys}


def _add_to_legs(body: dict[str, Any], joint: str, missing: dict[str, PartTables]) -> PartTables:
    """Return the keys for both legs together if they lack the same parts; else add to each."""
    left, right = (missing[f"{side}_{joint}"] for side in SIDES)
    if left == right:
        return scaled(left, 2.0)
    for name in (f"{side}_{joint}" for side in SIDES):
        _add(body.setdefault("board", {}).setdefault(name, {}), missing[name])
    return {}


def with_parts(scenario: Scenario, parts: Parts) -> Scenario:
    """Return the scenario with ideal or with typical parts."""
    fitted = [
        _ideal(board) if parts == "ideal" else _typical(board, tables)
        for board, tables in zip(scenario.boards, typical_tables(scenario), strict=False)
    ]
    return structs.replace(scenario, boards=(*fitted, *scenario.boards[len(fitted) :]))


def _sensor_keys(scenario: Scenario, index: int) -> Iterator[tuple[str, Any]]:
    board = scenario.boards[index]
    sensors = board.sensors
    if not sensors.encoder_step_rad:
        yield from ENCODER.items()
    has_gyroscope = sensors.joint_rate_noise_rad_s_per_sqrt_hz or any(
        isinstance(command, SensorFault) and (command.board, command.sensor) == (index, "gyroscope")
        for command in (event.command for event in scenario.events)
    )
    if not (sensors.differentiates or has_gyroscope):
        yield from RATE_FILTER.items()
    if board.imu and not any(getattr(sensors, key.replace("_deg", "_rad")) for key in IMU):
        yield from IMU.items()


def _motor_keys(motor: MotorSpec, load_nm_rad: float, legs: int) -> Iterator[tuple[str, float]]:
    if not motor.lag_s:
        yield "lag_ms", MOTOR_LAG_MS
    if not motor.torque_step_nm:
        yield "torque_step_nm", float(f"{TORQUE_STEP_RAD * (legs * load_nm_rad):.2g}") / legs


def _ideal(board: BoardSettings) -> BoardSettings:
    return structs.replace(
        board,
        sensors=SensorSpec(imu_height_m=board.sensors.imu_height_m),
        actuator=MotorSpec(hold_ticks=board.actuator.hold_ticks),
    )


def _typical(board: BoardSettings, tables: PartTables) -> BoardSettings:
    motor = tables["actuator"]
    added = MotorSpec(
        lag_s=motor.get("lag_ms", 0.0) / 1e3, torque_step_nm=motor.get("torque_step_nm", 0.0)
    )
    return structs.replace(
        board,
        sensors=_merged(board.sensors, sensor_spec(SensorTable(**tables["sensors"]))),
        actuator=_merged(board.actuator, added),
    )


def _merged[SpecT: Struct](spec: SpecT, added: SpecT) -> SpecT:
    """Return `spec` with those fields of `added` that are not ideal."""
    ideal = structs.asdict(type(spec)())
    fields = {name: value for name, value in structs.asdict(added).items() if value != ideal[name]}
    return structs.replace(spec, **fields)
