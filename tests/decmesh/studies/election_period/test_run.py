"""The T_e measurement: its values, its table and figure, and the command."""

import json
import subprocess
from itertools import pairwise
from pathlib import Path

import pytest
from matplotlib import style
from matplotlib.backends.backend_agg import FigureCanvasAgg
from rich.console import Console

from decmesh.plots.figures import STYLE
from decmesh.scenario.ticks import whole_ticks
from decmesh.studies.election_period.figure import te_drawing
from decmesh.studies.election_period.run import PERIOD, periods_s, points
from decmesh.studies.election_period.table import te_table
from decmesh.studies.figure_files import save_figure
from decmesh.studies.study.requirements import EVIDENCE
from decmesh.studies.study.run import SCENARIO_RUNS, Study
from decmesh.studies.study.task import Row
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from protocol.robot.scenario import ScenarioError
from tests.commands import decmesh
from tests.decmesh import recordings
from tests.decmesh.studies.study.pole import SerialPool

SHORT = ("run.duration_s=0.3",)
VALUES = (0.02, 0.05, 0.1)


def te_figure(rows, default_s, stem):
    return save_figure(lambda: te_drawing(rows, default_s), stem)


@pytest.fixture(scope="module")
def rows(tmp_path_factory: pytest.TempPathFactory) -> list[Row]:
    folder = study_folder(tmp_path_factory.mktemp("te"), "te")
    with Journal(folder) as journal:
        return Study("paper", SHORT, Sweep(SCENARIO_RUNS, journal, SerialPool())).run(
            points(VALUES, SHORT)
        )


@pytest.fixture(scope="module")
def files(rows: list[Row], tmp_path_factory: pytest.TempPathFactory) -> list[Path]:
    return te_figure(rows, 0.1, tmp_path_factory.mktemp("figure") / "a")


def rendered(rows: list[Row]) -> list[list[str]]:
    console = Console(width=80)
    with console.capture() as capture:
        console.print(te_table(rows))
    return [line.split() for line in capture.get().splitlines()]


def test_a_list_of_periods_is_sorted_and_deduplicated() -> None:
    assert periods_s("0.2, 0.05,0.1,0.1", tick_s=1e-3) == [0.05, 0.1, 0.2]


@pytest.mark.parametrize("tick_s", [1e-4, 1e-3, 5e-3])
def test_a_range_gives_whole_ticks_with_roughly_logarithmic_spacing(
    tick_s: float,
) -> None:
    values = periods_s("0.02:1.0", tick_s=tick_s)
    assert (values[0], values[-1]) == (0.02, 1.0)
    assert values == sorted(set(values))
    assert all(whole_ticks(value * 1e3, tick_s * 1e3) is not None for value in values)
    ratios = [b / a for a, b in pairwise(values)]
    assert max(ratios) < (1.3 if tick_s < 5e-3 else 1.6)
    assert len(values) > (30 if tick_s < 5e-3 else 20)


@pytest.mark.parametrize("text", ["", "x", "0.1,", "0", "-1", "nan", "inf", "1:0.1", "0.1:", "1:1"])
def test_invalid_period_or_range_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match=r"invalid (period|range)"):
        periods_s(text, tick_s=1e-3)


def test_all_invalid_periods_are_reported_before_any_run() -> None:
    with pytest.raises(ScenarioError) as caught:
        points([0.0155, 0.002, 0.1], SHORT)
    lines = str(caught.value).splitlines()
    assert len(lines) == 2
    assert "0.0155 s is not a whole number of ticks" in lines[0]
    assert "election.rounds: 2 rounds" in lines[1]


@pytest.mark.slow
def test_a_row_is_reproducible_as_a_single_run(rows: list[Row]) -> None:
    repeated = recordings.run("paper", *SHORT, "election.period_s=0.05")
    assert [row.get(PERIOD) for row in rows] == [None, *VALUES]
    assert rows[2]["state_sha256"] == repeated.state_sha256
    assert [row["epochs"] for row in rows] == [None, 15, 6, 3]


