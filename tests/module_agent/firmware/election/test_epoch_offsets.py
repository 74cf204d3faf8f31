"""The rounds that lossless elections need if the boards' epochs begin up to k ticks apart.

A run has no such offset, because all boards count the plant's ticks. Here each board's `Election`
gets its own tick. A board drops the frames of an epoch that it has not begun. The last board begins
k ticks after the first, and its candidate then needs d hops, so each phase takes d + k rounds.
"""

from itertools import permutations, product, tee

import pytest

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.election.epochs import Election, ReceivedGossip
from module_agent.firmware.election.lease import GUARD_ROUNDS, LeasedElection
from module_agent.firmware.election.protocols import PROTOCOLS, NodeConfig
from protocol.robot.election_protocols import BUILT_IN_PROTOCOLS

GRAPHS = {
    "pair": (((1,), (0,)), 1),
    "line of 3": (((1,), (0, 2), (1,)), 2),
    "triangle": (((1, 2), (0, 2), (0, 1)), 1),
    "one-way ring of 3": (((2,), (0,), (1,)), 2),
    "line of 4": (((1,), (0, 2), (1, 3), (2,)), 3),
    "ring of 4": (((1, 3), (0, 2), (1, 3), (0, 2)), 2),
    "star of 4": (((1, 2, 3), (0,), (0,), (0,)), 2),
}
"""The senders of each board, and the diameter."""
CASES = [
    (name, k) for name, (senders, _) in GRAPHS.items() for k in range(4 if len(senders) < 4 else 2)
]
LINE, LINE_DIAMETER = GRAPHS["line of 3"]


def network(senders, protocol, rounds, period, **params):
    voters = BUILT_IN_PROTOCOLS[protocol].voters(len(senders))
    config = ElectionConfig(period, rounds, keeps_last=False, voters=voters)
    for board, neighbours in enumerate(senders):
        rule = PROTOCOLS[protocol](NodeConfig(board, len(senders), neighbours, config), **params)
        if voters:
            yield LeasedElection(config, rule, neighbours=neighbours, always_buffers=False)
        else:
            yield Election(config, rule, board=board, neighbours=neighbours)


def step(boards, senders, tick, offsets, urgencies):
    """Step each board at its own tick, which lags by its offset."""
    sent = [board.sent for board in boards]
    for board, neighbours, offset, urgency in zip(boards, senders, offsets, urgencies, strict=True):
        inbox = [ReceivedGossip(link, sent[sender]) for link, sender in enumerate(neighbours)]
        board.tick(tick - offset, urgency, inbox, range(len(inbox)))


def repeats(protocol, k):
    return {"repeats": k + 1} if BUILT_IN_PROTOCOLS[protocol].may_stay_silent else {}


def all_offsets(boards, k):
    return [offsets for offsets in product(range(k + 1), repeat=boards) if min(offsets) == 0]


def elections(senders, protocol, rounds, k, **params):
    """Yield the number of winners and whether all agree on the most urgent board, which wins.

    It covers all offsets and orders of urgency. Epochs follow each other without a pause, so each
    board's result is read at its own latch.
    """
    count, period = len(senders), rounds + 1
    for offsets, urgencies in product(all_offsets(count, k), permutations(range(1, count + 1))):
        boards, latched = list(network(senders, protocol, rounds, period, **params)), {}
        for tick in range(k * period, k * period + rounds + k + 1):
            step(boards, senders, tick, offsets, urgencies)
            for index, board in enumerate(boards):
                if (board.gossip.epoch, board.gossip.round) == (k, rounds):
                    latched[index] = board.gossip.best.board, board.enabled
        leader = urgencies.index(count)
        is_correct = latched == {index: (leader, index == leader) for index in range(count)}
        yield sum(enabled for _, enabled in latched.values()), is_correct


@pytest.mark.slow
@pytest.mark.parametrize("protocol", BUILT_IN_PROTOCOLS)
@pytest.mark.parametrize(("graph", "k"), CASES)
def test_k_further_rounds_per_phase_are_sufficient_and_necessary(graph, k, protocol):
    senders, diameter = GRAPHS[graph]
    record, params = BUILT_IN_PROTOCOLS[protocol], repeats(protocol, k)
    rounds = record.rounds_needed(diameter + k)
    assert all(correct for _, correct in elections(senders, protocol, rounds, k, **params))
    if k:
        fewer, again = tee(elections(senders, protocol, rounds - 1, k, **params))
        assert not all(correct for _, correct in fewer)
        assert any(winners > 1 for winners, _ in again) != record.has_one_winner_at_most


@pytest.mark.parametrize("k", [1, 2, 3])
def test_rounds_do_not_replace_the_repeats_of_the_event_triggered_protocol(k):
    """An early board has fallen silent before a late neighbour begins to listen."""
    results = elections(LINE, "event-triggered", 20, k, repeats=k)
    assert any(winners > 1 for winners, _ in results)


@pytest.mark.slow
@pytest.mark.parametrize("rounds", range(2, 8))
def test_a_quorum_has_one_winner_per_epoch_at_most_with_too_few_rounds(rounds):
    assert max(winners for winners, _ in elections(LINE, "quorum", rounds, 3)) <= 1


def overlap_ticks(protocol, rounds, offsets, leaders):
    """Return the ticks with two enabled boards while one leader succeeds another."""
    period, overlap = 2 * rounds, 0
    boards = list(network(LINE, protocol, rounds, period, **repeats(protocol, max(offsets))))
    for tick in range(period, 3 * period):
        leader = leaders[tick >= 2 * period]
        step(boards, LINE, tick, offsets, [1.0 + (board == leader) for board in range(3)])
        overlap += tick >= 2 * period and sum(board.enabled for board in boards) > 1
    return overlap


@pytest.mark.slow
@pytest.mark.parametrize("spare_rounds", [0, 4])
@pytest.mark.parametrize("k", range(4))
@pytest.mark.parametrize("protocol", BUILT_IN_PROTOCOLS)
def test_more_rounds_do_not_shorten_the_overlap_of_two_leaders(protocol, k, spare_rounds):
    """Each board latches by its own clock. The gap between two leases absorbs one tick."""
    record = BUILT_IN_PROTOCOLS[protocol]
    rounds = record.rounds_needed(LINE_DIAMETER + k) + spare_rounds
    guard = GUARD_ROUNDS if record.needs_majority else 0
    cases = product(all_offsets(3, k), permutations(range(3), 2))
    assert max(overlap_ticks(protocol, rounds, *case) for case in cases) == max(k - guard, 0)
