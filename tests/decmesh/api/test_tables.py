"""`decmesh.study` and `decmesh.measure_consensus` return the rows that their commands write."""

import csv
import subprocess
import sys
from pathlib import Path
from typing import Any

import numpy as np
import pytest

import decmesh
from tests.decmesh.studies.without_figures import without_figures

SHORT = {"run.duration_s": 0.2}
SCRIPT = """
import decmesh
print(decmesh.measure_consensus(boards=4, graph="line", loss=0, epochs=2)[0]["diameter"])
"""


class FailsWithFourBoards:
    """An election rule that crashes on the fourth board."""

    def __init__(self, config: decmesh.BoardConfig) -> None:
        self.board = config.index

    def vote(self, now: decmesh.Round) -> decmesh.Vote:
        if self.board == 3:
            raise RuntimeError("too many boards")
        return decmesh.Vote(decmesh.Candidate(now.urgency, self.board), self.board == 0)


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def assert_same_cells(table: decmesh.Table, file: Path) -> None:
    with file.open(encoding="utf-8", newline="") as lines:
        header, *rows = csv.reader(lines)
    assert table.columns == header
    for row, cells in zip(table, rows, strict=True):
        for (name, value), cell in zip(row.items(), cells, strict=True):
            assert type(value) in (int, float, str, bool, type(None)), name
            if type(value) in (int, float):
                assert value == float(cell), name
            else:
                assert ("" if value is None else str(value)) == cell.removeprefix("'"), name


@pytest.mark.slow
def test_a_study_has_the_rows_of_the_command_for_any_number_of_workers(tmp_path: Path) -> None:
    options = "--vary link.loss=0,0.5,1.5 --seeds 2 --set run.duration_s=0.2 --workers 2 --out cli"
    done = without_figures("study", "paper", *options.split(), "--require", "agreed == 1")
    with pytest.warns(UserWarning, match="2 of 6 runs failed"):
        table = decmesh.study(
            decmesh.Scenario("paper"),
            {"link.loss": np.array([0, 0.5, 1.5])},
            set=SHORT,
            seeds=2,
            require="agreed == 1",
            workers=1,
        )
    assert [path.name for path in tmp_path.iterdir()] == ["cli"], done.stderr
    assert_same_cells(table, tmp_path / "cli" / "runs.csv")
    assert table.column("ending") == 4 * ["complete"] + 2 * ["failed"]
    assert table.column("requirements_met")[-2:] == [0, 0]
    assert "2 of 6 failed" in repr(table)
    run = decmesh.run("paper", set=SHORT | {"link.loss": 0.5}, seed=2)
    assert table[3]["state_sha256"] == run.summary["state_sha256"]


@pytest.mark.slow
def test_a_measurement_has_the_rows_of_the_command(tmp_path: Path) -> None:
    options = "--boards 3,6 --graph line,ring --loss 0,0.3 --epochs 20 --workers 2 --out cli"
    without_figures("measure", "consensus", *options.split())
    table = decmesh.measure_consensus(
        boards=[3, 6], graph=["line", "ring"], loss=[0, 0.3], epochs=20, workers=1, out="api"
    )
    assert len(table) == 8
    assert_same_cells(table, tmp_path / "cli" / "consensus.csv")
    assert_same_cells(table, tmp_path / "api" / "consensus.csv")


@pytest.mark.slow
def test_a_case_whose_protocol_crashes_keeps_its_row() -> None:
    with pytest.warns(UserWarning, match="too many boards"):
        good, bad = decmesh.measure_consensus(
            boards=[3, 4], graph="line", loss=0, epochs=3, protocol=FailsWithFourBoards, workers=1
        )
    assert (good["boards"], good["epochs"], good["failure"]) == (3, 3, None)
    assert (bad["boards"], bad["latency_ms_p99"]) == (4, None)
    assert "too many boards" in bad["failure"]


@pytest.mark.slow
def test_a_script_needs_no_main_guard(tmp_path: Path) -> None:
    (tmp_path / "script.py").write_text(SCRIPT, encoding="utf-8")
    done = subprocess.run([sys.executable, "script.py"], capture_output=True, text=True, check=True)
    assert done.stdout == "3\n"


def test_a_study_without_a_valid_point_raises_its_error() -> None:
    with pytest.raises(decmesh.ScenarioError, match=r"did you mean 'run\.duration_s'"):
        decmesh.study("paper", {"duration": [1, 2]})


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"vary": {"link.loss": []}}, "has no values"),
        ({"vary": {("link.loss", "run.seed"): [(0.1,)]}}, "needs 2 values"),
        ({"vary": {"run.seed": [1, 2]}, "seeds": 2}, "seeds cannot be combined with vary"),
        ({"measure": "fel"}, "did you mean 'fell'"),
        ({"seeds": 1.5}, r"seeds=1\.5 is invalid"),
        ({"workers": 0}, "workers=0 is invalid"),
        ({"workers": 2, "scheduler": "unused"}, "workers cannot be combined with scheduler"),
    ],
)
def test_an_invalid_study_argument_is_named(arguments: dict[str, Any], message: str) -> None:
    with pytest.raises(decmesh.FailedError, match=message):
        decmesh.study("paper", **arguments)


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ({"boards": []}, "boards is empty"),
        ({"boards": 1}, "boards=1 is invalid"),
        ({"loss": 20}, "loss=20 is out of range"),
        ({"loss": "a"}, "expected a finite number"),
        ({"graph": "lin"}, "unknown graph 'lin'"),
        ({"frame": "short"}, "choose from"),
    ],
)
def test_an_invalid_measurement_argument_is_named(arguments: dict[str, Any], message: str) -> None:
    with pytest.raises(decmesh.FailedError, match=message):
        decmesh.measure_consensus(**arguments)


def test_a_table_is_a_list_of_complete_rows() -> None:
    table = decmesh.Table([{"loss": 0.5, "fell": 1}, {"loss": 1 / 3, "failure": "crash"}])
    assert table[0] == {"loss": 0.5, "fell": 1, "failure": None}
    assert table.column("fell") == [1, None]
    assert str(table.select("fell", "loss")) == "fell      loss\n   1       0.5\n   -  0.333333"
    with pytest.raises(KeyError, match="did you mean 'fell'"):
        table.column("fel")
