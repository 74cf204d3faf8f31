from math import inf, nan

import numpy as np
import pytest

from module_agent.custom.validation import valid_vote
from module_agent.firmware.controller import Candidate, Vote

GOOD = Vote(Candidate(0.5, 1), enabled=True)
INVALID = [
    (None, "speaks=False"),
    (GOOD._replace(best=None), "best.*speaks=False"),
    (GOOD._replace(best=(1.0, 2.0, 3.0)), "best.*payload="),
    (GOOD._replace(best=(1.0, 2.5)), r"board.*2\.5.*payload="),
    (GOOD._replace(best=Candidate(-0.25, 1)), r"urgency.*-0\.25.*payload="),
    (GOOD._replace(best=Candidate((1.0, 2.0), 1)), "urgency.*tuple.*payload="),
    (GOOD._replace(speaks=(1.0, 2.0)), "speaks.*tuple.*payload="),
    (GOOD._replace(speaks=np.False_), r"speaks.*bool\(\)"),
    (GOOD._replace(payload=1.5), r"payload.*1\.5.*\(x,\)"),
    (GOOD._replace(payload="ab"), "payload.*str"),
    (GOOD._replace(payload=np.zeros((2, 2))), "payload.*ndarray"),
    (GOOD._replace(payload=range(10**9)), "at most 4.*1000000000"),
    (GOOD._replace(payload=(0.0, nan)), r"payload\[1\].*nan"),
    (GOOD._replace(estimate=inf), "estimate.*inf"),
    (GOOD._replace(estimate=0.0, tolerance=-1.0), r"tolerance.*-1\.0"),
]


@pytest.mark.parametrize(("answer", "facts"), INVALID)
def test_an_invalid_vote_names_the_value_and_the_fix(answer, facts):
    with pytest.raises(ValueError, match=facts):
        valid_vote(answer, 3)


def test_numpy_values_become_plain_floats():
    vote = valid_vote(GOOD._replace(payload=np.array([-1, 2]), estimate=np.float32(-0.5)), 3)
    assert vote == GOOD._replace(payload=(-1.0, 2.0), estimate=-0.5)
    assert {type(value) for value in (*vote.payload, vote.estimate)} == {float}


@pytest.mark.parametrize(
    ("urgency", "board"), [(0.5, 3), (0.5, -1), (0.5, 1.5), (inf, 1), (nan, 1)]
)
def test_a_candidate_is_rejected_like_a_plain_pair(urgency, board):
    """Only a `Candidate` takes the fast path."""
    for best in (urgency, board), Candidate(urgency, board):
        with pytest.raises(ValueError, match="urgency" if board == 1 else "board"):
            valid_vote(GOOD._replace(best=best), 3)
