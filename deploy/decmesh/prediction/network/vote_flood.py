"""Whether every winner's vote reaches every board in time, if no frame is lost.

An event-triggered board sends each new maximum `repeats` times. All of these votes are wasted if
they reach a free timer before it opens the epoch, or fall between the ticks in which the bus sends.
More rounds do not help then. Comparing neighbours is not enough, because a ring offers a second
route, so the vote of each possible winner is followed through the network.
"""

from heapq import heappop, heappush
from itertools import pairwise, product
from math import gcd, inf

from decmesh.scenario.timers import has_skew, timer_spread_ticks
from protocol.robot.network import Link
from protocol.robot.scenario import Scenario

REPEATS = "election.params.repeats"


def misses_votes(robot: Scenario, delays: dict[Link, int], rounds: int, slip_ticks: int) -> bool:
    """Return whether a winner's vote can miss a board, given each link's shortest delay.

    Each receiver may open its epoch `slip_ticks` late.
    """
    if vote_repeats(robot) >= sufficient_repeats(robot):
        return False
    return not _floods(robot, delays, range(rounds), slip_ticks)


def rounds_suffice(robot: Scenario, ages: dict[Link, int]) -> bool:
    """Return whether every phase of an election ends in time, given each link's oldest frame.

    The usual bound adds the largest offset and each gap of the bus, which need not coincide.
    """
    rounds, phases = robot.election.rounds, len(robot.election.active_protocol.phases)
    delays = {link: max(age + 1 - robot.bus_every_ticks, 0) for link, age in ages.items()}
    limits = (rounds * phase // phases for phase in range(phases + 1))
    return all(_floods(robot, delays, range(*each), 0) for each in pairwise(limits))


def missed_boards(robot: Scenario, delays: dict[Link, int], openings: list[int]) -> set[int]:
    """Return the boards that some winner's repeats miss, if they open an epoch in these ticks."""
    winners = range(len(openings))
    return {i for winner in winners for i in _unreached(robot, winner, openings, delays, inf, 0)}


def neighbour_lag_ticks_max(robot: Scenario) -> float:
    """Return how far a free timer may lag behind a neighbour's, if their link has no delay."""
    return vote_repeats(robot) - robot.bus_every_ticks


def _floods(robot: Scenario, delays: dict[Link, int], rounds: range, slip_ticks: int) -> bool:
    """Try each winner, and each tick of the bus's interval in which an epoch can begin."""
    election, every_ticks = robot.election, robot.bus_every_ticks
    offsets = [board.clock.offset_ticks * election.has_own_timers for board in robot.boards]
    if election.timer == "gossip":  # A vote opens the epoch of its receiver.
        offsets = [min(offsets)] * len(offsets)
    starts = range(
        rounds.start, rounds.start + every_ticks, gcd(every_ticks, election.period_ticks)
    )
    return not any(
        _unreached(
            robot, winner, [start + each for each in offsets], delays, len(rounds), slip_ticks
        )
        for winner, start in product(range(len(offsets)), starts)
    )


def sufficient_repeats(robot: Scenario) -> int:
    """Return a number with which a vote crosses every link, whatever its delay."""
    is_free = robot.election.timer == "free"
    return robot.bus_every_ticks + is_free * (timer_spread_ticks(robot) + has_skew(robot))


def vote_repeats(robot: Scenario) -> float:
    """Return how often a vote is sent. Only the built-in event-triggered protocol has a limit."""
    election, repeats = robot.election, robot.election.params.get("repeats", 1)
    is_limited = election.rule is None and election.active_protocol.may_stay_silent
    return repeats if is_limited and isinstance(repeats, int | float) else inf


def _unreached(
    robot: Scenario,
    winner: int,
    openings: list[int],
    delays: dict[Link, int],
    rounds: float,
    slip_ticks: int,
) -> set[int]:
    repeats, reached = vote_repeats(robot), set[int]()
    queue = [(openings[winner], winner)]
    while queue:
        first_tick, board = heappop(queue)
        if board in reached or first_tick > openings[board] + rounds + slip_ticks:
            continue
        reached.add(board)
        for other in robot.adjacency[board]:
            delay_ticks = delays.get((board, other), 0)
            sent_tick = max(first_tick, openings[other] + slip_ticks - delay_ticks)
            sent_tick += -sent_tick % robot.bus_every_ticks
            if sent_tick < min(first_tick + repeats, openings[board] + rounds + slip_ticks):
                heappush(queue, (sent_tick + delay_ticks + 1, other))
    return set(range(len(openings))) - reached
