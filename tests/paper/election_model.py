"""Max-consensus on a line with link faults and a hot-plug, written from the wire specification.

It shares no code with the product. It has no body, so the urgencies are its input.
"""

from collections import defaultdict
from typing import NamedTuple

PERIOD_TICKS, LUMPED_DELAY_TICKS = 12, 5
LOSS, JITTER = 1, 4
"""Purposes of the draws."""


class Plan(NamedTuple):
    """The robot and its faults. Each range holds ticks."""

    seed: int
    boards: int
    rounds: int
    ticks: int
    tick_ms: int
    loss: float
    delay_ticks: int
    jitter_ticks: int
    impaired: range
    cut_link: tuple[int, int]
    """Sender and receiver."""
    cut: range
    replaced_board: int
    unplugged: range


class Election(NamedTuple):
    members: list[int]
    rounds_to_agreement: int
    """-1: no agreement."""
    winners: list[int]


def draw(*context):
    """Return the hash of section 11."""
    x = 0
    for value in context:
        x = ((x ^ value) + 0x9E3779B97F4A7C15) % 2**64
        x = (x ^ x >> 30) * 0xBF58476D1CE4E5B9 % 2**64
        x = (x ^ x >> 27) * 0x94D049BB133111EB % 2**64
        x ^= x >> 31
    return x


def arrival_tick(plan, sender, receiver, sent_tick):
    """Return the tick in which a frame is consumed; None if it is lost."""
    tick, context = sent_tick + 1, (plan.seed, sender, receiver, sent_tick)
    if (sender, receiver) == plan.cut_link and tick in plan.cut:
        return None
    if tick not in plan.impaired:
        return tick
    if (draw(*context, LOSS) >> 11) / 2**53 < plan.loss:
        return None
    return tick + plan.delay_ticks + draw(*context, JITTER) % (plan.jitter_ticks + 1)


def driving_boards(plan, tick):
    """A new board fills its delay line before it drives or votes."""
    is_away = plan.unplugged.start <= tick < plan.unplugged.stop + LUMPED_DELAY_TICKS
    return [i for i in range(plan.boards) if i != plan.replaced_board or not is_away]


def elect(plan, first_tick, urgencies):
    """Run the epoch of section 6. No board may leave during its rounds."""
    members = driving_boards(plan, first_tick)
    own = {i: (urgencies[i], i) for i in members}
    best, in_flight, agreed_rounds = dict(own), defaultdict(list), []
    for round_ in range(plan.rounds + 1):
        tick = first_tick + round_
        for receiver, vote in in_flight[tick]:
            best[receiver] = max(best[receiver], vote)
        if set(best.values()) == {max(own.values())}:
            agreed_rounds.append(round_)
        for sender in members:
            for receiver in {sender - 1, sender + 1} & own.keys():
                arrival = arrival_tick(plan, sender, receiver, tick)
                in_flight[arrival].append((receiver, best[sender]))
    winners = [i for i in members if best[i] == own[i]]
    return Election(members, min(agreed_rounds, default=-1), winners)


def enabled_boards(plan, elections):
    """Yield the boards with y = 1 in each tick."""
    enabled = range(plan.boards)
    for tick in range(plan.ticks):
        epoch, round_ = divmod(tick, PERIOD_TICKS)
        if round_ == plan.rounds:
            enabled = elections[epoch].winners
        enabled = [i for i in enabled if i in driving_boards(plan, tick)]
        yield enabled
