"""Candidate overrides that stabilise a long chain with heavier rotors.

Each K_d is sized for the whole mass above its joint. It also acts, delayed, on the zigzag of
neighbouring segments, which has almost no inertia and therefore oscillates. A rotor of about K_d
times the delay supplies that inertia.

In a longer chain, `link-orientation` still causes flutter, because it couples the joints
asymmetrically. With `body-sway` on every board, the feedback is a multiple of gravity's symmetric
stiffness matrix, so the robot behaves like a hanging chain.
"""

from collections.abc import Iterator

from decmesh.check.overrides import Overrides, damping_overrides
from decmesh.scenario.chain.design import G_SERVO, GRAVITY_WEIGHT, derivative_time_s
from protocol.robot.gains import upright_gains
from protocol.robot.scenario import Scenario

ROTOR_KEY = "actuator.armature_kg_m2"
ROTOR_FACTORS = (0.25, 0.5, 1.0, 2.0)
"""The rotor inertias to try, as multiples of the largest product of K_d and delay."""
FULL_GRAVITY: Overrides = ("board.*.servo.gravity_weight=1",)
BODY_SWAY: Overrides = (
    "board.*.controls=body-sway",
    f"board.*.servo.g_servo={G_SERVO}",
    f"board.*.servo.gravity_weight={GRAVITY_WEIGHT}",
)
"""With these gains, half of the net stiffness acts without winning an election."""


def rotor_overrides(scenario: Scenario) -> list[Overrides]:
    """Return the overrides of each rotor size, ascending. Larger rotors are left as they are."""
    boards = scenario.boards
    unit_kg_m2 = scenario.run.tick_s * max(
        gains.g_servo * gains.kd_nm_s_rad * board.lumped_delay_ticks
        for board, gains in zip(boards, upright_gains(boards), strict=True)
    )
    sizes = []
    for factor in ROTOR_FACTORS:
        rotor_kg_m2 = float(f"{factor * unit_kg_m2:.2g}")
        light = [each.joint for each in boards if each.link.armature_kg_m2 < rotor_kg_m2]
        names = ["*"] if len(light) == len(boards) else light
        sizes.append(tuple(f"board.{name}.{ROTOR_KEY}={rotor_kg_m2:g}" for name in names))
    return list(dict.fromkeys(sizes))


def body_sway_dampings(scenario: Scenario) -> Iterator[Overrides]:
    """Yield the ways to set K_d/K_p to the body's time constant plus twice the longest delay."""
    boards = scenario.boards
    height_m = max(scenario.structure.in_space([board.link.length_m for board in boards]))
    delay_s = scenario.run.tick_s * max(board.lumped_delay_ticks for board in boards)
    ratio_s = derivative_time_s(height_m, delay_s)
    dampings = {i: ratio_s * gains.kp_nm_rad for i, gains in enumerate(upright_gains(boards))}
    return damping_overrides(scenario, dampings)


def changes_rotors(overrides: Overrides) -> bool:
    """Return whether the overrides set the inertia of a rotor."""
    return any(f".{ROTOR_KEY}=" in override for override in overrides)
