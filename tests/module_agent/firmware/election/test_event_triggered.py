"""The threshold and the repeats of event-triggered max-consensus."""

import pytest

from module_agent.firmware.controller import Candidate, Round
from module_agent.firmware.election.event_triggered import EventTriggered
from module_agent.firmware.election.protocols import NodeConfig

NODE = NodeConfig(0, 3, (1,))
OPENING = Round(0, 0, 0, last=False, urgency=1.0, heard=(), complete=True, enabled=True)


@pytest.mark.parametrize(("key", "value"), [("repeats", 0), ("threshold_rad", -0.001)])
def test_an_invalid_parameter_is_rejected(key, value):
    with pytest.raises(ValueError, match=f"{key} .*{value}"):
        EventTriggered(NODE, **{key: value})


def test_a_maximum_is_repeated_once_it_exceeds_the_last_sent_by_the_threshold():
    rule = EventTriggered(NODE, repeats=2, threshold_rad=0.5)
    votes = [
        rule.vote(OPENING._replace(number=number, heard=[Candidate(urgency, 1)]))
        for number, urgency in enumerate([0.0, 0.0, 1.25, 1.5, 1.5, 1.75])
    ]
    assert [vote.speaks for vote in votes] == [True, True, False, True, True, False]
    assert [vote.enabled for vote in votes] == [True] * 2 + [False] * 4
