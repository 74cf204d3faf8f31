"""The catalogue of interpretations, their scoring and search, and `study readings`."""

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
from decmesh.studies.figure_files import save_figure
from decmesh.studies.interpretations.catalogue import (
    EQUATION,
    INITIAL_GUESSES,
    SCENARIO,
    Range,
    Values,
    interpretations,
    sway_deg,
)
from decmesh.studies.interpretations.figure import interpretations_drawing
from decmesh.studies.interpretations.run import (
    BUILT_IN,
    InterpretationResult,
    best,
    cases,
    interpretation_names,
    write_csv,
)
from decmesh.studies.interpretations.score import (
    ENERGIES,
    FALLEN_SCORE,
    FIGURES,
    SHAPE,
    Score,
    score,
)
from decmesh.studies.interpretations.search import SearchEffort
from decmesh.studies.interpretations.table import interpretations_table
from decmesh.text.table_ii import PAPER
from tests.commands import decmesh
from tests.decmesh.cli.recordings import invoke

NAMES = [interpretation.name for interpretation in interpretations()]
SMALL_SEARCH = SearchEffort(6, 1)


def run(column: int, **path: float | None) -> dict[str, Any]:
    """Return a summary with the published values; `path` overrides the CoM path measures."""
    indices: dict[str, dict[str, float | None]] = {}
    for (name, key), published in PAPER.items():
        if name:
            indices.setdefault(name, {})[key] = published[column]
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


def test_catalogue_has_seventeen_distinct_valid_interpretations() -> None:
    assert len(NAMES) == len(set(NAMES)) == 17
    assert (NAMES[0], NAMES[-1]) == (EQUATION, "no-integral")
    assert "space+error+empty+bent" in NAMES
    for interpretation in interpretations():
        load(SCENARIO, list(interpretation.settings))


def test_initial_guesses_lie_on_the_search_grid() -> None:
    """The search can thus start from the built-in scenario and the other initial guess."""
    equation = interpretations()[0]
    for values in INITIAL_GUESSES:
        assert equation.at(equation.position(values)) == values


def test_a_position_gives_a_posture_with_the_requested_body_sway() -> None:
    boards = load(SCENARIO).boards
    random = np.random.default_rng(3)
    for interpretation in interpretations():
        position = random.uniform(size=6).tolist()
        values = interpretation.at(position)
        expected = interpretation.ranges.sway_deg.at(position[0])
        ((x, y),) = com_m(boards, np.radians([values.posture_deg]))
        assert degrees(np.arctan2(x, y)) == pytest.approx(sway_deg(values))
        assert sway_deg(values) == pytest.approx(expected, abs=0.06)  # The shank is on a grid.


@pytest.mark.parametrize(
    "search_range", [Range(-10.0, 10.0, 0.1), Range(0.01, 1.0, 0.001, logarithmic=True)]
)
def test_fractions_map_monotonically_onto_the_whole_range(search_range: Range) -> None:
    values = [search_range.at(fraction) for fraction in np.linspace(0.0, 1.0, 101)]
    assert (values[0], values[-1]) == (search_range.low, search_range.high)
    assert values == sorted(values)
    assert all(search_range.at(search_range.fraction(value)) == value for value in values)
    assert (
        search_range.fraction(search_range.low - 0.001),
        search_range.fraction(search_range.high + 1.0),
    ) == (0.0, 1.0)


def test_values_are_written_as_settings() -> None:
    values = Values(-4.0, -5.0, 36.0, 0.1, 0.8, 0.19)
    scenario = load(SCENARIO, values.settings)
    assert [degrees(board.initial_rad) for board in scenario.boards] == [-4.0, -9.0, 36.0]
    assert {board.servo.gravity_weight for board in scenario.boards} == {0.8}
    assert scenario.boards[1].servo.ki_nm_rad_s == 0.19 * 220.72
    assert load(SCENARIO, INITIAL_GUESSES[0].settings).digest == load(SCENARIO).digest


def test_published_values_meet_all_criteria() -> None:
    actual = score(run(0), run(1, forward_cm=0.5, enclosed_cm2=0.5, backtrack_cm=0.5))
    assert actual[:3] == (FIGURES, SHAPE, ENERGIES)
    assert actual.cost < 1.0
    assert score(run(0), run(1, forward_cm=1.1, backtrack_cm=None))[:3] == (FIGURES, 2, ENERGIES)


