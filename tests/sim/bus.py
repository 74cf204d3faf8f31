"""The invariants of a bus (S25), checked on its transmissions and the boards' link frames."""

from plant_server.bus.frame_times import frame_time_ns
from plant_server.bus.robot_bus import BusStatus
from protocol.robot.bus import AGE_TICKS_MAX
from tests.sim.broken import invariant
from tests.sim.observer import Observer


class BusInvariants:
    """Every frame is settled once and in time, and is delivered only after its full bus time."""

    def __init__(self, observer: Observer) -> None:
        self.observer, self.bus = observer, observer.robot.twin.lockstep.plant.bus
        self._sizes: dict[tuple[tuple[int, int], int], int] = {}
        """Sizes of the unsettled frames, by link and sending tick."""
        self._carried_ns: dict[tuple[tuple[int, int], int], int] = {}
        self._free_ns: dict[int, int] = {}

    def check(self) -> None:
        """Check the last tick."""
        bus, observer = self.bus, self.observer
        if bus is None or bus.last is None:
            return
        for sent in observer.robot.sent:
            reply = observer.torque_frames.get(sent.sender)
            if (
                reply
                and reply.incarnation == sent.incarnation
                and sent.receiver in observer.torque_frames
            ):
                self._sizes[sent[:2], observer.tick] = len(sent.payload)
        for line, start_ns, end_ns, frame in sorted(bus.last.transmissions, key=lambda t: t[:2]):
            invariant(
                start_ns >= self._free_ns.get(line, 0), "S25 transmissions never overlap", frame
            )
            self._free_ns[line] = end_ns
            if frame is not None:
                invariant(
                    start_ns >= frame.ready_ns, "S25 a frame is sent after it is ready", frame
                )
                key = (frame.sender, frame.receiver), frame.ready_ns // bus.tick_ns
                self._carried_ns[key] = self._carried_ns.get(key, 0) + end_ns - start_ns
        for key, status in bus.last.settled.items():
            invariant(key in self._sizes, "S25 a frame that was sent is settled once", key)
            needed_ns = frame_time_ns(bus.layout.settings, self._sizes.pop(key))
            carried_ns = self._carried_ns.pop(key, 0)
            if status is BusStatus.DELIVERED:
                invariant(carried_ns == needed_ns, "S25 a frame takes the time of its size", key)
        overdue = [key for key in self._sizes if observer.tick - key[1] >= AGE_TICKS_MAX]
        invariant(not overdue, "S25 a frame is delivered or dropped within its lifetime", overdue)
