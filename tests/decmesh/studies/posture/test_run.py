"""The posture measurement: its cases, their analysis, the outputs and the command."""

import csv
import dataclasses
import json
import subprocess
from pathlib import Path

import numpy as np
import pytest
from rich.console import Console

from decmesh.recording.trajectory import Trajectory, simulated, trajectory
from decmesh.scenario.load import load
from decmesh.studies.posture.excitation import MotionRequest, excitation
from decmesh.studies.posture.figure import posture_figures
from decmesh.studies.posture.frequency_response import bands_of_long_cycle
from decmesh.studies.posture.humans import human_likeness, published_likeness
from decmesh.studies.posture.means import means, reference_group
from decmesh.studies.posture.run import (
    BODIES,
    BODY_SWAY,
    ORIGINAL,
    PASSIVE,
    TRUNK,
    PostureCase,
    PostureResult,
    analyse_run,
    grid,
    measure,
    write_csv,
)
from decmesh.studies.posture.table import posture_tables
from decmesh.tabular.columns import Floats
from protocol.robot.gains import load_stiffness_nm_rad
from protocol.robot.scenario import BoardSettings, ScenarioError
from tests.commands import decmesh
from tests.decmesh.reference_runs import run_twin
from tests.decmesh.studies.posture.test_humans import responses

UPRIGHT = tuple(f"board.{i}.initial_deg=0.0" for i in range(3))
FAST = (*UPRIGHT, "event.0.at_s=0.0", "event.0.stimulus.state_s=0.02")
"""Settings for a cycle of 1.6 s instead of 20 s."""


@pytest.fixture(scope="module")
def results() -> list[PostureResult]:
    cases = fast_grid()
    return [measure(case) for case in cases]


def fast_grid() -> list[PostureCase]:
    return grid(["tilt"], MotionRequest(2, 0.2), seeds=1, settings=FAST)


def rendered(results: list[PostureResult]) -> list[str]:
    console = Console(width=80)
    with console.capture() as capture:
        for table in posture_tables(list(means(results, published_likeness()))):
            console.print(table)
    return capture.get().splitlines()


def test_grid_crosses_bodies_scenarios_and_seeds() -> None:
    cases = grid(["tilt", "translation"], MotionRequest(4), seeds=2, settings=())
    distinct = {(case.scenario, case.body, case.seed) for case in cases}
    assert len(cases) == len(distinct) == 2 * 2 * len(BODIES)
    for case in cases:
        scenario = load(case.scenario, list(case.settings))
        periodic = excitation(scenario)
        assert periodic.cycle.repeats == 4
        assert scenario.run.seed == case.seed
        whole_ticks = periodic.first_tick + 4 * periodic.ticks_per_cycle
        assert scenario.run.ticks == whole_ticks
        assert scenario.election.enabled == (case.body not in (ORIGINAL, PASSIVE))


@pytest.mark.parametrize(("scenario", "unit"), [("tilt", "deg"), ("translation", "cm")])
def test_requested_amplitude_is_applied_to_the_scenario(scenario: str, unit: str) -> None:
    case = grid([scenario], MotionRequest(2, 0.5), seeds=1, settings=())[0]
    periodic = excitation(load(case.scenario, list(case.settings)))
    assert periodic.motion.size == pytest.approx(0.5)
    assert periodic.motion.unit == unit


def test_missing_or_invalid_stimuli_are_all_reported() -> None:
    with pytest.raises(ScenarioError, match="paper: no event tilts or translates"):
        grid(["paper"], MotionRequest(3), seeds=1, settings=())
    uneven = ("event.0.stimulus.state_s=0.020003",)
    with pytest.raises(ScenarioError, match="not a whole number of ticks"):
        grid(["tilt"], MotionRequest(3), seeds=1, settings=uneven)
    with pytest.raises(ScenarioError) as caught:
        grid(["tilt", "paper"], MotionRequest(3, 1000.0), seeds=1, settings=())
    assert len(str(caught.value).splitlines()) == 2


def test_peterkas_sequence_has_the_bands_that_humans_were_measured_in() -> None:
    settings = ("event.0.stimulus.states=242",)
    case = grid(["tilt"], MotionRequest(2), seeds=1, settings=settings)[0]
    periodic = excitation(load(case.scenario, list(case.settings)))
    assert periodic.ticks_per_cycle == 60_500
    assert periodic.compares_with_humans
    assert periodic.bands == bands_of_long_cycle(60.5)