@pytest.mark.slow
def test_the_table_fits_a_terminal(rows: list[Row]) -> None:
    lines = [line for line in rendered(rows) if line and line[0] in ("none", "0.02", "0.05", "0.1")]
    assert len(lines) == 4
    for line, row in zip(lines, rows, strict=True):
        overshoot_deg = row["TS_overshoot_deg"]
        assert line[1] == ("-" if overshoot_deg is None else f"{overshoot_deg:.2f}")
        assert line[-1] == f"{row['energy_j']:.2f}"


@pytest.mark.slow
def test_a_fall_is_marked_and_its_numbers_are_not_shown(
    rows: list[Row], files: list[Path], tmp_path: Path
) -> None:
    fell = [*rows[:-1], {**rows[-1], "ending": "fell"}]
    last = next(line for line in rendered(fell) if line and line[0] == "0.1")
    assert last == ["0.1", *["-"] * 10, "fell"]
    standing, *_ = files
    fallen, *_ = te_figure(fell, 0.1, tmp_path / "b")
    assert standing.read_bytes() != fallen.read_bytes()


@pytest.mark.slow
def test_figure_can_be_drawn_if_all_runs_fell(rows: list[Row], tmp_path: Path) -> None:
    assert te_figure([{**row, "ending": "fell"} for row in rows], 0.1, tmp_path / "fell")


@pytest.mark.slow
@pytest.mark.parametrize("letter", ["", "W"])
def test_legend_fits_names_of_16_letters(rows: list[Row], letter: str) -> None:
    longer = {name: letter * (15 - i) + name for i, name in enumerate(("TS", "KNEE", "BS"))}
    named = [
        {
            longer.get(name := key.partition("_")[0], name) + key[len(name) :]: row[key]
            for key in row
        }
        for row in rows
    ]
    with style.context(["default", STYLE]):
        figure = te_drawing(named, 0.1)
        FigureCanvasAgg(figure).draw()  # type: ignore[no-untyped-call]
        (legend,) = figure.legends
        box, width = legend.get_window_extent(), figure.get_size_inches()[0] * figure.dpi
    assert 0.0 <= box.x0 < box.x1 <= width
    titles = [axes.title.get_window_extent() for axes in figure.axes]
    titles += [axes._left_title.get_window_extent() for axes in figure.axes]  # type: ignore[attr-defined]
    assert max(title.y1 for title in titles if title.width > 1.0) <= box.y0
    assert (len(figure.axes), figure.get_size_inches()[1] > 4.0) == (4, bool(letter))


@pytest.mark.slow
def test_figure_is_deterministic(rows: list[Row], files: list[Path], tmp_path: Path) -> None:
    paths = files, te_figure(rows, 0.1, tmp_path / "b")
    assert [path.name for path in paths[0]] == ["a.svg", "a.png", "a.caption.txt"]
    for first, second in zip(*paths, strict=True):
        assert first.read_bytes() == second.read_bytes()


def te(*arguments: str) -> subprocess.CompletedProcess[str]:
    return decmesh("measure", "te", *arguments, "--set", SHORT[0])


@pytest.mark.slow
def test_command_writes_csv_and_figure(tmp_path: Path) -> None:
    process = te("--values", "0.05,0.1", "--out", str(tmp_path))
    assert process.returncode == 0, process.stderr
    assert process.stderr == ""
    assert "\x1b" not in process.stdout
    assert process.stdout.splitlines()[-3:] == [
        str(tmp_path / name) for name in ("te.svg", "te.png", "te.caption.txt")
    ]
    assert (tmp_path / "runs.csv").read_text("utf-8").count("\n") == 4


@pytest.mark.slow
def test_json_is_the_only_output_and_contains_the_rows(rows: list[Row], tmp_path: Path) -> None:
    process = te("--values", "0.05", "--out", str(tmp_path), "--json")
    output = json.loads(process.stdout)
    assert output["complete"] is True
    for run, row in zip(output["runs"], [rows[0], rows[2]], strict=True):
        assert run.items() >= {key: row[key] for key in row if key != EVIDENCE}.items()


@pytest.mark.slow
def test_invalid_option_gives_a_one_line_error(tmp_path: Path) -> None:
    for values in ("0.1:0.05", "x", "0.0155"):
        process = te("--values", values, "--out", str(tmp_path / "none"))
        assert process.returncode == 2
        assert len(process.stderr.splitlines()) == 1
        assert not (tmp_path / "none").exists()
