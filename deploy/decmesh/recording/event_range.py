"""A time range of a run without its motion. That suffices to tell when each fault was active."""

from dataclasses import dataclass

from decmesh.recording.time_range import EXCERPT, IN_RANGE
from protocol.robot.events import Event
from protocol.robot.scenario import Scenario


@dataclass(frozen=True, slots=True, kw_only=True)
class EventRange:
    """The events up to a tick, which may be recorded or only planned. A `Trajectory` adds rows."""

    scenario: Scenario
    """The resolved scenario."""
    events: list[tuple[int, Event]]
    """Events with their ticks, which are negative during warm-up."""
    ending: str
    start_tick: int = 0
    """The tick of row 0. It is positive only for a time range; events keep absolute ticks."""

    @property
    def ticks(self) -> int:
        """The number of rows."""
        return 0

    @property
    def end_tick(self) -> int:
        """The tick after the last row."""
        return self.start_tick + self.ticks

    @property
    def is_excerpt(self) -> bool:
        """Whether a time range omits part of the recording."""
        return self.start_tick > 0 or self.ending == EXCERPT

    def scoped(self, finding: str) -> str:
        """Limit a finding to the time range, if there is one.

        The rows of a range cannot show the first, last or longest of anything in the whole run.
        """
        return f"{IN_RANGE}, {finding}" if self.is_excerpt else finding

    def may_be_earlier(self, tick: int) -> bool:
        """Return whether a state that is first seen in a tick may precede the time range."""
        return 0 < self.start_tick == tick

    def may_be_later(self, end_tick: int) -> bool:
        """Return whether a state that is seen until a tick may outlast the time range."""
        return self.ending == EXCERPT and end_tick >= self.end_tick

    @property
    def joints(self) -> list[str]:
        """Names of the joints."""
        return self.scenario.joints

    @property
    def tick_s(self) -> float:
        """Length of a tick."""
        return float(self.scenario.run.tick_s)
