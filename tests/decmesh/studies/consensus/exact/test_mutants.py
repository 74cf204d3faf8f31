"""Each error in a correct rule must be found, with a pattern that really causes the failure."""

import pytest

from decmesh.studies.consensus.exact import verification
from decmesh.studies.consensus.exact.search import search
from decmesh.studies.consensus.exact.verification import PatternFailedError
from tests.decmesh.studies.consensus.exact.searches import (
    DISAGREE,
    NONE,
    SEVERAL,
    BruteForce,
    case,
    written_rule,
)

pytestmark = pytest.mark.slow

MAJORITY = """
from decmesh import Candidate, Vote

class Rule:
    def __init__(self, config):
        self.board, self.boards = config.index, config.boards
        self.vote_round = config.election.rounds // 2

    def vote(self, now):
        if now.number == 0:
            self.best, self.votes = Candidate(now.urgency, self.board), 0
        best = max([self.best, *now.heard])
        if best != self.best and now.number <= self.vote_round:
            self.best, self.votes = best, 0
        if now.number < self.vote_round:
            return Vote(self.best, False)
        self.votes |= 1 << self.board
        for message in now.messages:
            if message.payload and message.best == self.best:
                self.votes |= int(message.payload[0])
        won = self.best.board == self.board and self.votes.bit_count() > self.boards // 2
        return Vote(self.best, won, payload=(float(self.votes),))
"""
VOTES_TWICE = " and now.number <= self.vote_round", ""


@pytest.fixture
def mutant(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(verification, "RANDOM_PATTERNS", 2)  # Each loads the rule again.

    def build(correct, wrong, rounds=4):
        assert correct in MAJORITY
        return case(written_rule(tmp_path, MAJORITY.replace(correct, wrong)), rounds=rounds)

    return build


def test_the_correct_rule_is_safe_and_fails_only_after_losses(mutant):
    outcomes = search(mutant("", ""), []).outcomes.values()
    assert [found.distinct.fewest_lost for found in outcomes] == [None, 2, 1]
    assert [found.tied.fewest_lost for found in outcomes] == [None, 2, 1]


@pytest.mark.parametrize(
    ("change", "rounds", "outcome", "fewest"),
    [
        pytest.param(VOTES_TWICE, 4, SEVERAL, 3, id="votes twice"),
        pytest.param(VOTES_TWICE, 8, SEVERAL, 7, id="votes twice, R = 8"),
        pytest.param(("> self.boards", ">= self.boards"), 4, SEVERAL, 1, id="half is a majority"),
        pytest.param((" and message.best == self.best", ""), 4, SEVERAL, 1, id="counts any vote"),
        pytest.param(("self.best.board == self.board and ", ""), 4, SEVERAL, 0, id="voters win"),
        pytest.param(("|= int(", "+= int("), 4, NONE, 0, id="adds repeated votes"),
        pytest.param(("<= self.vote_round", "< self.vote_round"), 4, DISAGREE, 0, id="votes early"),
        pytest.param(("*now.heard", "*now.heard[:1]"), 4, DISAGREE, 0, id="ignores a neighbour"),
    ],
)
def test_a_mutant_is_found(mutant, change, rounds, outcome, fewest):
    single = mutant(*change, rounds)
    failures = search(single, []).outcomes[outcome].distinct
    assert failures.fewest_lost == fewest
    assert outcome in BruteForce(single).run(*failures.example[:2])[0]


def test_a_mutant_that_cannot_break_ties_is_found_with_equal_urgencies(mutant):
    single = mutant("*now.heard])", "*now.heard], key=lambda candidate: candidate.urgency)")
    found = search(single, []).outcomes[NONE]
    assert (found.distinct.fewest_lost, found.tied.fewest_lost) == (2, 0)


def test_a_rule_that_raises_is_reported_with_its_pattern(mutant):
    single = mutant("max([self.best, *now.heard])", "max(now.heard) if now.number else self.best")
    with pytest.raises(PatternFailedError, match="board 0, epoch 0, round 1") as failure:
        search(single, [])
    assert failure.value.pattern == ((0.1, 0.2, 0.3), ((1, 1, 0),), None)
