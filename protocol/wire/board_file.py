"""The board's file: all that one board has to know, for a program that is not ours.

A flat JSON object, on one line, in ASCII, without spaces: whoever has no JSON library finds a value
behind its `"key":`. Numbers read back as the same float 64.
"""

from typing import Annotated, NamedTuple

from protocol.robot.cadence import cadence_of
from protocol.robot.canonical_json import canonical_json
from protocol.robot.events import LinkParameters
from protocol.robot.scenario import Scenario
from protocol.wire.fields import field
from protocol.wire.frames import VERSION
from protocol.wire.wiring import board_session, rig_of


class BoardFile(NamedTuple):
    """One board of a resolved scenario."""

    version: Annotated[int, field("protocol version")]
    rig: Annotated[str, field("name of the rig, as in keys")]
    joint: Annotated[str, field("name of the board's joint")]
    board: Annotated[int, field("board index; 0 is the lowest")]
    boards: Annotated[int, field("number of boards")]
    neighbours: Annotated[
        tuple[str, ...], field("joint names of the neighbours, by ascending index")
    ]
    neighbour_boards: Annotated[tuple[int, ...], field("board indices of the neighbours")]
    scenario_digest: Annotated[str, field("SHA-256 of the resolved scenario, in hex")]
    listen: Annotated[str, field("endpoint to listen on")]
    dial: Annotated[tuple[str, ...], field("endpoints to connect to: the plant, then neighbours")]
    session: Annotated[
        str,
        field("path of the complete Zenoh session configuration, which includes the run's secret"),
    ]
    lease_ms: Annotated[int, field("lease of its Zenoh session", unit="ms")]
    seed: Annotated[int, field("random seed for link faults")]
    tick_s: Annotated[float, field("length of a tick", unit="s")]
    link_faults: Annotated[
        tuple[float, ...],
        field(f"for each neighbour, the {len(LinkParameters._fields)} parameters of its link"),
    ]
    controls: Annotated[
        str, field("controlled variable: body-sway, joint-angle or link-orientation")
    ]
    reference_rad: Annotated[float, field("setpoint of the controlled variable", unit="rad")]
    lumped_delay_ticks: Annotated[
        int, field("delay from a sample to the torque computed from it", unit="ticks")
    ]
    imu: Annotated[int, field("1: the segment has an IMU")]
    imu_height_m: Annotated[float, field("distance from the joint to the IMU", unit="m")]
    encoder_step_rad: Annotated[float, field("encoder resolution; 0: exact", unit="rad")]
    differentiates: Annotated[
        int,
        field("1: the joint rate is differentiated from the encoder; 0: it has a separate sensor"),
    ]
    joint_rate_noise_rad_s_per_sqrt_hz: Annotated[
        float, field("noise density of the joint rate sensor", unit="rad/s/√Hz")
    ]
    imu_noise_rad_per_sqrt_hz: Annotated[
        float, field("noise density of the IMU angle", unit="rad/√Hz")
    ]
    imu_rate_noise_rad_s_per_sqrt_hz: Annotated[
        float, field("noise density of the IMU rate", unit="rad/s/√Hz")
    ]
    imu_rate_bias_rad_s: Annotated[float, field("bias of the IMU rate", unit="rad/s")]
    mass_kg: Annotated[float, field("mass of the segment above the joint", unit="kg")]
    length_m: Annotated[float, field("segment length, joint to joint", unit="m")]
    com_m: Annotated[
        float, field("distance from the joint to the segment's centre of mass", unit="m")
    ]
    inertia_kg_m2: Annotated[
        float, field("moment of inertia about the centre of mass", unit="kg m²")
    ]
    kp_nm_rad: Annotated[float, field("K_p", unit="N m/rad")]
    kd_nm_s_rad: Annotated[float, field("K_d", unit="N m s/rad")]
    ki_nm_rad_s: Annotated[float, field("K_i", unit="N m/(rad s)")]
    g_servo: Annotated[float, field("G, common factor of K_p, K_d and K_i")]
    gravity_nm_rad: Annotated[float, field("G_g, gravity compensation gain", unit="N m/rad")]
    torque_limit_nm: Annotated[float, field("motor torque limit", unit="N m")]
    period_ticks: Annotated[int, field("T, length of an epoch; 0: there are no elections")]
    rounds: Annotated[int, field("R, rounds of an epoch")]
    keeps_last: Annotated[int, field("1: the policy of incomplete epochs is `keep-last`")]
    holds_orientation: Annotated[
        int,
        field(
            "1: a disabled board holds its segment's orientation instead of its controlled variable"
        ),
    ]
    realtime: Annotated[int, field("1: realtime; 0: lockstep")]
    ticks_per_period: Annotated[
        int, field("loop period of this board; 1 in lockstep", unit="ticks")
    ]
    neighbour_periods: Annotated[
        tuple[int, ...], field("loop period of each neighbour", unit="ticks")
    ]
    longest_period: Annotated[
        int,
        field("longest loop period among this board and the boards that it supports", unit="ticks"),
    ]
    ticks_per_round: Annotated[
        int, field("length of an election round; 1 in lockstep", unit="ticks")
    ]
    age_ticks_max: Annotated[int, field("maximum age of usable data; 0 in lockstep", unit="ticks")]
    ahead_ticks_max: Annotated[
        int, field("frames further in the future are rejected; 0 in lockstep", unit="ticks")
    ]
    plain: Annotated[
        int,
        field(
            "1: this file describes the board completely; 0: the scenario uses further features "
            "(load-dependent gains, estimators, a servo variant, a clock model, a torque rate "
            "limit, wireless elections, catch-up of missed periods, custom code "
            "or an off-axis centre of mass)"
        ),
    ]
    portable: Annotated[int, field("1: portable arithmetic; 0 or absent: the platform's libm")] = 0


