"""The raised-cosine measurement: its cases, their analysis, and the command."""

import csv
import dataclasses
import json
import subprocess
from pathlib import Path

import numpy as np
import pytest
from rich.console import Console
from scipy.optimize import brentq

from decmesh.recording.trajectory import Trajectory, simulated
from decmesh.scenario.load import load
from decmesh.studies.posture.raised_cosine import StepResult, analyse_run, grid, write_csv
from decmesh.studies.posture.raised_cosine_figure import raised_cosine_figures
from decmesh.studies.posture.raised_cosine_table import raised_cosine_tables
from decmesh.studies.posture.run import BODIES
from protocol.robot.scenario import ScenarioError
from tests.commands import decmesh

OUT_S = 0.5
COARSE = ("run.tick_ms=2", "run.substeps=2", "event.0.at_s=0.1")


@pytest.fixture(scope="module")
def runs() -> dict[str, Trajectory]:
    """Runs of the original controller on a tilt and on a translation."""
    cases = grid(["tilt", "translation"], out_s=OUT_S, amplitude=1.0, settings=COARSE)
    by_scenario = {}
    for case in cases[:: len(BODIES)]:
        scenario = load(case.scenario, list(case.settings))
        by_scenario[case.scenario] = simulated(scenario)
    return by_scenario


def rigid_body_run(run: Trajectory, fraction: float) -> Trajectory:
    """Return a run in which the body leans rigidly by a fraction of the support's tilt."""
    assert run.support is not None
    angles_rad = np.zeros_like(run.angles_rad)
    angles_rad[:, 0] = (fraction - 1.0) * run.support[:, 0]
    return dataclasses.replace(run, angles_rad=angles_rad)


def analyse(scenario: str, run: Trajectory) -> StepResult:
    case = grid([scenario], out_s=OUT_S, amplitude=1.0, settings=COARSE)[0]
    return analyse_run(case, run)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scenario", "fraction", "end"), [("tilt", 0.25, 0.75), ("translation", 0.0, 1.0)]
)
def test_rigid_body_has_the_indices_of_the_stimulus(
    runs: dict[str, Trajectory], scenario: str, fraction: float, end: float
) -> None:
    """The indices are those of the raised cosine, whose position is (a - sin a) / 2 pi."""
    response = analyse(scenario, rigid_body_run(runs[scenario], fraction)).response
    assert response is not None
    assert response.end == pytest.approx(end, abs=1e-6)
    assert response.overshoot_percent == pytest.approx(0.0, abs=1e-4)
    for level, value in ((0.5, response.delay_s), (0.9, response.rise_s)):
        phase_rad = brentq(
            lambda a, level=level: (a - np.sin(a)) / (2 * np.pi) - level, 0.0, 2 * np.pi
        )
        assert value == pytest.approx(OUT_S * phase_rad / (2 * np.pi), abs=1e-3)


@pytest.mark.slow
@pytest.mark.parametrize("fraction", [1.0, 1.2])
def test_a_body_that_follows_its_support_has_no_response(
    runs: dict[str, Trajectory], fraction: float
) -> None:
    result = analyse("tilt", rigid_body_run(runs["tilt"], fraction))
    assert result.output[-1] == pytest.approx(1.0 - fraction, abs=1e-9)
    assert result.response is None


@pytest.mark.slow
def test_table_file_and_figure_have_every_run(runs: dict[str, Trajectory], tmp_path: Path) -> None:
    cases = grid(["tilt", "translation"], out_s=OUT_S, amplitude=1.0, settings=COARSE)
    results = [analyse_run(case, runs[case.scenario]) for case in cases]
    results[1] = results[1]._replace(response=None)
    console = Console(width=80)
    with console.capture() as capture:
        for table in raised_cosine_tables(results):
            console.print(table)
    lines = capture.get().splitlines()
    assert max(map(len, lines)) <= 80
    assert sum(line.split()[:1] == ["passive"] for line in lines) == 2
    write_csv(results, tmp_path / "steps.csv")
    with (tmp_path / "steps.csv").open(encoding="utf-8", newline="") as file:
        rows = list(csv.DictReader(file))
    assert [row["body"] for row in rows] == [*BODIES, *BODIES]
    assert (rows[1]["rise_s"], rows[3]["unit"]) == ("", "cm")
    names = [path.name for path in raised_cosine_figures(results, tmp_path)]
    assert names == [
        "raised-cosine-tilt.svg", "raised-cosine-tilt.png", "raised-cosine-tilt.caption.txt",
        "raised-cosine-translation.svg", "raised-cosine-translation.png",
        "raised-cosine-translation.caption.txt",
    ]  # fmt: skip


def test_every_scenario_without_support_motion_is_reported() -> None:
    with pytest.raises(ScenarioError) as caught:
        grid(["paper", "tilt", "push"], out_s=1.0, amplitude=None, settings=())
    assert [line.split(":")[0] for line in str(caught.value).splitlines()] == ["paper", "push"]


def posture(*arguments: str) -> subprocess.CompletedProcess[str]:
    return decmesh("measure", "posture", *arguments)


@pytest.mark.slow
def test_command_prints_the_indices_as_json(tmp_path: Path) -> None:
    settings = [argument for setting in COARSE for argument in ("--set", setting)]
    process = posture("tilt", "--raised-cosine", "0.5", "--out", str(tmp_path), "--json", *settings)
    assert process.returncode == 0, process.stderr
    output = json.loads(process.stdout)
    assert [run["body"] for run in output["runs"]] == list(BODIES)
    assert output["runs"][0]["end"] == pytest.approx(1.0, abs=0.2)


def test_raised_cosine_and_sines_cannot_be_combined() -> None:
    process = posture("--raised-cosine", "0.5", "--sines", "0.5")
    assert process.returncode == 2
    assert len(process.stderr.splitlines()) == 1
