"""T_e: which values are run, what is made of the runs, and the command."""

import json
import subprocess
from itertools import pairwise
from pathlib import Path

import pytest
from matplotlib import style
from matplotlib.backends.backend_agg import FigureCanvasAgg
from rich.console import Console

from decmesh.launch.workers import LocalPool
from decmesh.plots.figures import STYLE
from decmesh.scenario.ticks import whole_ticks
from decmesh.studies.election_period.figure import te_drawing, te_figure
from decmesh.studies.election_period.run import PERIOD, periods_s, points
from decmesh.studies.election_period.table import te_table
from decmesh.studies.study.journal import Journal, study_folder
from decmesh.studies.study.run import SCENARIO_RUNS, Row, Study
from decmesh.studies.sweep import Sweep
from protocol.robot.scenario import ScenarioError
from tests.commands import decmesh
from tests.decmesh import recordings

pytestmark = pytest.mark.slow

SHORT = ("run.duration_s=0.3",)
VALUES = (0.02, 0.05, 0.1)


@pytest.fixture(scope="module")
def rows(tmp_path_factory: pytest.TempPathFactory) -> list[Row]:
    folder = study_folder(tmp_path_factory.mktemp("te"), "te")
    with LocalPool(SCENARIO_RUNS.work) as crew, Journal(folder) as journal:
        return Study("paper", SHORT, Sweep(SCENARIO_RUNS, journal, crew)).run(points(VALUES, SHORT))


def shown(rows: list[Row]) -> list[list[str]]:
    console = Console(width=80)
    with console.capture() as capture:
        console.print(te_table(rows))
    return [line.split() for line in capture.get().splitlines()]


def test_values_are_read_one_by_one() -> None:
    assert periods_s("0.2, 0.05,0.1,0.1", tick_s=1e-3) == [0.05, 0.1, 0.2]


@pytest.mark.parametrize("tick_s", [1e-4, 1e-3, 5e-3])
def test_a_range_is_filled_with_whole_ticks_about_evenly_on_a_logarithmic_scale(
    tick_s: float,
) -> None:
    found = periods_s("0.02:1.0", tick_s=tick_s)
    assert (found[0], found[-1]) == (0.02, 1.0)
    assert found == sorted(set(found))
    assert all(whole_ticks(value * 1e3, tick_s * 1e3) is not None for value in found)
    ratios = [b / a for a, b in pairwise(found)]
    assert max(ratios) < (1.3 if tick_s < 5e-3 else 1.6)
    assert len(found) > (30 if tick_s < 5e-3 else 20)


@pytest.mark.parametrize("text", ["", "x", "0.1,", "0", "-1", "nan", "inf", "1:0.1", "0.1:", "1:1"])
def test_what_is_no_value_is_refused(text: str) -> None:
    with pytest.raises(ValueError, match=r"invalid (period|range)"):
        periods_s(text, tick_s=1e-3)


def test_every_t_e_that_the_scenario_cannot_have_is_named_before_anything_runs() -> None:
    with pytest.raises(ScenarioError) as caught:
        points([0.0155, 0.002, 0.1], SHORT)
    lines = str(caught.value).splitlines()
    assert len(lines) == 2
    assert "0.0155 s is not a whole number of ticks" in lines[0]
    assert "election.rounds: 2 rounds" in lines[1]


def test_a_row_is_a_run_that_can_be_had_again(rows: list[Row]) -> None:
    again = recordings.run("paper", *SHORT, "election.period_s=0.05")
    assert [row.get(PERIOD) for row in rows] == [None, *VALUES]
    assert rows[2]["state_sha256"] == again.state_sha256
    assert [row["epochs"] for row in rows] == [None, 15, 6, 3]


def test_the_table_fits_a_terminal(rows: list[Row]) -> None:
    lines = [line for line in shown(rows) if line and line[0] in ("none", "0.02", "0.05", "0.1")]
    assert len(lines) == 4
    for line, row in zip(lines, rows, strict=True):
        overshoot_deg = row["TS_overshoot_deg"]
        assert line[1] == ("-" if overshoot_deg is None else f"{overshoot_deg:.2f}")
        assert line[-1] == f"{row['energy_j']:.2f}"


def test_a_fall_is_marked_and_its_numbers_are_not_shown(rows: list[Row], tmp_path: Path) -> None:
    fell = [*rows[:-1], {**rows[-1], "ending": "fell"}]
    last = next(line for line in shown(fell) if line and line[0] == "0.1")
    assert last == ["0.1", *["-"] * 10, "fell"]
    standing, _ = te_figure(rows, 0.1, tmp_path / "a")
    fallen, _ = te_figure(fell, 0.1, tmp_path / "b")
    assert standing.read_bytes() != fallen.read_bytes()


def test_only_falls_can_be_drawn(rows: list[Row], tmp_path: Path) -> None:
    assert te_figure([{**row, "ending": "fell"} for row in rows], 0.1, tmp_path / "fell")


@pytest.mark.parametrize("letter", ["", "W"])
def test_the_key_has_room_for_names_of_16_letters(rows: list[Row], letter: str) -> None:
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
        (key,) = figure.legends
        box, width = key.get_window_extent(), figure.get_size_inches()[0] * figure.dpi
    assert 0.0 <= box.x0 < box.x1 <= width
    titles = [axes.title.get_window_extent() for axes in figure.axes]
    titles += [axes._left_title.get_window_extent() for axes in figure.axes]  # type: ignore[attr-defined]
    assert max(title.y1 for title in titles if title.width > 1.0) <= box.y0
    assert (len(figure.axes), figure.get_size_inches()[1] > 4.0) == (4, bool(letter))


def test_the_figure_is_the_same_for_the_same_rows(rows: list[Row], tmp_path: Path) -> None:
    paths = [te_figure(rows, 0.1, tmp_path / name) for name in ("a", "b")]
    assert [path.name for path in paths[0]] == ["a.svg", "a.png"]
    for one, other in zip(*paths, strict=True):
        assert one.read_bytes() == other.read_bytes()


def te(*arguments: str) -> subprocess.CompletedProcess[str]:
    return decmesh("measure", "te", *arguments, "--set", SHORT[0])


def test_the_command_leaves_table_file_and_figure(tmp_path: Path) -> None:
    done = te("--values", "0.05,0.1", "--out", str(tmp_path))
    assert done.returncode == 0, done.stderr
    assert done.stderr == ""
    assert "\x1b" not in done.stdout
    assert done.stdout.splitlines()[-2:] == [str(tmp_path / name) for name in ("te.svg", "te.png")]
    assert (tmp_path / "runs.csv").read_text("utf-8").count("\n") == 4


def test_json_has_the_same_rows_and_is_all_there_is(rows: list[Row], tmp_path: Path) -> None:
    done = te("--values", "0.05", "--out", str(tmp_path), "--json")
    told = json.loads(done.stdout)
    assert told["complete"] is True
    for run, row in zip(told["runs"], [rows[0], rows[2]], strict=True):
        assert run.items() >= row.items()


def test_a_slip_is_one_line(tmp_path: Path) -> None:
    for values in ("0.1:0.05", "x", "0.0155"):
        done = te("--values", values, "--out", str(tmp_path / "none"))
        assert done.returncode == 2
        assert len(done.stderr.splitlines()) == 1
        assert not (tmp_path / "none").exists()
