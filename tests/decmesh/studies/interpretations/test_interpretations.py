"""Which readings there are, what meets the print, and what a search makes of a seed."""

import csv
import json
import subprocess
from copy import deepcopy
from math import degrees
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from rich.console import Console

import decmesh.studies.interpretations.run as studies
from decmesh.recording.posture import com_m
from decmesh.scenario.load import load
from decmesh.studies.interpretations.catalogue import (
    EQUATION,
    KNOWN,
    SCENARIO,
    Range,
    Values,
    readings,
    sway_deg,
)
from decmesh.studies.interpretations.figure import readings_figure
from decmesh.studies.interpretations.run import (
    AS_SHIPPED,
    ReadingResult,
    best,
    cases,
    reading_names,
    write_csv,
)
from decmesh.studies.interpretations.score import ENERGIES, FIGURES, LOST, SHAPE, Score, score
from decmesh.studies.interpretations.search import SearchEffort
from decmesh.studies.interpretations.table import readings_table
from decmesh.text.table_ii import PAPER
from tests.commands import decmesh
from tests.decmesh.cli.test_recordings import typed

NAMES = [reading.name for reading in readings()]
LITTLE = SearchEffort(6, 1)


def run(column: int, **path: float | None) -> dict[str, Any]:
    """A run that meets all that is printed, or what else is asked for."""
    indices: dict[str, dict[str, float | None]] = {}
    for (name, key), printed in PAPER.items():
        if name:
            indices.setdefault(name, {})[key] = printed[column]
            indices[name]["rise_90_s"] = 0.1
    shape = dict.fromkeys(("forward_cm", "enclosed_cm2", "path_over_chord", "backtrack_cm"), 1.0)
    return {
        "ending": "complete",
        "controller": ("original", "distributed")[column],
        "indices": indices,
        "energy_j": {"positive": PAPER["", "positive"][column]},
        "com_path": {**shape, **path},
        "state_sha256": "0",
    }


def test_four_questions_with_two_answers_make_sixteen_readings_and_one_has_no_integral() -> None:
    assert len(NAMES) == len(set(NAMES)) == 17
    assert (NAMES[0], NAMES[-1]) == (EQUATION, "no-integral")
    assert "space+error+empty+bent" in NAMES
    for reading in readings():
        load(SCENARIO, list(reading.settings))


def test_what_is_found_by_hand_has_a_place_in_the_search() -> None:
    """So no fit of the equation is worse than the shipped scenario, or than the other."""
    equation = readings()[0]
    for values in KNOWN:
        assert equation.at(equation.place(values)) == values


def test_a_place_has_the_body_sway_that_it_says() -> None:
    boards = load(SCENARIO).boards
    random = np.random.default_rng(3)
    for reading in readings():
        place = random.uniform(size=6).tolist()
        values = reading.at(place)
        wanted = reading.ranges.sway_deg.at(place[0])
        ((x, y),) = com_m(boards, np.radians([values.posture_deg]))
        assert degrees(np.arctan2(x, y)) == pytest.approx(sway_deg(values))
        assert sway_deg(values) == pytest.approx(wanted, abs=0.06)  # The shank is on a grid.


@pytest.mark.parametrize("of", [Range(-10.0, 10.0, 0.1), Range(0.01, 1.0, 0.001, logarithmic=True)])
def test_a_range_is_gone_through_from_end_to_end(of: Range) -> None:
    values = [of.at(share) for share in np.linspace(0.0, 1.0, 101)]
    assert (values[0], values[-1]) == (of.low, of.high)
    assert values == sorted(values)
    assert all(of.at(of.share(value)) == value for value in values)
    assert (of.share(of.low - 0.001), of.share(of.high + 1.0)) == (0.0, 1.0)


def test_values_are_written_as_settings() -> None:
    values = Values(-4.0, -5.0, 36.0, 0.1, 0.8, 0.19)
    scenario = load(SCENARIO, values.settings)
    assert [degrees(board.initial_rad) for board in scenario.boards] == [-4.0, -9.0, 36.0]
    assert {board.servo.gravity_weight for board in scenario.boards} == {0.8}
    assert scenario.boards[1].servo.ki_nm_rad_s == 0.19 * 220.72
    assert load(SCENARIO, KNOWN[0].settings).digest == load(SCENARIO).digest


def test_the_papers_own_numbers_meet_everything() -> None:
    found = score(run(0), run(1, forward_cm=0.5, enclosed_cm2=0.5, backtrack_cm=0.5))
    assert found[:3] == (FIGURES, SHAPE, ENERGIES)
    assert found.cost < 1.0
    assert score(run(0), run(1, forward_cm=1.1, backtrack_cm=None))[:3] == (FIGURES, 2, ENERGIES)


