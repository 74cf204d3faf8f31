"""A body without motors, for scale: springs and dampers at the joints make it stand.

Every joint has a spring with ten times the stiffness that gravity takes away there, m g h of all
that the joint carries when upright, at rest when the body is straight on its support, and a damper
of 0.05 s times that. Its motors are limited to as good as nothing, whatever its boards ask for.
Slowly tilted, such a body nearly is a statue: it goes with the support, and somewhat further, since
gravity bends it.
"""

from collections.abc import Iterator

from decmesh.stability.gains import load_stiffness_nm_rad
from protocol.robot.scenario import BoardSettings, Scenario

STIFFNESS_SHARE, DAMPING_S = 10.0, 0.05
NOTHING_NM = 1e-9


def passive_settings(scenario: Scenario) -> tuple[str, ...]:
    """What `--set` makes a passive body of the body of a scenario."""
    return ("election.enabled=false", *_of_boards(scenario.boards))


def _of_boards(boards: tuple[BoardSettings, ...]) -> Iterator[str]:
    for i, load_nm_rad in enumerate(load_stiffness_nm_rad(boards)):
        stiffness_nm_rad = STIFFNESS_SHARE * load_nm_rad
        yield f"board.{i}.servo.torque_limit_nm={NOTHING_NM}"
        yield f"board.{i}.passive.stiffness_nm_rad={stiffness_nm_rad:.6g}"
        yield f"board.{i}.passive.damping_nm_s_rad={DAMPING_S * stiffness_nm_rad:.6g}"
