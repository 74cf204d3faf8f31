"""A custom rule recognises its own urgency after a compact frame has rounded it."""

from unittest.mock import Mock

import pytest

from module_agent.firmware.controller import Candidate, Message, Round, Vote
from module_agent.firmware.election.max_consensus import MaxConsensus
from module_agent.firmware.election.protocols import NodeConfig
from module_agent.firmware.election.rounded_rule import RoundedRule
from protocol.wire.compact import compact_urgency

OPENING = Round(0, 0, 0, last=False, urgency=0.1, heard=(), complete=True, enabled=True)
ROUNDED = compact_urgency(0.1)


@pytest.mark.parametrize(("other", "winner"), [(0, 1), (2, 2)])
def test_equal_urgencies_are_decided_by_the_board_index(other, winner):
    rule = RoundedRule(MaxConsensus(NodeConfig(1, 3, ())))
    assert rule.vote(OPENING).best == (ROUNDED, 1)
    vote = rule.vote(OPENING._replace(number=1, heard=[Candidate(ROUNDED, other)]))
    assert vote == Vote(Candidate(ROUNDED, winner), enabled=winner == 1)


def test_messages_are_restored_until_the_next_epoch():
    inner = Mock()
    inner.vote.side_effect = lambda now: Vote(Candidate(now.urgency, 1), enabled=True)
    rule, message = RoundedRule(inner), Message(0, Candidate(ROUNDED, 2), (7.0,))
    rule.vote(OPENING)
    for number, urgency in [(1, 0.1), (2, 0.1), (0, ROUNDED), (1, ROUNDED)]:
        rule.vote(OPENING._replace(number=number, urgency=0.3, messages=[message]))
        assert inner.vote.call_args.args[0].messages == [message._replace(best=(urgency, 2))]
