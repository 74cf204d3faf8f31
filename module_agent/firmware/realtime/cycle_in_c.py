"""The realtime cycle on the C firmware. It gives the frames and traces of `Cycle`.

The firmware, the pacing and the trace are in C (`module_agent/c/python_cycle.c`). Python keeps the
recent link frames for forwarding, and names the fault of a rejected observation.
"""

from collections import deque
from typing import NoReturn

from module_agent.firmware.board_core import CycleCore
from module_agent.firmware.board_in_c import BoardInC
from module_agent.firmware.config import BoardConfig
from module_agent.firmware.firmware import Actuation
from module_agent.firmware.links.link_receiver import RECENT_FRAMES_MAX
from module_agent.firmware.realtime.board import check_newer
from module_agent.firmware.realtime.cycle import MonitoredCycle
from module_agent.firmware.realtime.pacing import LoopIteration
from protocol.wire.frames import NO_TICK, ProtocolError, Reason, encode
from protocol.wire.trace import HeardFrame

KEPT_FRAMES_MAX = 2 * RECENT_FRAMES_MAX
"""Besides the recent frames, this allows for those that have not been consumed."""


class _RealtimeFirmware(BoardInC):
    seen_tick = NO_TICK

    def _reject(self, payload: bytes) -> NoReturn:
        check_newer(self, self.decode_any(payload), self.seen_tick)
        raise ProtocolError(Reason.MALFORMED, "not an observation")


class CycleInC(MonitoredCycle):
    """One realtime C board from its admission on, driven by the caller's clock."""

    firmware: _RealtimeFirmware

    def __init__(self, config: BoardConfig, run_id: int, incarnation: int) -> None:
        """Raise ValueError, naming the cause, if the C board rejects the configuration."""
        super().__init__(_RealtimeFirmware(config, run_id, incarnation), config)
        self._core = CycleCore(self.firmware, self.firmware.capsule, Actuation)
        self._kept = [deque[tuple[int, bytes]](maxlen=KEPT_FRAMES_MAX) for _ in config.neighbours]
        self._forwarded: list[bytes] = []
        self._foreign_links = config.foreign_links
        self._last_slot = NO_TICK

    @property
    def next_ns(self) -> int | None:
        """The next wake-up time; None before the first observation."""
        return self._core.next_ns

    @property
    def seen_tick(self) -> int:
        """The plant's tick of the latest observation; `NO_TICK` before the first."""
        return self.firmware.seen_tick

    def observe(self, payload: bytes, arrived_ns: int) -> None:
        """Pass an observation to the board and the loop. Raises like `RealtimeBoard.observe`."""
        self.firmware.seen_tick = self.firmware.observe(payload)
        self._core.observed(arrived_ns)
        self._observed_ns = arrived_ns

    def receive(self, link: int, payload: bytes) -> None:
        """Buffer a link frame."""
        if (tick := self._core.receive(link, payload)) != NO_TICK:
            self._kept[link].append((tick, payload))

    def wake(self, now_ns: int) -> LoopIteration | None:
        """Start a loop iteration and return it, or return None if no period is due."""
        if (due := self._core.wake(now_ns)) is None:
            return None
        first, end, skipped, late_ns, phase_ns, departed = due
        for link in range(departed.bit_length()):
            if departed >> link & 1:
                self._forward(link)
        self._last_slot = end - 1
        self._woke_ns, self._late_ns, self._missed = now_ns, late_ns, skipped
        return LoopIteration(tuple(range(first, end)), skipped, late_ns, phase_ns)

    def step(self, slot: int) -> Actuation:
        """Run one slot of the current iteration."""
        actuation = self._core.step(slot)
        for link in self._foreign_links:
            self._forward(link)
        return actuation

    def record_slot(self, slot: int, now_ns: int) -> bytes | None:
        """Trace a slot whose torque has just been sent. Return a trace frame if one is full."""
        next_ns = self._core.next_ns
        assert next_ns is not None
        self._missed += slot != self._last_slot or now_ns > next_ns
        return self._core.record(now_ns)

    def received_frames(self) -> list[bytes]:
        """Remove and encode the frames of departed or external neighbours, for the plant."""
        frames, self._forwarded = self._forwarded, []
        return frames

    def flush_trace(self) -> bytes | None:
        """Return a trace frame with the slots that have not been reported yet, if any."""
        return self._core.flush()

    def link_state(self, link: int) -> tuple[int, bool]:
        """Return the tick of a link's newest frame, and whether its sender is on the roster."""
        return self._core.link_state(link)

    def _forward(self, link: int) -> None:
        """Queue a link's frames up to the newest consumed one; of each tick, the first."""
        firmware, kept = self.firmware, self._kept[link]
        newest_tick, _ = self._core.link_state(link)
        consumed = {tick: payload for tick, payload in reversed(kept) if tick <= newest_tick}
        waiting = [frame for frame in kept if frame[0] > newest_tick]
        kept.clear()
        kept += waiting
        origin = firmware.run_id, firmware.incarnation, firmware.config.neighbours[link]
        for tick in sorted(consumed)[-RECENT_FRAMES_MAX:]:
            self._forwarded.append(encode(HeardFrame(*origin, consumed[tick])))
