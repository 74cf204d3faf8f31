"""`measure consensus --exact`, as a command and as a Python function."""

import csv
import json
import re

import pytest

import decmesh as api
from decmesh.cli.measure_consensus import consensus
from decmesh.studies.consensus.exact import budget, searches
from protocol.process.exit_codes import ExitCode
from protocol.process.stop_signals import StoppedError
from tests.commands import decmesh

pytestmark = pytest.mark.slow

RULES = """
from decmesh import Candidate, Vote

class NoTieBreak:
    def __init__(self, config):
        self.board = config.index

    def vote(self, now):
        if now.number == 0:
            self.best = Candidate(now.urgency, self.board)
        self.best = max([self.best, *now.heard])
        return Vote(self.best, now.complete and now.urgency == self.best.urgency)

class Raises(NoTieBreak):
    def vote(self, now):
        assert now.complete
        return super().vote(now)

class SharesState(NoTieBreak):
    seen = []

    def vote(self, now):
        if now.number == 2:
            self.seen.append(now.urgency)
        return super().vote(now)
"""


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "rules.py").write_text(RULES)
    return tmp_path


def exact(options, folder):
    return decmesh("measure", "consensus", "--exact", *options.split(), cwd=folder)


def several(**arguments):
    table = api.measure_consensus(exact=True, **arguments)
    return [row for row in table if row["outcome"] == "several winners"]


def test_the_defaults_are_lines_of_three_and_four_boards():
    cases = {(row["graph"], row["boards"], row["rounds"]) for row in several()}
    assert cases == {("line", 3, 2), ("line", 4, 3)}


def test_values_that_equal_the_defaults_of_sampling_stay_as_given():
    rows = several(boards=3, graph="line,ring,tree,random", loss=[0, 0.1, 0.3])
    assert {row["graph"] for row in rows} == {"line", "ring", "tree", "random"}
    assert {row["loss"] for row in rows} == {0.0, 0.1, 0.3}
    with pytest.raises(api.FailedError, match="boards=50 is too many"):
        several(boards=(3, 5, 10, 20, 50))


def test_rows_have_the_probability_and_the_time_between_failures():
    two, three = several(boards=3, rounds=[2, 3], loss=1e-4)
    assert (two["fewest_lost"], three["fewest_lost"]) == (1, 2)
    assert two["probability"] == two["probability_min"] == pytest.approx(6.66767e-5, rel=1e-5)
    assert two["mtbf_s"] == pytest.approx(25 * 60, rel=1e-3)
    assert three["worst_order"] == pytest.approx(3e-8, rel=1e-3)
    assert not two["never"]


def test_a_burst_is_converted_with_the_tick():
    (short,), (long,) = (
        several(boards=3, rounds=3, loss=1e-4, burst_ms=30 * tick_ms, tick_ms=tick_ms)
        for tick_ms in (1, 50)
    )
    assert short["probability"] == long["probability"] == pytest.approx(1.89e-4, rel=3e-3)
    assert (long["burst_ms"], long["period_s"]) == (1500, 0.2)


