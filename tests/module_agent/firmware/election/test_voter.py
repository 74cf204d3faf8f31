"""The urgency that a board enters, and the rounds in which it votes."""

import pytest

from module_agent.firmware.config import ElectionConfig
from module_agent.firmware.controller import Candidate
from module_agent.firmware.election.epochs import Election, Gossip, NoElection
from module_agent.firmware.election.max_consensus import MaxConsensus
from module_agent.firmware.election.protocols import NodeConfig
from module_agent.firmware.election.voter import PlainVoter
from protocol.wire.compact import compact_urgency
from protocol.wire.frames import NO_EPOCH


@pytest.mark.parametrize(("compact", "expected"), [(False, 0.1), (True, compact_urgency(0.1))])
def test_a_board_enters_the_urgency_that_its_neighbours_receive(compact, expected):
    election = Election(
        ElectionConfig(10, 2, keeps_last=False), MaxConsensus(NodeConfig(1, 3, ())), board=1
    )
    PlainVoter(election, lambda _: [], compact_frames=compact).vote(0, 0.1, [], None)
    assert election.gossip.best == (expected, 1)


def test_without_elections_a_board_stays_enabled_and_sends_no_epoch():
    election = NoElection(2)
    election.disable()
    assert election.enabled
    assert not election.due(0)
    assert election.sent == election.gossip == Gossip(NO_EPOCH, 0, Candidate(0.0, 2))
