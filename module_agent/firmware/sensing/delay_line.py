"""The lumped delay: a board acts on the sample of the body that was taken that long ago.

The delay gives the neighbours' data of the same tick time to arrive. A board has no sample, and
gives no torque, in three states:

- syncing, until the body is released and the board has run for one lumped delay;
- safe, while its own readings are unusable;
- fault, after its custom code has failed.
"""

from typing import NamedTuple, Protocol

from module_agent.firmware.sensing.body_view import BodySample, BodyView
from module_agent.firmware.sensing.readings import Sensing
from protocol.robot.states import State


class DelayedSample(NamedTuple):
    """The sample for one tick, and the states that follow from it."""

    body: BodySample | None
    quality: State
    """The state by the quality of the sample alone."""
    state: State
    """The board's state. Only in fail-operational mode can it differ from `quality`."""


SYNCING = DelayedSample(body=None, quality=State.SYNCING, state=State.SYNCING)
SAFE = DelayedSample(body=None, quality=State.SAFE, state=State.SAFE)
FAULT = DelayedSample(body=None, quality=State.FAULT, state=State.FAULT)


class SampleSource(Protocol):
    """The source of the samples on which a board acts."""

    def start(self, tick: int) -> int:
        """Take the board's first tick. Return the first tick in which it can have a sample."""
        ...

    def sample(self, tick: int, *, failed: bool) -> DelayedSample:
        """Return the sample for a tick. `failed`: the board's custom code has failed."""
        ...


class DelayLine:
    """The samples of the view, one lumped delay late."""

    def __init__(self, sensing: Sensing, view: BodyView) -> None:
        self._sensing, self._view = sensing, view
        self.synced_tick = 0
        """The first tick that can have a sample; 0 for a board that took part in the warm-up."""

    def start(self, tick: int) -> int:
        """Take the board's first tick, and return `synced_tick`."""
        self.synced_tick = max(0, tick + self._view.lumped_delay_ticks)
        return self.synced_tick

    def sample(self, tick: int, *, failed: bool) -> DelayedSample:
        """Return the sample from one lumped delay before `tick`, or the view's substitute."""
        if failed:
            return FAULT
        if tick < self.synced_tick:
            return SYNCING
        sample_tick = tick - self._view.lumped_delay_ticks
        if not self._sensing.safe or not self._view.has_measurement(sample_tick):
            return SAFE
        body, quality = self._view.sample_at(sample_tick)
        return SAFE if quality is SAFE.quality else DelayedSample(body, quality, quality)
