"""Single rounds of a wireless election, against the formulas of the wire specification."""

from unittest.mock import Mock

import pytest

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate, Round, Vote
from module_agent.firmware.election.epochs import Election, Gossip, ReceivedGossip
from module_agent.firmware.election.protocols import NodeConfig
from module_agent.firmware.election.wireless_consensus import AirElection
from module_agent.firmware.superposition import Air, Superposition

K = 2**34
OWN = K // 2 + 2
"""The level of board 1 with urgency 0.5."""
OPENING = Round(0, 0, 0, last=False, urgency=0.5, heard=(), complete=True, enabled=True)
CONFIG = ElectionConfig(10, 2, keeps_last=False)


@pytest.mark.parametrize(
    ("noise", "levels", "ones", "best", "board"),
    [
        pytest.param(0, 0, 0, OWN, 1, id="silence"),
        pytest.param(0, OWN, 5, OWN, 1, id="smaller"),
        pytest.param(0, 5 * OWN, 5, OWN, 1, id="equal"),
        pytest.param(0, 5 * OWN + 1, 5, OWN + 1, 2, id="rounded up"),
        pytest.param(0, OWN + 2, 1, OWN + 2, 0, id="level of no board"),
        pytest.param(2, 99 * K, 2, OWN, 1, id="only noise"),
        pytest.param(2, 5 * OWN + 2 * K + 1, 3, OWN + 1, 2, id="above the noise"),
    ],
)
def test_a_larger_ratio_is_adopted_and_silences_a_board_for_one_round(
    noise, levels, ones, best, board
):
    rule = AirElection(Air(noise=noise), board=1, boards=3)
    first = Vote(Candidate(OWN / K, 1), enabled=True)
    assert rule.vote(OPENING) == first
    now = OPENING._replace(number=1, sums=Superposition(levels, ones))
    expected = Vote(Candidate(best / K, board), enabled=best == OWN, speaks=best == OWN)
    assert rule.vote(now) == expected
    assert rule.vote(now._replace(number=2)) == expected._replace(speaks=True)
    assert rule.vote(OPENING._replace(epoch=1)) == first


def test_a_rule_gets_only_the_sums_of_this_epoch_even_after_a_fault():
    rule, antenna = Mock(), Mock()
    rule.vote.return_value = Vote(Candidate(0.5, 1), enabled=True, speaks=False)
    election = Election(CONFIG, rule, board=1, antenna=antenna)
    election.tick(10, 0.5, [], [0, 1, 2])
    assert rule.vote.call_args.args[0].sums is None
    assert election.sent == Gossip(1, 0, Candidate(0.0, 0), silent=False)
    election.relay(NodeConfig(1, 3, ()))
    votes = [ReceivedGossip(epoch, Gossip(epoch, 0, Candidate(0.25, 0))) for epoch in range(3)]
    election.tick(11, 0.5, votes, [0, 1, 2])
    antenna.receive.assert_called_once_with(11, [(1, K // 4)])
    sums = antenna.receive.return_value
    rule.vote.assert_called_with(
        OPENING._replace(tick=11, epoch=1, number=1, enabled=False, sums=sums)
    )
