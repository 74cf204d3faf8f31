"""The loss study: its table, its figure and the command."""

import csv
from math import isclose
from pathlib import Path

import numpy as np
import pytest
from rich.console import Console

from decmesh.studies.consensus.theory import several_enabled
from decmesh.studies.figure_files import save_figure
from decmesh.studies.loss import LOSS, loss_groups, points
from decmesh.studies.loss_figure import loss_drawing
from decmesh.studies.loss_table import loss_table
from decmesh.studies.study.run import SCENARIO_RUNS, Study
from decmesh.studies.study.task import Row
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from tests.commands import decmesh
from tests.decmesh.studies.study.pole import SerialPool


def loss_figure(groups, stem):
    return save_figure(lambda: loss_drawing(groups), stem)


@pytest.fixture(scope="module")
def rows(tmp_path_factory: pytest.TempPathFactory) -> list[Row]:
    folder = study_folder(tmp_path_factory.mktemp("loss"), "loss")
    with Journal(folder) as journal:
        study = Study(
            "paper",
            ["run.duration_s=0.3"],
            Sweep(SCENARIO_RUNS, journal, SerialPool()),
            seeds=2,
            measured=["astray_deg"],
        )
        return study.run(points(("0", "0.5"), ("2", "8")))


@pytest.fixture(scope="module")
def figure(rows: list[Row], tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    return loss_figure(loss_groups(rows), tmp_path_factory.mktemp("figure") / "a")


def rendered(rows: list[Row]) -> list[list[str]]:
    """Return the cells of the table's data rows."""
    console = Console(width=80)
    with console.capture() as capture:
        console.print(loss_table(loss_groups(rows)))
    lines = [line.split() for line in capture.get().splitlines()]
    return [line for line in lines if line and line[-1].count("/") == 1]


def test_study_crosses_every_loss_with_every_round_count() -> None:
    assert len(points()) == 7 * 4


@pytest.mark.slow
def test_the_table_has_the_means_of_the_runs(rows: list[Row]) -> None:
    table = rendered(rows)
    assert len(table) == 4
    for line, first in zip(table, (0, 2, 4, 6), strict=True):
        run_a, run_b = rows[first : first + 2]
        several = (run_a["several_enabled"] + run_b["several_enabled"]) / 2
        assert line[-10:-7] == [
            str(run_a["election.rounds"]),
            f"{several:.1%}",
            f"{(run_a['agreed'] + run_b['agreed']) / 2:.1%}",
        ]
        assert f"{(run_a['astray_deg'] + run_b['astray_deg']) / 2:.3f}" in line
        assert line[-1] == "0/2"


@pytest.mark.slow
def test_without_loss_all_elections_agree_and_the_motion_is_unchanged(rows: list[Row]) -> None:
    for row in rows:
        if row[LOSS] == 0:
            assert (row["agreed"], row["several_enabled"], row["astray_deg"]) == (1.0, 0.0, 0.0)
            assert row["holding"] == row["extrapolating"] == row["reckoning"] == 0.0


@pytest.mark.slow
def test_figure_is_deterministic(rows: list[Row], figure: list[Path], tmp_path: Path) -> None:
    second = loss_figure(loss_groups(rows), tmp_path / "b")
    assert [path.name for path in figure] == ["a.svg", "a.png", "a.caption.txt"]
    assert [path.read_bytes() for path in figure] == [path.read_bytes() for path in second]


@pytest.mark.slow
def test_a_fall_is_counted_and_drawn(rows: list[Row], figure: list[Path], tmp_path: Path) -> None:
    fallen = [{**row, "ending": "fell"} for row in rows]
    assert {line[-1] for line in rendered(fallen)} == {"2/2"}
    assert (
        loss_figure(loss_groups(fallen), tmp_path / "x")[0].read_bytes() != figure[0].read_bytes()
    )


@pytest.mark.slow
def test_command_prints_table_and_writes_csv_and_figure(tmp_path: Path) -> None:
    arguments = ("study", "loss", "--seeds", "1", "--duration", "0.1s", "--out", str(tmp_path))
    process = decmesh(*arguments)
    assert process.returncode == 0, process.stderr
    assert process.stderr == ""
    with (tmp_path / "runs.csv").open(encoding="utf-8", newline="") as file:
        assert len(list(csv.DictReader(file))) == 7 * 4
    assert process.stdout.count("0/1") == 7 * 4
    assert process.stdout.splitlines()[-2] == str(tmp_path / "loss.png")


@pytest.mark.parametrize(
    ("success", "middle", "ends"), [(0.9, 0.0199, 0.19), (0.8, 0.0784, 0.36), (0.5, 0.4375, 0.75)]
)
def test_closed_forms_match_known_values(success: float, middle: float, ends: float) -> None:
    loss = np.array([1.0 - success])
    assert isclose(several_enabled(loss, ends=False)[0], middle, abs_tol=1e-12)
    assert isclose(several_enabled(loss, ends=True)[0], ends, abs_tol=1e-12)
