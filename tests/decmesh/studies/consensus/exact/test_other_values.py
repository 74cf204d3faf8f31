"""A rule that is safe only with the searched urgencies must not get "never"."""

import pytest

import decmesh
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh as command
from tests.decmesh.studies.consensus.exact.searches import written_rule
from tests.decmesh.studies.without_figures import without_figures

pytestmark = pytest.mark.slow

RULE = """
from decmesh import Candidate, Vote

class Rule:
    '''A board wins if it knows all three urgencies and has the largest, or if the flaw holds.'''

    def __init__(self, config):
        self.board = config.index

    def vote(self, now):
        if now.number == 0:
            self.known = [now.urgency if board == self.board else -1.0 for board in range(3)]
        for message in now.messages:
            self.known = list(map(max, self.known, message.payload))
        best = max(Candidate(urgency, board) for board, urgency in enumerate(self.known))
        gap = best.urgency - now.urgency
        wins = min(self.known) >= 0 and (best.board == self.board or ({}))
        return Vote(best, wins, payload=tuple(self.known))
"""
DEAD_BAND = "0 < gap < 0.02"


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def several_winners(folder, flaw):
    protocol = written_rule(folder, RULE.format(flaw))
    rows = decmesh.measure_consensus(exact=True, boards=3, protocol=protocol)
    return next(row for row in rows if row["outcome"] == "several winners")


@pytest.mark.parametrize(
    "flaw",
    [DEAD_BAND, "best.urgency < 0.005", "best.urgency > 1", "not gap and len({*self.known}) == 2"],
    ids=["dead band", "at rest", "large error", "tie of two"],
)
def test_a_failure_with_other_urgencies_prevents_a_proof(tmp_path, flaw):
    row = several_winners(tmp_path, flaw)
    assert (row["never"], row["fewest_lost"]) == (False, "not with these urgencies")
    assert row["pattern"].startswith("urgencies: ")
    assert "lost" not in row["pattern"]


def test_a_counter_that_overflows_prevents_a_proof(tmp_path):
    row = several_winners(tmp_path, "now.epoch > 255")
    assert (row["never"], row["fewest_lost"]) == (False, "not in the first election")


def test_a_safe_rule_keeps_its_proof(tmp_path):
    assert several_winners(tmp_path, "False")["never"]


def test_an_exception_is_reported_with_its_urgencies(tmp_path):
    with pytest.raises(decmesh.FailedError, match=r"ZeroDivisionError.*pattern: urgencies"):
        several_winners(tmp_path, "1 / now.urgency < 0")


def test_the_scenario_of_a_sampled_pattern_fails(tmp_path):
    protocol = written_rule(tmp_path, RULE.format(DEAD_BAND))
    options = ("--exact", "--boards", "3", "--protocol", protocol, "--out", "out")
    searched = without_figures("measure", "consensus", *options)
    assert "Sampled pattern with several winners:" in searched.stdout
    run = command("run", "out/several-winners-rule-r2.toml", "--twin", "--no-mcap", cwd=tmp_path)
    assert run.returncode == ExitCode.VIOLATED
    assert "several_enabled == 0 is violated" in run.stdout
