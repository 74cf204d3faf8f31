"""The diagnostic counters of a board. Its torque frames report them in turn, one per tick."""

from collections.abc import Callable
from functools import partial

from module_agent.firmware.election.epochs import Election, NoElection
from module_agent.firmware.links.inbox import Inbox
from module_agent.firmware.sensing.readings import Sensing
from protocol.robot.states import COUNTERS, Counters, State
from protocol.wire.frames import Reason


class Diagnostics:
    """The ticks by the quality of their sample, and the counts that the other parts keep."""

    def __init__(self, sensing: Sensing, inbox: Inbox, election: Election | NoElection) -> None:
        self._ticks = ticks = [0] * (max(State) + 1)
        self._getters: tuple[Callable[[], int], ...] = (
            lambda: ticks[State.HOLDING],
            lambda: ticks[State.EXTRAPOLATING],
            lambda: ticks[State.RECKONING],
            lambda: sensing.implausible_samples,
            lambda: election.incomplete_epochs,
            *(partial(inbox.rejections, reason) for reason in Reason),
            lambda: sensing.inconsistent_samples,
            lambda: sensing.stuck_samples,
        )
        """The getter of each counter, in the order of `COUNTERS`."""
        assert len(self._getters) == len(COUNTERS)

    @property
    def counters(self) -> Counters:
        """The current values of all counters."""
        return Counters._make(get() for get in self._getters)

    def end_tick(self, tick: int, quality: State) -> tuple[int, int]:
        """Count a tick. Return the index and the value of the counter to report in it."""
        self._ticks[quality] += 1
        counter = tick % len(COUNTERS)
        return counter, self._getters[counter]()
