"""The body interface that the physics engines implement.

`body.Body` is the built-in engine, whose foot is fixed to the support. `free_body.FreeBody` uses
MuJoCo and has a free foot. `biped_body.BipedBody` uses MuJoCo too, and has two legs in 3D.
Joint angles are relative to the parent segment; an ankle's is relative
to the foot. Lists have one entry per joint.
"""

from collections.abc import Sequence
from typing import Protocol

from plant_server.body.disturbances import ExternalLoads
from plant_server.body.foot_state import FootState
from plant_server.body.linkage import Linkage
from plant_server.body.stance import Stance
from plant_server.body.support import Support


class SimulatedBody(Protocol):
    """A body, as the plant, its sensors and its motors use it."""

    chain: Linkage
    angles_rad: list[float]
    rates_rad_s: list[float]
    torques_nm: list[float]
    """Torque of each motor, or of the passive element that replaces it; 0 if braked."""
    rotors_nm: list[float]
    """Mean torque that each rotor absorbed in the last tick. It does not reach the sensor."""
    foot: FootState | None
    """None unless the body is planar and its foot is free."""
    stance: Stance | None
    """None unless the body has two legs."""
    impacts: Sequence[tuple[int, float]]
    """Joints that hit a stop in the last tick, and the energy lost in J."""
    fallen: bool
    diverged: bool
    locked: bool
    """Set by the plant: the body does not move during warm-up."""
    loads: ExternalLoads
    """Set by the plant before each step."""
    support: Support
    """Set by the plant before each step, if the support moves."""

    @property
    def ended(self) -> bool:
        """Whether the body has fallen or diverged."""

    @property
    def tipping(self) -> bool:
        """Whether an edge of a sole is off the support."""

    def force_plate(self, board: int, /) -> tuple[float, float]:
        """Return the normal force on a board's foot, and its centre of pressure."""

    def step(self, torques_nm: Sequence[float]) -> None:
        """Integrate one tick with constant motor torques."""

    def check_motion(self) -> None:
        """Set `diverged` if the state is not physical."""

    def refit(self, chain: Linkage, /) -> float:
        """Continue with other segments; return the change of energy in J."""

    def release(self, joint: int) -> None:
        """Let the motor drive a joint."""

    def make_passive(self, joint: int, stiffness_nm_rad: float, damping_nm_s_rad: float) -> None:
        """Replace the motor by a spring, at rest at the current angle, and a damper."""

    def brake(self, joint: int) -> float:
        """Lock a joint in a plastic impact; return the energy lost in J."""

    def lock_straight(self, joint: int, /) -> None:
        """Lock the joint of an empty socket at angle 0, without an impact."""

    def passive_nm(self, joint: int) -> float:
        """Return the torque of the joint's own spring, damper and sliding friction."""

    def orientations_rad(self) -> list[float]:
        """Return the segment angles from the vertical."""

    def orientation(self, segment: int) -> tuple[float, float]:
        """Return one segment's angle from the vertical, and its rate."""

    def specific_force_m_s2(self, segment: int, at_m: float, /) -> tuple[float, float]:
        """Return acceleration minus gravity at a point of a segment: across it and along it."""