def rigid_body_run(run: Trajectory, fraction: float) -> Trajectory:
    """Return a run in which the body leans rigidly by a fraction of the support's tilt."""
    assert run.support is not None
    angles_rad = np.zeros_like(run.angles_rad)
    angles_rad[:, 0] = (fraction - 1.0) * run.support[:, 0]
    return dataclasses.replace(run, angles_rad=angles_rad)


def test_a_body_that_leans_by_half_of_the_tilt_has_a_gain_of_one_half() -> None:
    case = fast_grid()[0]
    scenario = load(case.scenario, list(case.settings))
    run = simulated(scenario)
    result = analyse_run(case, rigid_body_run(run, 0.5))
    assert result.cycles == 1
    for angle in result.angles.values():
        assert np.allclose(angle.response.response, 0.5, atol=1e-6)
        assert np.allclose(angle.response.coherence, 1.0)
        assert angle.sway.peak_to_peak_gain == pytest.approx(0.5)
        assert angle.sway.power == pytest.approx(0.25)
    centre_m = (
        load_stiffness_nm_rad(scenario.boards)[0]
        / 9.81
        / sum(b.link.mass_kg for b in scenario.boards)
    )
    path_deg = np.abs(np.diff(0.5 * np.degrees(run.support[1600:3200:10, 0]))).sum()  # type: ignore[index]
    assert result.path_mm_s == pytest.approx(1e3 * centre_m * np.radians(path_deg) / 1.6, rel=1e-3)


@pytest.mark.slow
def test_a_fall_has_no_response(results: list[PostureResult]) -> None:
    fell = [result._replace(angles={}, path_mm_s=None) for result in results]
    lines = rendered([fell[0], *results[1:]])
    assert any(line.split()[-1:] == ["1/1"] for line in lines)
    assert len(rendered(fell)) < len(lines)


@pytest.mark.slow
def test_a_result_is_reproducible_as_a_single_run(results: list[PostureResult]) -> None:
    scenario = load(results[0].case.scenario, list(results[0].case.settings))
    assert trajectory(scenario, *run_twin(scenario)).state_sha256 == results[0].state_sha256
    assert [result.case.body for result in results] == list(BODIES)


def static_gains(boards: tuple[BoardSettings, ...]) -> tuple[float, float]:
    """Return the static gains of body sway and trunk for a passive body on a slow tilt.

    The equilibrium minimises the energy of gravity and springs, to second order in the joint angles
    q. The segment angles are s + A q, where s is the tilt. Gravity reduces the stiffness by m g h
    of each segment.
    """
    count = len(boards)
    sums = np.tril(np.ones((count, count)))
    weights = np.array(
        [
            9.81
            * (
                board.link.mass_kg * board.link.com_m
                + board.link.length_m * sum(upper.link.mass_kg for upper in boards[i + 1 :])
            )
            for i, board in enumerate(boards)
        ]
    )
    stiffness = np.diag([board.passive.stiffness_nm_rad for board in boards])
    gravity = sums.T @ np.diag(weights) @ sums
    joints = np.linalg.solve(stiffness - gravity, sums.T @ weights)
    segments = 1.0 + sums @ joints
    return float(weights @ segments / weights.sum()), float(segments[-1])


@pytest.mark.slow
def test_the_passive_body_has_no_warning(results: list[PostureResult]) -> None:
    assert [result.status.verdicts for result in results if result.case.body == PASSIVE] == [""]


def test_passive_body_matches_the_static_equilibrium() -> None:
    """At 0.05 Hz, in a cycle of 20 s, the gains are within 1 % of the static ones."""
    settings = (*UPRIGHT, "event.0.at_s=0.0", "run.tick_ms=5", "run.substeps=5")
    case = grid(["tilt"], MotionRequest(2, 1.0), seeds=1, settings=settings)[-1]
    result = measure(case)
    assert result.case.body == PASSIVE
    body, trunk = static_gains(load(case.scenario, list(case.settings)).boards)
    gains = [result.angles[angle].response.gain[0] for angle in (BODY_SWAY, TRUNK)]
    assert gains == pytest.approx([body, trunk], rel=0.01)
    assert body > 1.1
    assert result.excitation.compares_with_humans
    group = reference_group(TRUNK, result.excitation)
    assert group is not None
    assert group.name == "upper closed 1"


