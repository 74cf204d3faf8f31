"""Derive the board file, which C and external boards read, from a `BoardConfig`."""

from typing import TYPE_CHECKING, Any, NamedTuple

from msgspec import structs

from protocol.robot.scenario import Scenario
from protocol.wire.board_file import BoardFile, Feature
from protocol.wire.frames import VERSION
from protocol.wire.wiring import board_session, rig_of

if TYPE_CHECKING:
    from module_agent.firmware.config import BoardConfig


def extra_features(config: "BoardConfig") -> list[Feature]:
    """List the features that a board needs beyond those of a plain one."""
    gains, clock, cadence = config.gains, config.clock, config.cadence
    used = {
        Feature.LOAD_GRAVITY: gains.heard != "nothing",
        Feature.LOAD_GAINS: gains.heard == "gains",
        Feature.ERROR_DERIVATIVE: gains.derives_error,
        Feature.EMPTY_DELAY_LINE: gains.starts_empty,
        Feature.TORQUE_RATE_LIMIT: config.torque_rate_nm_s is not None,
        Feature.ESTIMATORS: config.estimators is not None,
        Feature.OFF_AXIS_MASS: config.link.com_forward_m != 0.0,
        Feature.SOCKETS: bool(config.sockets),
        Feature.UNEVEN_CLOCK: not clock.even,
        Feature.OVERRUNS: bool(clock.overrun_ticks),
        Feature.BUS: config.on_bus,
        Feature.WIRELESS: config.air is not None,
        Feature.COMPACT_FRAME: config.compact_frames,
        Feature.CATCH_UP: cadence is not None and cadence.catches_up,
        Feature.CUSTOM_CONTROLLER: config.controller is not None,
        Feature.CUSTOM_RULE: config.python_election,
        Feature.QUORUM: config.election is not None and config.election.voters > 0,
    }
    return [feature for feature, is_used in used.items() if is_used]


def file_fields(config: "BoardConfig", scenario: Scenario, session: str = "") -> BoardFile:
    """Flatten a configuration.

    The scenario adds the addresses and the election settings, which the file contains even when
    elections are disabled.
    """
    sensors, gains, link = config.sensor_sheet, config.gains, config.link
    rig, election = rig_of(scenario), scenario.election
    given_nm_rad = gains.load_stiffness_nm_rad
    load_nm_rad = gains.kp_nm_rad if given_nm_rad is None else given_nm_rad
    dial = board_session(rig, config.index, config.neighbours)["connect"]["endpoints"]
    return BoardFile(
        version=VERSION,
        rig=rig.name,
        joint=config.joint,
        board=config.index,
        boards=config.boards,
        neighbours=config.neighbour_joints,
        neighbour_boards=config.neighbours,
        scenario_digest=config.scenario_digest.hex(),
        listen=rig.address(1 + config.index).listen_endpoint,
        dial=tuple(dial),
        session=session,
        lease_ms=rig.lease_ms,
        seed=config.seed,
        tick_s=config.tick_s,
        link_faults=tuple(value for parameters in config.standing_links for value in parameters),
        controls=config.controls,
        reference_rad=config.reference_rad,
        lumped_delay_ticks=config.lumped_delay_ticks,
        imu=int(config.has_imu),
        imu_height_m=sensors.imu_height_m,
        encoder_step_rad=sensors.encoder_step_rad,
        differentiates=int(sensors.differentiates),
        joint_rate_noise_rad_s_per_sqrt_hz=sensors.joint_rate_noise_rad_s_per_sqrt_hz,
        imu_noise_rad_per_sqrt_hz=sensors.imu_noise_rad_per_sqrt_hz,
        imu_rate_noise_rad_s_per_sqrt_hz=sensors.imu_rate_noise_rad_s_per_sqrt_hz,
        imu_rate_bias_rad_s=sensors.imu_rate_bias_rad_s,
        mass_kg=link.mass_kg,
        length_m=link.length_m,
        com_m=link.com_m,
        inertia_kg_m2=link.inertia_kg_m2,
        kp_nm_rad=gains.kp_nm_rad,
        kd_nm_s_rad=gains.kd_nm_s_rad,
        ki_nm_rad_s=gains.ki_nm_rad_s,
        g_servo=gains.g_servo,
        gravity_nm_rad=gains.gravity_weight * load_nm_rad,
        torque_limit_nm=gains.torque_limit_nm,
        period_ticks=election.period_ticks if election.enabled else 0,
        rounds=election.rounds,
        keeps_last=int(election.incomplete == "keep-last"),
        holds_orientation=int(config.holds_orientation),
        portable=int(config.math.portable),
        plain=int(not extra_features(config)),
        **_cadence(config)._asdict(),
        **_feature_fields(config),
    )


def _feature_fields(config: "BoardConfig") -> dict[str, Any]:
    """Return the features and their parameters; those of unused features are 0 or empty."""
    features = extra_features(config)
    values: dict[str, Any] = {
        "features": tuple(map(str, features)),
        "torque_rate_nm_s": config.torque_rate_nm_s or 0.0,
        "com_forward_m": config.link.com_forward_m,
        "sockets": config.sockets,
        "skew_ppm": config.clock.skew_ppm,
        "overrun_ticks": config.clock.overrun_ticks,
        "wireless_only": config.no_cable_to,
        "quorum_voters": 0 if config.election is None else config.election.voters,
    }
    if Feature.LOAD_GRAVITY in features:
        values["gravity_weight"] = config.gains.gravity_weight
    if config.air is not None:
        values |= _prefixed("wireless", config.air._asdict())
    if config.estimators is not None:
        values |= _prefixed("estimator", structs.asdict(config.estimators))
        values |= _prefixed("passive", structs.asdict(config.passive))
    return values


def _prefixed(prefix: str, table: dict[str, Any]) -> dict[str, Any]:
    return {f"{prefix}_{key}": value for key, value in table.items()}


class _Cadence(NamedTuple):
    """The timing fields of the file; the defaults apply in lockstep."""

    realtime: int = 0
    ticks_per_period: int = 1
    neighbour_periods: tuple[int, ...] = ()
    longest_period: int = 1
    ticks_per_round: int = 1
    age_ticks_max: int = 0
    ahead_ticks_max: int = 0


def _cadence(config: "BoardConfig") -> _Cadence:
    neighbours, cadence = config.neighbours, config.cadence
    if cadence is None:
        return _Cadence(neighbour_periods=(1,) * len(neighbours))
    periods = cadence.ticks_per_period
    return _Cadence(
        realtime=1,
        ticks_per_period=periods[config.index],
        neighbour_periods=tuple(periods[other] for other in neighbours),
        longest_period=max(periods[other] for other in (config.index, *config.above)),
        ticks_per_round=cadence.ticks_per_round,
        age_ticks_max=cadence.age_ticks_max,
        ahead_ticks_max=cadence.ahead_ticks_max,
    )
