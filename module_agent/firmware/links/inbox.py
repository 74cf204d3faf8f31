"""The incoming links of a board, and the distribution of their frames to its other parts.

A frame carries a vote and body data. The votes go to the election. The body data goes to the view:
that of a child board describes the supported mass, and that of the parent the segment below.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from functools import partial
from typing import Protocol

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import Candidate, Controller, ServoInput
from module_agent.firmware.election.epochs import Gossip, ReceivedGossip
from module_agent.firmware.links.link_receiver import LinkEnd, without_roster
from module_agent.firmware.sensing.body_view import BodyView
from protocol.robot.bus import BusOrder
from protocol.robot.events import ANY, LinkOrder, decode_board_command
from protocol.wire.frames import LinkFrame, Observation, Reason

Arrival = tuple[int, LinkFrame]
"""A consumed frame, after the index of its link."""
FrameHandler = Callable[[LinkFrame], None]


class Listener(Protocol):
    """A part that reads the consumed frames."""

    def consume(self, tick: int, round_: int, arrivals: Sequence[Arrival], /) -> None:
        """Read the frames of one tick. It is called in every tick, even without frames."""
        ...


class Inbox:
    """The receiving end of each neighbour's link, in the order of `BoardConfig.neighbours`."""

    def __init__(
        self, config: BoardConfig, receivers: Sequence[LinkEnd], router: BodyRouter
    ) -> None:
        self.receivers, self.router = receivers, router
        self.listeners: list[Listener] = [router]
        self.rejected: Counter[Reason] = Counter()
        """The rejected inputs that no receiver counts: observations, commands and copies."""
        self._senders = config.neighbours
        self._voting_links = [
            link for link, other in enumerate(config.neighbours) if other != config.other_ankle
        ]
        """Each of two legs has its own election, so the link between the ankles has no votes."""

    def consume(self, tick: int, round_: int, observation: Observation) -> list[Arrival]:
        """Take the frames that are due in this tick, pass them to the listeners, return them."""
        arrivals = [
            (link, frame)
            for link, neighbour in enumerate(observation.neighbours)
            for frame in self.receivers[link].take(tick, neighbour)
        ]
        for listener in self.listeners:
            listener.consume(tick, round_, arrivals)
        return arrivals

    def votes(self, arrivals: Sequence[Arrival]) -> list[ReceivedGossip]:
        """Return the votes in consumed frames."""
        return [
            ReceivedGossip(link=link, gossip=gossip_in(frame))
            for link, frame in arrivals
            if link in self._voting_links
        ]

    def present_voters(self, observation: Observation) -> list[int]:
        """Return the links that carry votes, and whose neighbour the board takes for present."""
        return [
            link
            for link in self._voting_links
            if self.receivers[link].is_present(observation.neighbours[link])
        ]

    def rejections(self, reason: Reason) -> int:
        """Return the number of all inputs that were rejected for a reason."""
        return self.rejected[reason] + sum(receiver.rejected[reason] for receiver in self.receivers)

    def apply_link_order(self, order: LinkOrder) -> None:
        """Set the simulated faults of one link, or of all."""
        for sender, receiver in zip(self._senders, self.receivers, strict=True):
            if order.sender in (sender, ANY):
                receiver.link.change(order.parameters)

    def apply_bus_order(self, order: BusOrder) -> bytes:
        """Note which frames the bus has delivered. Return the enclosed command, if it is valid."""
        if len(order.delivered) != len(self.receivers):
            self.rejected[Reason.MALFORMED] += 1
            return b""
        for receiver, mask in zip(self.receivers, order.delivered, strict=True):
            receiver.delivered_mask = mask
        if order.command and isinstance(decode_board_command(order.command), BusOrder):
            self.rejected[Reason.MALFORMED] += 1
            return b""
        return order.command


class BodyRouter:
    """The listener that passes body data on. `handlers` has the handler of each link with some."""

    def __init__(self, handlers: dict[int, FrameHandler]) -> None:
        self.handlers = handlers

    def consume(self, _tick: int, _round: int, arrivals: Sequence[Arrival]) -> None:
        """Pass each frame to the handler of its link."""
        for link, frame in arrivals:
            if link in self.handlers:
                self.handlers[link](frame)


class RosterlessServo:
    """A custom controller that learns of absent neighbours only by their timeout (S38)."""

    def __init__(self, inner: Controller, receivers: Sequence[LinkEnd]) -> None:
        self._inner, self._receivers = inner, receivers

    def torque_nm(self, seen: ServoInput) -> float:
        """Return the controller's torque for an observation without the plant's roster."""
        observation = without_roster(seen.observation, self._receivers)
        return self._inner.torque_nm(seen._replace(observation=observation))


def body_handlers(config: BoardConfig, view: BodyView) -> dict[int, FrameHandler]:
    """Return the handlers for the links to the child boards and to the parent."""
    unattached = (*config.no_cable_to, *config.spare_neighbours, config.other_ankle)
    return {
        link: partial(view.receive_from_above, branch=config.standing.index(neighbour))
        if neighbour in config.standing
        else view.receive_from_below
        for link, neighbour in enumerate(config.neighbours)
        if neighbour not in unattached
    }


def gossip_in(frame: LinkFrame) -> Gossip:
    """Return the vote in a link frame."""
    return Gossip(
        epoch=frame.epoch,
        round=frame.round,
        best=Candidate(urgency=frame.urgency, board=frame.candidate),
        payload=frame.payload,
        silent=bool(frame.silent),
    )