def test_a_limited_search_is_no_proof(monkeypatch, capsys):
    (proved,) = several(boards=4, protocol="quorum", loss=0.01)
    assert (proved["never"], proved["fewest_lost"], proved["probability"]) == (True, "never", 0)
    monkeypatch.setattr(budget, "WORK_MAX", budget.WORK_MAX // 50)
    (limited,) = several(boards=4, protocol="quorum", loss=0.01)
    assert limited["never"] is False
    assert limited["fewest_lost"] == f"not with up to {limited['searched_losses']}"
    assert limited["probability_min"] == 0 < limited["probability"]
    consensus(boards="4", protocol="quorum", loss="1e-9,0.1", exact=True)
    printed = capsys.readouterr().out
    assert "never" not in printed
    assert "limited" in printed
    assert max(map(len, printed.splitlines())) <= 80


def test_a_failure_that_needs_a_tie_is_not_never(folder):
    (row,) = several(boards=2, protocol="rules:NoTieBreak", loss=0.1)
    assert (row["never"], row["fewest_lost"], row["fewest_lost_if_tied"]) == (False, "never", 0)
    printed = exact("--boards 2 --protocol rules:NoTieBreak", folder).stdout
    assert re.search(r"with a tie +0 ", printed)


def test_the_command_and_the_function_give_the_same_rows(folder):
    (folder / "net.txt").write_text("a b\nb c\nc a\n")
    options = "--graph net.txt --edges directed --rounds 2,3 --loss 1% --json --out command"
    result = json.loads(exact(options, folder).stdout)
    table = api.measure_consensus(
        exact=True, graph="net.txt", edges="directed", rounds="2:3", loss=0.01, out="function"
    )
    assert result["complete"]
    assert len(result["graph_files"]) == 1
    assert result["cases"] == table
    assert re.search(r"round 1: [abc] → [abc] lost", table[0]["pattern"])
    text = (folder / "command/exact.csv").read_text()
    assert [path.read_text() for path in (folder / "function").iterdir()] == [text]
    assert next(csv.reader(text.splitlines())) == table.columns
    assert all((folder / file).is_file() for file in result["files"])


@pytest.mark.parametrize(
    ("rule", "code"), [("Raises", ExitCode.FAULTED), ("SharesState", ExitCode.BAD_INPUT)]
)
def test_an_unusable_rule_leaves_the_other_protocols(folder, rule, code):
    process = exact(f"--boards 2 --rounds 1,2 --protocol rules:{rule},quorum --json", folder)
    result = json.loads(process.stdout)
    assert (process.returncode, result["complete"]) == (code, False)
    assert {row["protocol"] for row in result["cases"]} == {"quorum"}
    assert f"rules:{rule}" in process.stderr
    with pytest.raises(api.FailedError, match=rule) as raised:
        several(boards=2, rounds=2, protocol=f"rules:{rule}")
    assert raised.value.code == code


def test_a_stop_keeps_the_finished_searches(monkeypatch, capsys):
    search_case = searches.search_case

    def stopped_at_four_boards(plan, case, advance):
        if case.boards == 4:
            raise StoppedError
        return search_case(plan, case, advance)

    monkeypatch.setattr(searches, "search_case", stopped_at_four_boards)
    with pytest.raises(StoppedError):
        consensus(exact=True, as_json=True)
    result = json.loads(capsys.readouterr().out)
    assert (result["complete"], {row["boards"] for row in result["cases"]}) == (False, {3})


@pytest.mark.parametrize(
    ("arguments", "named"),
    [
        ({"channel": "superposition"}, "channel superposition"),
        ({"range": 2}, "range"),
        ({"weakest": 0.5}, "weakest"),
        ({"noise": 0.0001}, "noise"),
        ({"bus": "can"}, "bus"),
        ({"frame": "full"}, "frame"),
        ({"delay_ms": [0, 1]}, "delay_ms"),
        ({"epochs": 1000}, "epochs"),
        ({"workers": 2}, "workers=2"),
        ({"scheduler": "unused"}, "scheduler"),
        ({"protocol": "program:Program/command=cat"}, "JSON program"),
        ({"boards": "3:7"}, "boards=7"),
        ({"rounds": 1000}, "frames"),
        ({"burst_ms": 0.5}, "burst_ms.*out of range"),
        ({"burst_ms": 2, "loss": 0.9}, "at least 9ms"),
        ({"burst_ms": 30, "exact": False}, "burst_ms needs exact=True"),
    ],
)
def test_an_unsupported_argument_is_rejected_by_name(folder, arguments, named):
    with pytest.raises(api.FailedError, match=named) as raised:
        api.measure_consensus(**{"exact": True, "out": "out"} | arguments)
    assert raised.value.code == ExitCode.BAD_INPUT
    assert not (folder / "out").exists()


def test_processes_are_rejected(folder):
    process = exact("--processes", folder)
    assert process.returncode == ExitCode.BAD_INPUT
    assert "--processes" in process.stderr
