"""What became of each link frame, from the receipts in the recording.

Rule 1: a frame was heard when its receiver says so: a torque frame names the frames that were used
        in its tick. Why one was not, the replay knows: it drew what the link model did.
Rule 2: every frame has one fate in the end, and one only, also when its copies came twice.
"""

from collections.abc import Iterator, Sequence

from msgspec import Struct

from decmesh.recording.delivery_status import NEVER, DeliveryStatus, FrameOutcome
from decmesh.recording.replay.engine import Link, LinkDraw, ReplayedTick
from plant_server.bus.robot_bus import BusStatus
from protocol.robot.structure import Near
from protocol.wire.frames import TorqueFrame

MASK = 2**64 - 1
HEARD = DeliveryStatus.HEARD
UNDELIVERED = {
    BusStatus.DROPPED: DeliveryStatus.DROPPED,
    BusStatus.SKIPPED: DeliveryStatus.SKIPPED,
    BusStatus.ABANDONED: DeliveryStatus.VOID,
}


class PendingFrame(Struct, gc=False):
    """A frame that may yet be heard."""

    incarnation: int
    """Who said it."""
    due_tick: int
    """When it is heard at the latest."""
    on_bus: bool = True
    """Whether the bus has yet to deliver it. Without a bus, that takes one tick."""
    drawn: LinkDraw | None = None


class DeliveryTracker:
    """Follows every frame of a run, tick by tick; of boards with these neighbours."""

    def __init__(self, near: Near) -> None:
        self._links: list[tuple[Link, int, dict[int, PendingFrame]]] = [
            ((sender, receiver), index, {})
            for receiver, senders in enumerate(near)
            for index, sender in enumerate(senders)
        ]
        """Each link, its place among those of its receiver, and its frames by the tick said."""

    def tick(
        self, played: ReplayedTick, answers: Sequence[TorqueFrame | None]
    ) -> Iterator[FrameOutcome]:
        """Live through a tick; give the frames whose fate it settles.

        `answers` are the torque frames that were recorded, None where a board did not answer.
        """
        tick = played.record.tick
        for link, index, under_way in self._links:
            sender, receiver = link
            answer = answers[receiver]
            if under_way:
                if answer is None or receiver in played.newcomers:
                    yield from self._all(DeliveryStatus.NOBODY, link, under_way)
                else:
                    heard_mask = answer.links[index].heard_mask
                    if heard_mask == 1 and tick - 1 in under_way:  # As nearly always.
                        del under_way[tick - 1]
                        yield FrameOutcome(link, tick - 1, HEARD, tick)
                    if under_way:
                        yield from _arrive(link, under_way, played, heard_mask)
            if answers[sender] is not None:
                under_way[tick] = PendingFrame(played.incarnations[sender], tick + 1)
            else:
                there = played.incarnations[sender] != 0
                yield FrameOutcome(
                    link, tick, DeliveryStatus.VOID if there else DeliveryStatus.UNSAID, NEVER
                )

    def end(self) -> Iterator[FrameOutcome]:
        """Give the frames that nobody could hear before the end of the recording."""
        for link, _, under_way in self._links:
            yield from self._all(DeliveryStatus.PENDING, link, under_way)

    @staticmethod
    def _all(
        fate: DeliveryStatus, link: Link, under_way: dict[int, PendingFrame]
    ) -> Iterator[FrameOutcome]:
        for said_tick in under_way:
            yield FrameOutcome(link, said_tick, fate, NEVER)
        under_way.clear()


def _arrive(
    link: Link, under_way: dict[int, PendingFrame], played: ReplayedTick, heard_mask: int
) -> Iterator[FrameOutcome]:
    """What a receiver used in a tick, and what will not be heard any more."""
    tick = played.record.tick
    heard_mask &= MASK  # A board of another's making may have sent any number.
    while heard_mask:
        ago = heard_mask.bit_length() - 1
        heard_mask ^= 1 << ago
        said_tick = tick - 1 - ago
        if under_way.pop(said_tick, None) is not None:  # Else it is the second of two copies.
            yield FrameOutcome(link, said_tick, DeliveryStatus.LATE if ago else HEARD, tick)
    sender = played.incarnations[link[0]]
    for said_tick, frame in list(under_way.items()):
        fate: DeliveryStatus | None = None
        if said_tick == tick - 1:
            frame.drawn = played.drawn(link)
        if frame.on_bus:
            fate = _leave_bus(link, said_tick, frame, played)
        elif tick >= frame.due_tick or sender not in (0, frame.incarnation):
            fate = DeliveryStatus.VOID
        if fate is not None:
            del under_way[said_tick]
            yield FrameOutcome(link, said_tick, fate, NEVER)


def _leave_bus(
    link: Link, said_tick: int, frame: PendingFrame, played: ReplayedTick
) -> DeliveryStatus | None:
    """Return the status of an unconsumed frame on the bus; None while it can still arrive."""
    status = (
        BusStatus.DELIVERED if played.bus is None else played.bus.settled.get((link, said_tick))
    )
    if status is not BusStatus.DELIVERED:
        return None if status is None else UNDELIVERED[status]
    frame.on_bus = False
    if frame.drawn is not None:
        frame.due_tick = played.record.tick + max(frame.drawn.late_ticks, default=0)
    return _unheard(frame.drawn)


def _unheard(drawn: LinkDraw | None) -> DeliveryStatus | None:
    """Why a frame was not heard in the tick after it was said; None: it is late."""
    if drawn is None:
        return DeliveryStatus.VOID
    if drawn.late_ticks:
        return None
    if drawn.cut:
        return DeliveryStatus.CUT
    return DeliveryStatus.CORRUPT if drawn.corrupt else DeliveryStatus.LOST
