"""The laws of links (S5, S14, S22): which frames can have been heard when, by the faults of their
links, and that receipts say so.

The fate of a frame is decided in the tick after it was said, by what its link is like then. Here it
is worked out between which ticks it can come, and whether it must; the laws hold whatever is drawn.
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
    """What can become of a frame."""

    first_age: int
    """How late it can be at the least: 0 is the tick after it was said."""
    last_age: int
    must: bool
    """It comes in any case."""


NEVER = Prospect(0, -1, must=False)


def prospect(link: LinkParameters) -> Prospect:
    """What can become of a frame on a link like this."""
    if link.cut or link.loss == 1.0 or link.corrupt == 1.0:
        return NEVER
    first = int(link.delay_ticks)
    last = first + int(link.jitter_ticks) + (link.reorder > 0.0)
    bursts = link.burst_start > 0.0 and link.burst_loss > 0.0
    return Prospect(first, last, must=not (link.loss or link.corrupt or bursts))


class Link:
    """One directed link, as the life at its receiving end has heard it."""

    def __init__(self, life: Life) -> None:
        self.life = life
        self.sender_incarnation = 0
        self.newest_tick = NO_TICK
        self.unheard_ticks = 0
        self.prospects: dict[int, Prospect] = {}
        """By the tick in which a frame was said, while it can still come."""
        self.on_bus: dict[int, Prospect] = {}
        """The same for frames that the bus has not delivered yet, without their bus delay."""


class Receipts:
    """All links."""

    def __init__(self, witness: Observer) -> None:
        self.witness = witness
        self._links: dict[tuple[int, int], Link] = {}
        self._bus = witness.robot.twin.lockstep.plant.bus
        self._settled: dict[tuple[tuple[int, int], int], BusStatus] = {}
        """The frames that left the bus in the previous tick."""

    def check(self) -> None:
        """Judge what was heard in the last tick, and what is said of it."""
        robot, witness = self.witness.robot, self.witness
        payloads = {said[:2]: said for said in robot.said if self._completed(said)}
        for board, answer in witness.said.items():
            life = witness.lives[board]
            ends = zip(life.firmware.config.neighbours, life.firmware.hearings, strict=True)
            for (sender, end), use in zip(ends, answer.links, strict=True):
                link = self._link(sender, board, life)
                self._foresee(link, sender, board, end)
                self._leave_bus(link, sender, board)
                self._heard(link, sender, board, use.heard_mask)
                said = witness.frame(board, sender, witness.tick)
                assert said is not None, "each tick is told to each neighbour"
                same = said.heard_tick == link.newest_tick
                law(same, "S22 a frame says what was heard", (sender, said))
                same = use.unheard_ticks == link.unheard_ticks
                law(same, "S22 a receipt says what was not heard", (sender, link, answer))
                crc = int.from_bytes(payloads[board, sender].payload[-4:], "little")
                law(use.sent_crc == crc, "S22 a receipt says what was sent", (sender, answer))
        if self._bus is not None and self._bus.last is not None:
            self._settled = self._bus.last.settled

    def _leave_bus(self, link: Link, sender: int, receiver: int) -> None:
        """S25: the faults of a link start when the bus has delivered the frame."""
        for said_tick in list(link.on_bus):
            status = self._settled.get(((sender, receiver), said_tick))
            if status is None:
                continue
            first, last, must = link.on_bus.pop(said_tick)
            if status is BusStatus.DELIVERED:
                age = self.witness.tick - 1 - said_tick
                must = must and age + last <= LATE_TICKS_MAX
                link.prospects[said_tick] = Prospect(age + first, age + last, must)

    def _completed(self, said: Said) -> bool:
        frame = self.witness.frame(said.sender, said.receiver, self.witness.tick)
        # What a board that wakes up says comes after what its successor has said, and in vain.
        return frame is not None and said.incarnation == frame.incarnation

    def _link(self, sender: int, receiver: int, life: Life) -> Link:
        link = self._links.get((sender, receiver))
        if link is None or link.life is not life:
            link = self._links[sender, receiver] = Link(life)
        now = self.witness.robot.rostered[sender]
        if now and now != link.sender_incarnation:
            link.sender_incarnation = now
            link.prospects.clear()
            link.on_bus.clear()
        return link

    def _foresee(self, link: Link, sender: int, receiver: int, end: LinkEnd) -> None:
        """What becomes of the frame of the tick before, if there is one that counts."""
        witness, said_tick = self.witness, self.witness.tick - 1
        frame = witness.frame(sender, receiver, said_tick)
        excused = (sender, receiver) in witness.robot.excused
        there = witness.robot.rostered[sender]
        void = frame is None or frame.incarnation != there or excused
        if void or link.life.began_tick > said_tick:
            link.prospects[said_tick] = NEVER
        else:
            # Warm-up knows no faults.
            parameters = end.link.parameters if said_tick >= 0 else PERFECT
            waits = self._bus is not None and said_tick >= 0
            (link.on_bus if waits else link.prospects)[said_tick] = prospect(parameters)

    def _heard(self, link: Link, sender: int, receiver: int, mask: int) -> None:
        tick = self.witness.tick
        about = sender, receiver, tick
        for age in reversed(range(mask.bit_length())):
            if not mask >> age & 1:
                continue
            said_tick = tick - 1 - age
            first, last, _ = link.prospects.get(said_tick, NEVER)
            in_time = first <= age <= last
            law(in_time, "S14 a frame is as late as its link makes it", (age, first, last, about))
            frame = self.witness.frame(sender, receiver, said_tick)
            if frame is not None and said_tick > link.newest_tick:
                link.newest_tick = said_tick
                unheard = said_tick - 1 - frame.heard_tick
                link.unheard_ticks = min(max(unheard, 0), UNHEARD_TICKS_MAX)
            link.prospects[said_tick] = Prospect(first, last, must=False)
        over = [said for said, due in link.prospects.items() if tick - 1 - said >= due.last_age]
        for said_tick in over:
            must = link.prospects.pop(said_tick).must
            law(not must, "S14 a frame that is not lost comes in time", (said_tick, about))
