"""The controlled variable alpha of a module, and its error (the paper's equation 9).

    eps = alpha - alpha_ref    if y = 1
    eps = alpha - alpha_held   if y = 0

alpha_held is the value of alpha in the tick in which y became 0. With `holds_orientation`, a
disabled module holds the orientation of its segment instead, as the paper's figure of the switch
describes.
"""

from collections.abc import Callable
from operator import attrgetter
from typing import Protocol

from module_agent.firmware.sensing.body_view import AngleAndRate, BodySample
from protocol.robot.scenario import Controls

CONTROLLED_VARIABLES: dict[Controls, Callable[[BodySample], AngleAndRate]] = {
    Controls.BODY_SWAY: attrgetter("sway"),  # BS, at the ankle
    Controls.JOINT_ANGLE: attrgetter("joint"),  # KNEE
    Controls.LINK_ORIENTATION: attrgetter("link"),  # TS, at the hip
}


class ErrorSource(Protocol):
    """The source of the servo's error."""

    def error(
        self,
        tick: int,
        controlled: AngleAndRate,
        body: BodySample,
        reference_rad: float,
        /,
        *,
        enabled: bool,
    ) -> AngleAndRate:
        """Return eps, and the rate of the variable from which it derives."""
        ...


class ErrorSwitch:
    """The switch between the reference and the held value. Its only state is the held value."""

    def __init__(self, *, holds_orientation: bool) -> None:
        self._holds_orientation = holds_orientation
        self.held_rad: float | None = None
        """None while the board is enabled."""

    def error(
        self,
        _tick: int,
        controlled: AngleAndRate,
        body: BodySample,
        reference_rad: float,
        *,
        enabled: bool,
    ) -> AngleAndRate:
        """Return eps by equation 9, and the rate of the variable from which it derives."""
        if enabled:
            self.held_rad = None
            return AngleAndRate(controlled.rad - reference_rad, controlled.rad_s)
        variable = self.held_variable(controlled, body)
        if self.held_rad is None:
            self.held_rad = variable.rad
        return AngleAndRate(variable.rad - self.held_rad, variable.rad_s)

    def held_variable(self, controlled: AngleAndRate, body: BodySample) -> AngleAndRate:
        """Return the variable that the board keeps constant while it is disabled."""
        return body.link if self._holds_orientation else controlled
