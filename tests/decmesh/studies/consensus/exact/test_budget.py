"""A search that exceeds its limits is bounded by lost frames, or rejected."""

import pytest

import decmesh
from decmesh.studies.consensus.exact import budget, verification
from decmesh.studies.consensus.exact.search import check_size, search
from tests.decmesh.studies.consensus.exact.searches import SEVERAL, case, written_rule

NEVER_MERGES = """
from decmesh import Candidate, Vote

class Rule:
    def __init__(self, config):
        self.board, self.log = config.index, []

    def vote(self, now):
        if now.number == 0:
            self.best = Candidate(now.urgency, self.board)
        self.log.append([(message.sender, message.payload) for message in now.messages])
        self.best = max([self.best, *now.heard])
        checksum = hash(tuple(map(tuple, self.log))) % 65521
        return Vote(self.best, self.best.board == self.board, payload=(float(checksum),))
"""


@pytest.mark.slow
@pytest.mark.parametrize("burst_ticks", [None, 5])
@pytest.mark.parametrize(
    ("protocol", "rounds", "held"), [("quorum", 6, 20), ("event-triggered/repeats=2", 5, 12)]
)
def test_a_bounded_search_encloses_the_complete_one(
    protocol, rounds, held, burst_ticks, monkeypatch
):
    single, losses = case(protocol, rounds=rounds), [1e-9, 0.01, 0.3]
    complete = search(single, losses, burst_ticks=burst_ticks)
    monkeypatch.setattr(budget, "HELD_MAX", held)
    bounded = search(single, losses, burst_ticks=burst_ticks)
    lost_max = bounded.scope.lost_max
    assert complete.scope.is_complete
    assert lost_max >= 1
    for exact, found in zip(complete.outcomes.values(), bounded.outcomes.values(), strict=True):
        assert found.distinct.counts == exact.distinct.counts[: lost_max + 1]
        assert found.tied.counts == exact.tied.counts[: lost_max + 1]
        for risk, bounds in zip(exact.risks, found.risks, strict=True):
            for value, (low, high) in zip(risk[1:], bounds[1:], strict=True):
                assert low * (1 - 1e-12) <= value.low <= high * (1 + 1e-12)
                assert low < high
        assert found.risks[0].mean.high < 1e-7


@pytest.mark.slow
def test_a_rule_whose_states_never_merge_is_searched_up_to_a_bound(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(budget, "WORK_MAX", 400_000)
    monkeypatch.setattr(verification, "RANDOM_PATTERNS", 2)
    single, shares = case(written_rule(tmp_path, NEVER_MERGES), boards=2, rounds=5), []
    result = search(single, [1e-4], advance=shares.append)
    several = result.outcomes[SEVERAL]
    assert 0 < result.scope.lost_max < 5
    assert several.distinct.fewest_lost is None
    assert several.risks[0].mean.low < 1e-20 < several.risks[0].mean.high
    assert min(shares) > 0
    assert sum(shares) == pytest.approx(1)


def test_a_search_that_does_not_fit_without_loss_is_rejected(monkeypatch):
    monkeypatch.setattr(budget, "WORK_MAX", 100)
    with pytest.raises(ValueError, match="too many states for --exact in 2 rounds"):
        search(case(), [0.1])


@pytest.mark.parametrize(
    ("options", "bursts", "message"),
    [
        ({"rounds": 251}, False, "has 1004 in 251 rounds; use --rounds 250 or fewer"),
        ({"graph": "small-world", "boards": 5}, True, "at most 14 directed arcs, .* has 20"),
    ],
)
def test_a_large_request_is_rejected_before_the_search(options, bursts, message):
    with pytest.raises(ValueError, match=message):
        check_size(case(**options), bursts=bursts)


def test_seven_boards_are_rejected_before_the_search(tmp_path):
    with pytest.raises(decmesh.FailedError, match=r"7 is too many.*at most 6"):
        decmesh.measure_consensus(boards=7, exact=True)
    (path := tmp_path / "ring.txt").write_text("".join(f"{i} {(i + 1) % 7}\n" for i in range(7)))
    with pytest.raises(decmesh.FailedError, match=r"has 7 boards.*at most 6"):
        decmesh.measure_consensus(graph=path, edges="undirected", exact=True)
