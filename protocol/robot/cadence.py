"""The relation between the plant's ticks and each board's loop period in realtime mode.

Ticks on the wire are always the plant's. A board's period is a whole number of ticks. Internally a
board counts its own periods, so its firmware is independent of the mode.

An election round lasts the same number of plant ticks for every board: twice the longest period, so
that a frame sent in one round is consumed before the next.
"""

from typing import NamedTuple

from protocol.robot.scenario import Scenario


class Cadence(NamedTuple):
    """The realtime timing parameters of a resolved scenario."""

    ticks_per_period: tuple[int, ...]
    """Loop period of each board, from the ground up."""
    ticks_per_round: int
    settle_ticks: int
    """Extra ticks for which the body stays locked after the delay lines are full."""
    ahead_ticks_max: int
    """A frame further ahead than this belongs to another run, because clocks differ by less."""
    age_ticks_max: int
    """Maximum age of a torque that the plant applies, or of an observation that a board uses."""
    catches_up: bool
    """Whether a board catches up on missed periods instead of skipping them."""


def cadence_of(scenario: Scenario) -> Cadence | None:
    """Return a scenario's realtime timing, or None in lockstep."""
    realtime = scenario.realtime
    if realtime is None:
        return None
    return Cadence(
        ticks_per_period=tuple(board.ticks_per_period or 1 for board in scenario.boards),
        ticks_per_round=realtime.ticks_per_round,
        settle_ticks=realtime.settle_ticks,
        ahead_ticks_max=realtime.ahead_ticks_max,
        age_ticks_max=realtime.age_ticks_max,
        catches_up=realtime.missed == "catch-up",
    )