def test_zero_overshoot_is_not_met_by_a_knee_that_stays_short() -> None:
    """This applies to the published overshoot of 0. A missing rise time is still not met."""
    distributed = run(1)
    for overshoot, met in ((0.049, 12), (0.051, 11), (None, 11), (0.0, 12)):
        distributed["indices"]["KNEE"]["overshoot_deg"] = overshoot
        assert score(run(0), distributed).figures == met
    distributed["indices"]["KNEE"]["rise_s"] = None
    assert score(run(0), distributed).figures == 11
    original = run(0)
    original["indices"]["TS"]["overshoot_deg"] = None
    assert score(original, distributed).figures == 10


def test_cost_grows_with_distance_and_a_fall_costs_most() -> None:
    costs = []
    for joules in (196.7, 210.0, 220.0, 400.0, 3000.0, 1e9):
        original = deepcopy(run(0))
        original["energy_j"]["positive"] = joules
        costs.append(score(original, run(1)).cost)
    assert costs == sorted(costs)
    assert len(set(costs)) == len(costs) - 1  # The last two both have the maximum cost.
    assert score({**run(0), "ending": "fell"}, run(1)) == FALLEN_SCORE


def test_cases_are_the_built_in_scenario_and_the_named_interpretations() -> None:
    chosen = cases(["empty", EQUATION, "empty"], SMALL_SEARCH, 1)
    assert [case.name for case in chosen] == [BUILT_IN, "empty", EQUATION]
    assert [case.name for case in cases([], SMALL_SEARCH, 1)] == [BUILT_IN, *NAMES]
    with pytest.raises(ValueError, match=r"'full'.*equation, space"):
        cases(["full"], SMALL_SEARCH, 1)


def test_combined_interpretations_are_listed_only_on_request() -> None:
    assert interpretation_names(combined=True) == NAMES
    assert interpretation_names(combined=False) == [
        "equation",
        "space",
        "error",
        "empty",
        "bent",
        "no-integral",
    ]


def result(
    name: str, *met: int, cost: float = 1.0, ending: str = "complete"
) -> InterpretationResult:
    original = {**run(0), "ending": ending}
    figures, shape, energies = met
    fit_score = Score(figures, shape, energies, cost)
    return InterpretationResult(
        name, INITIAL_GUESSES[0], INITIAL_GUESSES[0].settings, fit_score, original, run(1)
    )


def test_best_fit_meets_most_criteria_and_ties_go_to_the_lower_cost() -> None:
    results = [result("a", 8, 2, 0), result("b", 9, 1, 1, cost=2.0), result("c", 7, 4, 0)]
    assert best(results).name == "c"
    assert best(results[:2]).name == "b"


@pytest.mark.slow
def test_outputs_have_a_row_for_each_interpretation(tmp_path: Path) -> None:
    chosen = cases(["space+error+empty+bent", EQUATION], SMALL_SEARCH, 1)
    names = [case.name for case in chosen]
    results = [result(name, 8, 2, 0) for name in names]
    results[-1] = result(names[-1], *FALLEN_SCORE[:3], ending="fell")
    console = Console(width=80)
    with console.capture() as capture:
        console.print(interpretations_table(results))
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
    paths = [
        save_figure(lambda: interpretations_drawing(results), tmp_path / stem) for stem in "ab"
    ]
    assert [path.name for path in paths[0]] == ["a.svg", "a.png", "a.caption.txt"]
    for first, second in zip(*paths, strict=True):
        assert first.read_bytes() == second.read_bytes()


def command(*arguments: str) -> subprocess.CompletedProcess[str]:
    return decmesh("study", "readings", *arguments)


@pytest.mark.slow
def test_command_finds_the_known_fit_and_writes_csv_and_figure(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The fit of the equation is no worse than its best initial guess."""
    monkeypatch.setattr(studies, "QUICK", SMALL_SEARCH)
    output = json.loads(
        invoke("study", "readings", "--only", EQUATION, "--out", tmp_path, "--json").stdout
    )
    assert output["complete"] is True
    built_in, fit = output["fits"]
    assert (built_in["reading"], fit["reading"]) == (BUILT_IN, EQUATION)
    met = [built_in[f"{criterion}_met"] for criterion in ("figures", "path_measures", "energies")]
    assert met == [8, 2, 0]
    assert fit["figures_met"] >= 9
    assert (fit["ki_per_s"], fit["trunk_deg"]) == (
        INITIAL_GUESSES[1].ki_per_s,
        INITIAL_GUESSES[1].posture_deg[2],
    )
    assert [Path(path).name for path in output["files"]] == [
        "readings.csv", "readings.svg", "readings.png", "readings.caption.txt",
    ]  # fmt: skip


def test_unknown_interpretation_gives_a_one_line_error(tmp_path: Path) -> None:
    process = command("--only", "equations", "--out", str(tmp_path / "none"))
    assert process.returncode == 2
    assert len(process.stderr.splitlines()) == 1
    assert not (tmp_path / "none").exists()
