"""A rule that is safe only in the first election must not get "never"."""

import pytest

import decmesh
from tests.decmesh.studies.consensus.exact.searches import written_rule

pytestmark = pytest.mark.slow

RULE = """
from decmesh import Candidate, Vote

class Rule:
    def __init__(self, config):
        self.board, self.elections = config.index, 0

    def vote(self, now):
        self.elections += now.number == 0
        return Vote(Candidate(0.0, 0), self.board == 0 or ({}))
"""


def several_winners(folder, condition):
    """Return the exact row, and the sampled share of elections with several winners."""
    options = {"boards": 3, "graph": "line", "loss": 0.3, "workers": 1}
    options["protocol"] = written_rule(folder, RULE.format(condition))
    rows = decmesh.measure_consensus(exact=True, **options)
    (sampled,) = decmesh.measure_consensus(**options)
    return next(row for row in rows if row["outcome"] == "several winners"), sampled[
        "enabled_2_or_more"
    ]


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("condition", "pattern"),
    [
        ("not now.enabled and not now.complete", "enabled before: ankle; urgencies"),
        ("now.epoch > 0 and not now.complete", None),
        ("self.elections > 1 and not now.complete", None),
    ],
)
@pytest.mark.usefixtures("_forked_workers")
def test_a_failure_of_later_elections_prevents_a_proof(tmp_path, condition, pattern):
    row, sampled = several_winners(tmp_path, condition)
    assert sampled > 0
    assert (row["never"], row["fewest_lost"]) == (False, "not in the first election")
    assert row["pattern"] is None if pattern is None else row["pattern"].startswith(pattern)


def test_a_result_that_no_election_has_is_not_searched(tmp_path):
    """Board 0 always wins, so the branch for a disabled board 0 cannot be reached."""
    rule = RULE.replace("self.board == 0 or ({})", "self.board == 0 and now.enabled")
    rows = decmesh.measure_consensus(exact=True, boards=3, protocol=written_rule(tmp_path, rule))
    assert all(row["never"] for row in rows)
