"""Wireless elections: the input of a rule, and the choice of a single winner."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate, Round, Vote
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from module_agent.firmware.election.wireless_consensus import AirElection
from module_agent.firmware.superposition import Air, Antenna, level

pytestmark = pytest.mark.sampling

PERIOD, ROUNDS = 20, 3
CONFIG = ElectionConfig(PERIOD, ROUNDS, keeps_last=False)
URGENCIES = st.sampled_from([0.0, 1e-9, 0.2, 0.2000001, 0.5, 3.0, 1e6])


class RecordingRule:
    """A rule that records its input."""

    def __init__(self) -> None:
        self.rounds: list[Round] = []

    def vote(self, now: Round) -> Vote:
        """Record the round and return a fixed vote."""
        self.rounds.append(now)
        return Vote(Candidate(1.0, 0), enabled=True)


def rule_inputs(*sent: Gossip) -> list[Round]:
    """Return the input of a rule whose two neighbours send this gossip."""
    rule = RecordingRule()
    antenna = Antenna(Air(), seed=1, receiver=0, senders=(1, 2))
    election = Election(CONFIG, rule, board=0, antenna=antenna)
    election.tick(0, 0.7, [], (0, 1))
    election.tick(
        1, 0.7, [ReceivedGossip(link, gossip) for link, gossip in enumerate(sent)], (0, 1)
    )
    return rule.rounds


def test_rule_receives_only_the_two_sums() -> None:
    """The rule learns neither the identity nor the number of senders, nor of losses."""
    strong, silent = Candidate(0.5, 1), Candidate(0.0, 0)
    opening, both = rule_inputs(Gossip(0, 0, strong), Gossip(0, 0, Candidate(0.25, 2)))
    assert (opening.sums, opening.heard) == (None, [])
    assert both.sums is not None
    assert both.heard == ()
    _, single = rule_inputs(Gossip(0, 0, strong), Gossip(0, 0, silent))
    _, lost = rule_inputs(Gossip(0, 0, strong))
    assert single == lost, "silence is indistinguishable from loss"
    assert single.sums is not None
    assert single._replace(sums=both.sums) == both
    assert 0 < single.sums.ones < both.sums.ones


@given(st.lists(URGENCIES, min_size=3, max_size=3), st.integers(0, 2**32))
@settings(max_examples=200, deadline=None, derandomize=True)
def test_three_fully_connected_boards_elect_one_in_three_rounds(
    urgencies: list[float], seed: int
) -> None:
    """The smallest is silenced after round 1, and the next after round 2 at the latest."""
    boards = [
        Election(
            CONFIG,
            AirElection(Air(), board=board, boards=3),
            board=board,
            antenna=Antenna(
                Air(), seed=seed, receiver=board, senders=[i for i in range(3) if i != board]
            ),
        )
        for board in range(3)
    ]
    for tick in range(ROUNDS + 1):
        sent = [board.sent for board in boards]
        for i, board in enumerate(boards):
            others = [gossip for j, gossip in enumerate(sent) if j != i]
            received = [ReceivedGossip(link, gossip) for link, gossip in enumerate(others)]
            board.tick(tick, urgencies[i], received if tick else [], (0, 1))
    winner = max(range(3), key=lambda board: level(urgencies[board], board))
    assert [board.enabled for board in boards] == [board == winner for board in range(3)]
    assert {board.gossip.best for board in boards} == {boards[winner].gossip.best}
    assert boards[winner].gossip.best.board == winner
