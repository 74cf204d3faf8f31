"""Two correct rules without terms or leases. With both, each side of a cut elects a leader."""

from typing import NamedTuple

from decmesh import Candidate, State, Vote

TURN_EPOCHS = 3
ROUTE_EPOCHS = 3


def can_move(now):
    return now.state not in (State.ISOLATED, State.SAFE)


def votes(now):
    """The received votes, without those of boards in the state `fault`, which have no payload."""
    return [message for message in now.messages if message.payload]


class RoundRobin:
    """The boards take turns. Each epoch floods the set of boards that can move their joints.

    No state outlasts an epoch, so the first epoch without a fault has exactly one leader.
    """

    def __init__(self, config):
        self.board, self.boards = config.index, len(config.leg or range(config.boards))
        self.members = 0  # One bit per board.

    def vote(self, now):
        if now.number == 0:
            self.members = can_move(now) << self.board
        for message in votes(now):
            epoch, members = map(int, message.payload)
            if epoch == now.epoch:
                self.members |= members
        leader = self.leader(now)
        return Vote(
            Candidate(0.0, self.board if leader is None else leader),
            enabled=leader == self.board,
            payload=(now.epoch, self.members),
            estimate=leader,
        )

    def leader(self, now):
        """The board whose turn it is, or the next member after it."""
        turn = now.epoch // TURN_EPOCHS
        order = ((turn + step) % self.boards for step in range(self.boards))
        return next((board for board in order if self.members >> board & 1), None)


class Route(NamedTuple):
    root: int
    hops: int


class SpanningTree:
    """The root of a distance-vector spanning tree leads: the lowest board that can move its joint.

    A board keeps each neighbour's latest route for `ROUTE_EPOCHS`. A route to a lost root grows
    by one hop in each exchange, and is dropped when it is longer than any path without a loop.
    """

    def __init__(self, config):
        self.board, self.boards = config.index, len(config.leg or range(config.boards))
        self.neighbours = {}  # By sender: its route, and the epoch in which that expires.

    def vote(self, now):
        for message in votes(now):
            route = Route(message.best.board, int(message.payload[0]) + 1)
            self.neighbours[message.sender] = route, now.epoch + ROUTE_EPOCHS
        unreachable = Route(self.board, self.boards)
        route = min(self.routes(now), default=unreachable)
        return Vote(
            Candidate(0.0, route.root),
            enabled=route == Route(self.board, 0),
            payload=(route.hops,),
            estimate=None if route == unreachable else route.root,
        )

    def routes(self, now):
        if can_move(now):
            yield Route(self.board, 0)
        for route, expiry in self.neighbours.values():
            if now.epoch < expiry and route.hops < self.boards and route.root != self.board:
                yield route
