"""The link invariants (S5, S14, S22): when a frame can be consumed, and that receipts are correct.

A frame's delivery is decided in the tick after it was sent, from the link's parameters in that
tick. The checker computes the range of ticks in which the frame can arrive, and whether it must.
The invariants therefore hold for any random draw.
"""

from typing import NamedTuple

from module_agent.firmware.link_receiver import LATE_TICKS_MAX, LinkEnd
from plant_server.bus.robot_bus import BusStatus
from protocol.robot.events import PERFECT, LinkParameters
from protocol.wire.frames import NO_TICK, UNHEARD_TICKS_MAX
from tests.sim.broken import law
from tests.sim.observer import Life, Observer
from tests.sim.robot import Said


class Prospect(NamedTuple):
    """The possible arrival times of a frame."""

    first_age: int
    """The smallest possible delay. 0 is the tick after the frame was sent."""
    last_age: int
    must: bool
    """Whether the frame cannot be lost."""


NEVER = Prospect(0, -1, must=False)


def prospect(link: LinkParameters) -> Prospect:
    """Return the possible arrival times of a frame on a link with these parameters."""
    if link.cut or link.loss == 1.0 or link.corrupt == 1.0:
        return NEVER
    first = int(link.delay_ticks)
    last = first + int(link.jitter_ticks) + (link.reorder > 0.0)
    bursts = link.burst_start > 0.0 and link.burst_loss > 0.0
    return Prospect(first, last, must=not (link.loss or link.corrupt or bursts))


class Link:
    """The expected state of one directed link at the receiving incarnation."""

    def __init__(self, instance: Life) -> None:
        self.life = instance
        self.sender_incarnation = 0
        self.newest_tick = NO_TICK
        self.unheard_ticks = 0
        self.prospects: dict[int, Prospect] = {}
        """The arrival windows of frames that can still arrive, by sending tick."""
        self.on_bus: dict[int, Prospect] = {}
        """The same for frames that the bus has not delivered yet, without their bus delay."""


class Receipts:
    """The checker of the link invariants for all links."""

    def __init__(self, observer: Observer) -> None:
        self.witness = observer
        self._links: dict[tuple[int, int], Link] = {}
        self._bus = observer.robot.twin.lockstep.plant.bus
        self._settled: dict[tuple[tuple[int, int], int], BusStatus] = {}
        """The frames that left the bus in the previous tick."""

    def check(self) -> None:
        """Check the frames consumed in the last tick, and their receipts."""
        robot, observer = self.witness.robot, self.witness
        payloads = {sent[:2]: sent for sent in robot.said if self._completed(sent)}
        for board, reply in observer.said.items():
            instance = observer.lives[board]
            ends = zip(instance.firmware.config.neighbours, instance.firmware.hearings, strict=True)
            for (sender, end), use in zip(ends, reply.links, strict=True):
                link = self._link(sender, board, instance)
                self._foresee(link, sender, board, end)
                self._leave_bus(link, sender, board)
                self._heard(link, sender, board, use.heard_mask)
                sent = observer.frame(board, sender, observer.tick)
                assert sent is not None, "each neighbour gets a frame in every tick"
                same = sent.heard_tick == link.newest_tick
                law(same, "S22 a frame reports the newest tick received", (sender, sent))
                same = use.unheard_ticks == link.unheard_ticks
                law(same, "S22 a receipt counts the unreceived ticks", (sender, link, reply))
                crc = int.from_bytes(payloads[board, sender].payload[-4:], "little")
                law(
                    use.sent_crc == crc,
                    "S22 a receipt has the CRC of the sent frame",
                    (sender, reply),
                )
        if self._bus is not None and self._bus.last is not None:
            self._settled = self._bus.last.settled

    def _leave_bus(self, link: Link, sender: int, receiver: int) -> None:
        """S25: the faults of a link start when the bus has delivered the frame."""
        for sent_tick in list(link.on_bus):
            status = self._settled.get(((sender, receiver), sent_tick))
            if status is None:
                continue
            first, last, must = link.on_bus.pop(sent_tick)
            if status is BusStatus.DELIVERED:
                age = self.witness.tick - 1 - sent_tick
                must = must and age + last <= LATE_TICKS_MAX
                link.prospects[sent_tick] = Prospect(age + first, age + last, must)

    def _completed(self, sent: Said) -> bool:
        frame = self.witness.frame(sent.sender, sent.receiver, self.witness.tick)
        # A resumed board sends after its successor has, and its frames are ignored.
        return frame is not None and sent.incarnation == frame.incarnation

    def _link(self, sender: int, receiver: int, instance: Life) -> Link:
        link = self._links.get((sender, receiver))
        if link is None or link.life is not instance:
            link = self._links[sender, receiver] = Link(instance)
        incarnation = self.witness.robot.rostered[sender]
        if incarnation and incarnation != link.sender_incarnation:
            link.sender_incarnation = incarnation
            link.prospects.clear()
            link.on_bus.clear()
        return link

    def _foresee(self, link: Link, sender: int, receiver: int, end: LinkEnd) -> None:
        """Compute the arrival window of the frame sent in the previous tick."""
        observer, sent_tick = self.witness, self.witness.tick - 1
        frame = observer.frame(sender, receiver, sent_tick)
        waived = (sender, receiver) in observer.robot.excused
        incarnation = observer.robot.rostered[sender]
        void = frame is None or frame.incarnation != incarnation or waived
        if void or link.life.began_tick > sent_tick:
            link.prospects[sent_tick] = NEVER
        else:
            # There are no link faults during warm-up.
            parameters = end.link.parameters if sent_tick >= 0 else PERFECT
            waits = self._bus is not None and sent_tick >= 0
            (link.on_bus if waits else link.prospects)[sent_tick] = prospect(parameters)

    def _heard(self, link: Link, sender: int, receiver: int, mask: int) -> None:
        tick = self.witness.tick
        context = sender, receiver, tick
        for age in reversed(range(mask.bit_length())):
            if not mask >> age & 1:
                continue
            sent_tick = tick - 1 - age
            first, last, _ = link.prospects.get(sent_tick, NEVER)
            in_time = first <= age <= last
            law(in_time, "S14 a frame is as late as its link makes it", (age, first, last, context))
            frame = self.witness.frame(sender, receiver, sent_tick)
            if frame is not None and sent_tick > link.newest_tick:
                link.newest_tick = sent_tick
                unreceived = sent_tick - 1 - frame.heard_tick
                link.unheard_ticks = min(max(unreceived, 0), UNHEARD_TICKS_MAX)
            link.prospects[sent_tick] = Prospect(first, last, must=False)
        expired = [
            sent for sent, window in link.prospects.items() if tick - 1 - sent >= window.last_age
        ]
        for sent_tick in expired:
            must = link.prospects.pop(sent_tick).must
            law(not must, "S14 a frame that is not lost comes in time", (sent_tick, context))
