"""A hanging chain of any length with local joint servos, for scaling benchmarks.

A standing chain of hundreds of segments would fall under any controller. A hanging chain swings,
and its boards do the same work: they receive their neighbours' frames, forward body data, elect,
and drive their joints. An election takes one round per hop and the next starts immediately, so
every board is electing in every tick at any chain length.
"""

import math

from protocol.robot.hardware import (
    IDEAL,
    STEADY,
    PassiveElement,
    Segment,
    ServoGains,
    UnattendedJoint,
)
from protocol.robot.scenario import (
    BoardSettings,
    Controls,
    ElectionSettings,
    RigSettings,
    RunSettings,
    Scenario,
)
from protocol.robot.sensors import EXACT

LUMPED_DELAY_TICKS = 10
LENGTH_M = 0.1
MASS_KG = 1.0
BEND_RAD = 0.2
"""Amplitude of the initial bend, which sets every segment in motion."""
NEVER_FALLEN = -2.0
"""A fall threshold below any height that a hanging body reaches."""


def hanging(boards: int, *, ticks: int = 1_000_000, seed: int = 1) -> Scenario:
    """Build the resolved scenario directly, since in a scenario file a hanging body has fallen."""
    hops = boards - 1
    return Scenario(
        name="hanging",
        description=f"A hanging chain of {boards} links with local joint servos.",
        run=RunSettings(seed=seed, ticks=ticks, tick_s=1e-3, substeps=1, fallen_below=NEVER_FALLEN),
        rig=RigSettings(name="hanging", host="127.0.0.1", base_port=17_700),
        election=ElectionSettings(
            enabled=True,
            period_ticks=max(hops, 1) + 1,
            rounds=max(hops, 1),
            disabled_holds="controlled-variable",
            incomplete="each-side",
            rule=None,
        ),
        link_faults=(),
        events=(),
        boards=tuple(_board(board, hops) for board in range(boards)),
        link_names=tuple(f"link_{board}" for board in range(boards)),
    )


def _board(board: int, hops: int) -> BoardSettings:
    return BoardSettings(
        joint=f"joint_{board}",
        controls=Controls.JOINT_ANGLE,
        controller=None,
        reference_rad=0.0,
        initial_rad=math.pi + BEND_RAD * math.sin(float(board)),
        lumped_delay_ticks=max(LUMPED_DELAY_TICKS, hops - board),
        imu=board == hops,
        force_plate=board == 0,
        servo=ServoGains(
            kp_nm_rad=0.05,
            kd_nm_s_rad=0.001,
            ki_nm_rad_s=0.0,
            g_servo=1.0,
            gravity_weight=0.0,
            torque_limit_nm=10.0,
        ),
        unattended=UnattendedJoint("limp", 0.0, 0.0),
        link=Segment(
            mass_kg=MASS_KG,
            length_m=LENGTH_M,
            com_m=LENGTH_M / 2.0,
            inertia_kg_m2=MASS_KG * LENGTH_M**2 / 12.0,
        ),
        clock=STEADY,
        sensors=EXACT,
        actuator=IDEAL,
        passive=PassiveElement(0.0, 0.0, 0.0),
        foot=None,
    )