def board_file(scenario: Scenario, joint: str, *, session: str = "") -> BoardFile:
    """Gather what the board of a joint has to know. Raises ValueError for another joint.

    `session`: file with the configuration of its Zenoh session.
    """
    number = scenario.joints.index(joint)
    own, run, election = scenario.boards[number], scenario.run, scenario.election
    sensors = own.sensors
    near = scenario.near[number]
    rig, gains, link = rig_of(scenario), own.servo, own.link
    told_nm_rad = gains.load_stiffness_nm_rad
    load_nm_rad = gains.kp_nm_rad if told_nm_rad is None else told_nm_rad
    dial = board_session(rig, number, near)["connect"]["endpoints"]
    return BoardFile(
        version=VERSION,
        rig=rig.name,
        joint=joint,
        board=number,
        boards=len(scenario.boards),
        neighbours=tuple(scenario.joints[other] for other in near),
        neighbour_boards=near,
        scenario_digest=scenario.digest.hex(),
        listen=rig.address(1 + number).own_endpoint,
        dial=tuple(dial),
        session=session,
        lease_ms=rig.lease_ms,
        seed=run.seed,
        tick_s=run.tick_s,
        link_faults=tuple(
            value for other in near for value in scenario.standing_link(other, number)
        ),
        controls=own.controls,
        reference_rad=own.reference_rad,
        lumped_delay_ticks=own.lumped_delay_ticks,
        imu=int(own.imu),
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
        holds_orientation=int(election.disabled_holds == "link-orientation"),
        portable=int(run.math.portable),
        plain=int(_is_plain(scenario, number)),
        **_cadence(scenario, number)._asdict(),
    )


class _Cadence(NamedTuple):
    """How the ticks of the plant and the periods of boards go together."""

    realtime: int = 0
    ticks_per_period: int = 1
    neighbour_periods: tuple[int, ...] = ()
    longest_period: int = 1
    ticks_per_round: int = 1
    age_ticks_max: int = 0
    ahead_ticks_max: int = 0


def _cadence(scenario: Scenario, board: int) -> _Cadence:
    near, cadence = scenario.near[board], cadence_of(scenario)
    if cadence is None:
        return _Cadence(neighbour_periods=(1,) * len(near))
    periods = cadence.ticks_per_period
    return _Cadence(
        realtime=1,
        ticks_per_period=periods[board],
        neighbour_periods=tuple(periods[other] for other in near),
        longest_period=max(periods[other] for other in scenario.structure.carried(board)),
        ticks_per_round=cadence.ticks_per_round,
        age_ticks_max=cadence.age_ticks_max,
        ahead_ticks_max=cadence.ahead_ticks_max,
    )


def encode_board_file(told: BoardFile) -> bytes:
    """Write a board's file."""
    return canonical_json(told._asdict()) + b"\n"


def _is_plain(scenario: Scenario, board: int) -> bool:
    own = scenario.boards[board]
    gains, clock = own.servo, own.clock
    return (
        not (scenario.realtime and scenario.realtime.missed == "catch-up")
        and scenario.election.rule is None
        and scenario.election.air is None
        and own.controller is None
        and own.estimators is None
        and own.actuator.torque_rate_nm_s is None
        and gains.heard == "nothing"
        and not (gains.derives_error or gains.starts_empty)
        and clock.even
        and not clock.overrun_ticks
        and own.link.com_forward_m == 0.0
    )