@pytest.mark.slow
def test_only_tilts_in_the_bands_of_the_human_data_are_scored(results: list[PostureResult]) -> None:
    likeness = human_likeness(responses())
    slow = excitation(load("tilt"))
    assert results[0].score(likeness) is None
    assert reference_group(BODY_SWAY, results[0].excitation) is None
    compared = results[0]._replace(excitation=slow)
    expected = likeness.score(compared.angles[BODY_SWAY].response.response)
    assert compared.score(likeness) == expected


def rows(path: Path) -> list[dict[str, str]]:
    with path.open(encoding="utf-8", newline="") as file:
        return list(csv.DictReader(file))


@pytest.mark.slow
def test_the_files_have_a_line_for_each_frequency_and_for_each_run(
    results: list[PostureResult], tmp_path: Path
) -> None:
    responses_csv, sway_csv = write_csv(results, published_likeness(), tmp_path)
    lines = rows(responses_csv)
    assert len(lines) == len(BODIES) * 2 * 11
    first = results[0].angles[BODY_SWAY].response
    assert float(lines[0]["gain"]) == first.gain[0]
    assert float(lines[0]["frequency_hz"]) == pytest.approx(1.0 / 1.6)
    sway_rows = rows(sway_csv)
    assert [line["body"] for line in sway_rows] == list(BODIES)
    assert [line["state_sha256"] for line in sway_rows] == [run.state_sha256 for run in results]
    assert sway_rows[0]["human_likeness"] == ""


@pytest.mark.slow
def test_the_tables_fit_a_terminal(results: list[PostureResult]) -> None:
    lines = rendered(results)
    titles = [line for line in lines if "PRTS, 0.2° peak to peak, 1 cycle of 1.6 s" in line]
    assert len(titles) == 2
    gain: Floats = results[-1].angles[BODY_SWAY].response.gain
    assert any(f"{gain[0]:.2f}" in line.split() for line in lines)


@pytest.mark.slow
def test_figure_is_deterministic(results: list[PostureResult], tmp_path: Path) -> None:
    summaries = list(means(results, published_likeness()))
    for name in ("a", "b"):
        (tmp_path / name).mkdir()
    first, second = (posture_figures(summaries, tmp_path / name) for name in ("a", "b"))
    assert [path.name for path in first] == [
        "posture-tilt.svg",
        "posture-tilt.png",
        "posture-tilt.caption.txt",
    ]
    for path, other_path in zip(first, second, strict=True):
        assert path.read_bytes() == other_path.read_bytes()


def posture(*arguments: str) -> subprocess.CompletedProcess[str]:
    return decmesh("measure", "posture", *arguments)


@pytest.mark.slow
def test_json_is_the_only_output_and_contains_the_results(
    results: list[PostureResult], tmp_path: Path
) -> None:
    settings = [argument for setting in FAST for argument in ("--set", setting)]
    amplitude = ("--amplitude", "0.2", "--cycles", "2")
    process = posture("tilt", *amplitude, "--out", str(tmp_path), "--json", *settings)
    assert process.returncode == 0, process.stderr
    assert process.stderr == ""
    output = json.loads(process.stdout)
    assert output["complete"] is True
    assert [run["body"] for run in output["runs"]] == list(BODIES)
    assert [run["state_sha256"] for run in output["runs"]] == [run.state_sha256 for run in results]
    assert len(output["runs"][0]["responses"]["trunk"]["gain"]) == 11
    assert [Path(name).name for name in output["files"]] == [
        "responses.csv",
        "sway.csv",
        "posture-tilt.svg",
        "posture-tilt.png",
        "posture-tilt.caption.txt",
    ]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        (("paper",), "no event tilts or translates"),
        (("tilt", "--humans", "nowhere.csv"), "--humans nowhere.csv: No such file"),
        (("tilt", "--amplitude", "1000"), "peak_to_peak_deg"),
    ],
)
def test_invalid_option_gives_a_one_line_error(arguments: tuple[str, ...], line: str) -> None:
    process = posture(*arguments)
    assert process.returncode == 2
    assert line in process.stderr
    assert len(process.stderr.splitlines()) == 1
