"""The link invariants (S5, S14, S22): when a frame can be consumed, and that receipts are correct.

A frame's delivery is decided in the tick after it was sent, from the link's parameters in that
tick. The checker computes the range of ticks in which the frame can arrive, and whether it must.
The invariants therefore hold for any random draw.
"""

from typing import NamedTuple

from module_agent.firmware.links.link_receiver import LATE_TICKS_MAX, LinkEnd
from plant_server.bus.robot_bus import BusStatus
from protocol.robot.events import PERFECT, LinkParameters
from protocol.wire.frames import ECHO_AGE_TICKS_MAX, NO_TICK
from tests.sim.broken import invariant
from tests.sim.observer import BoardInstance, Observer
from tests.sim.robot import SentFrame


class ArrivalWindow(NamedTuple):
    """The possible arrival times of a frame."""

    first_age: int
    """The smallest possible delay. 0 is the tick after the frame was sent."""
    last_age: int
    must: bool
    """Whether the frame cannot be lost."""


NEVER = ArrivalWindow(0, -1, must=False)


def arrival_window(link: LinkParameters) -> ArrivalWindow:
    """Return the possible arrival times of a frame on a link with these parameters."""
    if link.cut or link.loss == 1.0 or link.corrupt == 1.0:
        return NEVER
    first = int(link.delay_ticks)
    last = first + int(link.jitter_ticks) + (link.reorder > 0.0)
    bursts = link.burst_start > 0.0 and link.burst_loss > 0.0
    return ArrivalWindow(first, last, must=not (link.loss or link.corrupt or bursts))


class LinkModel:
    """The expected state of one directed link at the receiving incarnation."""

    def __init__(self, instance: BoardInstance) -> None:
        self.instance = instance
        self.sender_incarnation = 0
        self.newest_tick = NO_TICK
        self.unreceived_ticks = 0
        self.windows: dict[int, ArrivalWindow] = {}
        """The arrival windows of frames that can still arrive, by sending tick."""
        self.on_bus: dict[int, ArrivalWindow] = {}
        """The same for frames that the bus has not delivered yet, without their bus delay."""


class LinkInvariants:
    """The checker of the link invariants for all links."""

    def __init__(self, observer: Observer) -> None:
        self.observer = observer
        self._links: dict[tuple[int, int], LinkModel] = {}
        self._bus = observer.robot.twin.lockstep.plant.bus
        self._settled: dict[tuple[tuple[int, int], int], BusStatus] = {}
        """The frames that left the bus in the previous tick."""

    def check(self) -> None:
        """Check the frames consumed in the last tick, and their receipts."""
        robot, observer = self.observer.robot, self.observer
        payloads = {sent[:2]: sent for sent in robot.sent if self._completed(sent)}
        for board, reply in observer.torque_frames.items():
            instance = observer.instances[board]
            ends = zip(
                instance.firmware.config.neighbours, instance.firmware.receivers, strict=True
            )
            for (sender, end), use in zip(ends, reply.links, strict=True):
                link = self._link(sender, board, instance)
                self._predict_arrival(link, sender, board, end)
                self._leave_bus(link, sender, board)
                self._check_consumed(link, sender, board, use.heard_mask)
                sent = observer.frame(board, sender, observer.tick)
                assert sent is not None, "each neighbour gets a frame in every tick"
                same = sent.heard_tick == link.newest_tick
                invariant(same, "S22 a frame reports the newest tick received", (sender, sent))
                same = use.unheard_ticks == link.unreceived_ticks
                invariant(same, "S22 a receipt counts the unreceived ticks", (sender, link, reply))
                crc = int.from_bytes(payloads[board, sender].payload[-4:], "little")
                invariant(
                    use.sent_crc == crc,
                    "S22 a receipt has the CRC of the sent frame",
                    (sender, reply),
                )
        if self._bus is not None and self._bus.last is not None:
            self._settled = self._bus.last.settled

    def _leave_bus(self, link: LinkModel, sender: int, receiver: int) -> None:
        """S25: the faults of a link start when the bus has delivered the frame."""
        for sent_tick in list(link.on_bus):
            status = self._settled.get(((sender, receiver), sent_tick))
            if status is None:
                continue
            first, last, must = link.on_bus.pop(sent_tick)
            if status is BusStatus.DELIVERED:
                age = self.observer.tick - 1 - sent_tick
                must = must and age + last <= LATE_TICKS_MAX
                link.windows[sent_tick] = ArrivalWindow(age + first, age + last, must)

    def _completed(self, sent: SentFrame) -> bool:
        frame = self.observer.frame(sent.sender, sent.receiver, self.observer.tick)
        # A resumed board sends after its successor has, and its frames are ignored.
        return frame is not None and sent.incarnation == frame.incarnation

    def _link(self, sender: int, receiver: int, instance: BoardInstance) -> LinkModel:
        link = self._links.get((sender, receiver))
        if link is None or link.instance is not instance:
            link = self._links[sender, receiver] = LinkModel(instance)
        incarnation = self.observer.robot.rostered[sender]
        if incarnation and incarnation != link.sender_incarnation:
            link.sender_incarnation = incarnation
            link.windows.clear()
            link.on_bus.clear()
        return link

    def _predict_arrival(self, link: LinkModel, sender: int, receiver: int, end: LinkEnd) -> None:
        """Compute the arrival window of the frame sent in the previous tick."""
        observer, sent_tick = self.observer, self.observer.tick - 1
        frame = observer.frame(sender, receiver, sent_tick)
        waived = (sender, receiver) in observer.robot.waived
        incarnation = observer.robot.rostered[sender]
        void = frame is None or frame.incarnation != incarnation or waived
        if void or link.instance.began_tick > sent_tick:
            link.windows[sent_tick] = NEVER
        else:
            # There are no link faults during warm-up.
            parameters = end.link.parameters if sent_tick >= 0 else PERFECT
            waits = self._bus is not None and sent_tick >= 0
            (link.on_bus if waits else link.windows)[sent_tick] = arrival_window(parameters)

    def _check_consumed(self, link: LinkModel, sender: int, receiver: int, mask: int) -> None:
        tick = self.observer.tick
        context = sender, receiver, tick
        for age in reversed(range(mask.bit_length())):
            if not mask >> age & 1:
                continue
            sent_tick = tick - 1 - age
            first, last, _ = link.windows.get(sent_tick, NEVER)
            in_time = first <= age <= last
            invariant(
                in_time, "S14 a frame is as late as its link makes it", (age, first, last, context)
            )
            frame = self.observer.frame(sender, receiver, sent_tick)
            if frame is not None and sent_tick > link.newest_tick:
                link.newest_tick = sent_tick
                unreceived = sent_tick - 1 - frame.heard_tick
                link.unreceived_ticks = min(max(unreceived, 0), ECHO_AGE_TICKS_MAX)
            link.windows[sent_tick] = ArrivalWindow(first, last, must=False)
        expired = [
            sent for sent, window in link.windows.items() if tick - 1 - sent >= window.last_age
        ]
        for sent_tick in expired:
            must = link.windows.pop(sent_tick).must
            invariant(not must, "S14 a frame that is not lost comes in time", (sent_tick, context))