def test_no_overshoot_is_met_by_what_never_gets_past_its_reference() -> None:
    """The printed 0; a rise that never is, is not met all the same."""
    distributed = run(1)
    for overshoot, met in ((0.049, 12), (0.051, 11), (None, 12)):
        distributed["indices"]["KNEE"]["overshoot_deg"] = overshoot
        assert score(run(0), distributed).figures == met
    distributed["indices"]["KNEE"]["rise_s"] = None
    assert score(run(0), distributed).figures == 11
    original = run(0)
    original["indices"]["TS"]["overshoot_deg"] = None
    assert score(original, distributed).figures == 10


def test_what_is_farther_off_costs_more_and_a_fall_most_of_all() -> None:
    costs = []
    for joules in (196.7, 210.0, 220.0, 400.0, 3000.0, 1e9):
        original = deepcopy(run(0))
        original["energy_j"]["positive"] = joules
        costs.append(score(original, run(1)).cost)
    assert costs == sorted(costs)
    assert len(set(costs)) == len(costs) - 1  # The last two are as far off as can be.
    assert score({**run(0), "ending": "fell"}, run(1)) == LOST


def test_readings_are_chosen_by_name_and_the_shipped_scenario_stands_beside_them() -> None:
    chosen = cases(["empty", EQUATION, "empty"], LITTLE, 1)
    assert [case.name for case in chosen] == [AS_SHIPPED, "empty", EQUATION]
    assert [case.name for case in cases([], LITTLE, 1)] == [AS_SHIPPED, *NAMES]
    with pytest.raises(ValueError, match=r"'full'.*equation, space"):
        cases(["full"], LITTLE, 1)


def test_combinations_are_for_those_who_have_time() -> None:
    assert reading_names(combined=True) == NAMES
    assert reading_names(combined=False) == [
        "equation",
        "space",
        "error",
        "empty",
        "bent",
        "no-integral",
    ]


def result(name: str, *met: int, cost: float = 1.0, ending: str = "complete") -> ReadingResult:
    original = {**run(0), "ending": ending}
    figures, shape, energies = met
    found = Score(figures, shape, energies, cost)
    return ReadingResult(name, KNOWN[0], KNOWN[0].settings, found, original, run(1))


def test_the_best_meets_most_and_of_equal_ones_comes_closest() -> None:
    found = [result("a", 8, 2, 0), result("b", 9, 1, 1, cost=2.0), result("c", 7, 4, 0)]
    assert best(found).name == "c"
    assert best(found[:2]).name == "b"


@pytest.mark.slow
def test_table_file_and_figure_have_a_row_for_each(tmp_path: Path) -> None:
    chosen = cases(["space+error+empty+bent", EQUATION], LITTLE, 1)
    names = [case.name for case in chosen]
    results = [result(name, 8, 2, 0) for name in names]
    results[-1] = result(names[-1], *LOST[:3], ending="fell")
    console = Console(width=80)
    with console.capture() as capture:
        console.print(readings_table(results))
    lines = [line.split() for line in capture.get().splitlines()]
    assert [line[0] for line in lines if line and line[0] in names] == names
    assert lines[-1] == [EQUATION, "-4/-8/33", "0.1", "0.8", "0.2", "fell"]
    assert ["paper", "-4/-8/33", "0.1", "0.8", "0.2", "8", "2", "0"] in lines
    write_csv(results, tmp_path / "readings.csv")
    with (tmp_path / "readings.csv").open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    assert [row["reading"] for row in rows] == names
    assert rows[0]["distributed_KNEE_rise_s"] == "0.31"
    assert rows[0]["settings"].startswith("election.period_s=0.1 board.0.initial_deg=-4 ")
    paths = [readings_figure(results, tmp_path / stem) for stem in "ab"]
    assert [path.name for path in paths[0]] == ["a.svg", "a.png"]
    for one, other in zip(*paths, strict=True):
        assert one.read_bytes() == other.read_bytes()


def command(*arguments: str) -> subprocess.CompletedProcess[str]:
    return decmesh("study", "readings", *arguments)


@pytest.mark.slow
def test_the_command_finds_what_is_known_and_leaves_table_file_and_figure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A search of the equation is no worse than the best of the places where it begins."""
    monkeypatch.setattr(studies, "QUICK", LITTLE)
    told = json.loads(
        typed("study", "readings", "--only", EQUATION, "--out", tmp_path, "--json").stdout
    )
    assert told["complete"] is True
    shipped, fit = told["fits"]
    assert (shipped["reading"], fit["reading"]) == (AS_SHIPPED, EQUATION)
    met = [shipped[f"{what}_met"] for what in ("figures", "path_measures", "energies")]
    assert met == [8, 2, 0]
    assert fit["figures_met"] >= 9
    assert (fit["ki_per_s"], fit["trunk_deg"]) == (KNOWN[1].ki_per_s, KNOWN[1].posture_deg[2])
    assert [Path(path).name for path in told["files"]] == [
        "readings.csv", "readings.svg", "readings.png",
    ]  # fmt: skip


def test_a_name_that_is_none_is_one_line(tmp_path: Path) -> None:
    done = command("--only", "equations", "--out", str(tmp_path / "none"))
    assert done.returncode == 2
    assert len(done.stderr.splitlines()) == 1
    assert not (tmp_path / "none").exists()
