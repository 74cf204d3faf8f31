"""Detection of a neighbour whose frames stop arriving, and of its recovery.

Time is the plant's tick in the latest observation, so a board that is itself stalled or cut off
from the plant reports no link failure. Modelled faults apply after arrival and are not reported.
"""

from module_agent.firmware.config import BoardConfig
from protocol.robot.link_silence import link_name, silent_after_ticks
from protocol.wire.frames import NO_TICK


class LinkWatch:
    """Failure detector for the link from one neighbour."""

    def __init__(self, config: BoardConfig, link: int) -> None:
        assert config.cadence is not None, "requires a realtime scenario"
        sender = config.neighbours[link]
        self._sender = config.neighbour_joints[link]
        self._name = link_name((config.index, config.joint), (sender, self._sender))
        self._tick_s = config.tick_s
        self._limit_ticks = silent_after_ticks(config.cadence.ticks_per_period, config.tick_s)
        self._newest_tick = NO_TICK
        self._since_tick: int | None = None
        self._silent = False

    def check(self, now_tick: int, newest_tick: int, *, present: bool) -> str | None:
        """Return a line for the user if the link has just failed or recovered."""
        if not present or self._since_tick is None:
            self._since_tick, self._silent = now_tick if present else None, False
            self._newest_tick = newest_tick
            return None
        silent_ticks = now_tick - self._since_tick
        if newest_tick != self._newest_tick:
            was_silent, self._silent = self._silent, False
            self._newest_tick, self._since_tick = newest_tick, now_tick
            if was_silent:
                return f"link {self._name} recovered after {silent_ticks * self._tick_s:.1f} s"
        elif not self._silent and silent_ticks > self._limit_ticks:
            self._silent = True
            since_s = self._since_tick * self._tick_s
            return (
                f"link {self._name} is silent: no frame from {self._sender} since {since_s:.2f} s"
            )
        return None
