"""The figures in paper-reproduction.md match current results."""

import re

import pytest

from decmesh.scenario.load import load
from decmesh.studies.interpretations.score import score
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.summary import Summary
from tests.decmesh import recordings
from tests.docs.documents import CHAPTERS, section, text_of

CHAPTER = CHAPTERS / "results/paper-reproduction.md"
COLUMNS = 6
DERIVATIVE_KICK = ("derivative=error", "torque_limit_nm=1e9")
ALL_ENABLED_FIRST = "election.protocol=tests.docs.departures:AllEnabledFirst"
PD_GRAVITY = "controller=tests.docs.departures:PdGravity"
INDICES = ("overshoot_deg", "rise_s", "rise_90_s", "settling_paper_s", "settling_band_s")


def result(*settings: str) -> Summary:
    return RunAnalysis(recordings.run("paper", *settings)).summary


def cells(run: Summary) -> list[str]:
    """Format a run's results as a column of table II, from top to bottom."""
    column = []
    for variable in ("TS", "KNEE", "BS"):
        for key in INDICES:
            value, unit = run["indices"][variable][key], "°" if key == "overshoot_deg" else " s"
            digits = 4 if key == "overshoot_deg" else 2
            column.append("never" if value is None else f"{value:.{digits}f}{unit}")
    energy, path = run["energy_j"], run["com_path"]
    column += [f"{abs(energy[key]):.2f} J" for key in ("positive", "absolute", "net")]
    column += [f"{path['forward_cm']:.2f} cm", f"{path['enclosed_cm2']:.2f} cm²"]
    return [*column, f"{path['path_over_chord']:.3f}", f"{path['backtrack_cm']:.2f} cm"]


def table_ii() -> list[tuple[str, str]]:
    """Return decmesh's original and distributed columns of table II, without check marks."""
    lines = section(CHAPTER, "Table II").splitlines()
    rows = [re.split(r"(?<!\\)\|", line) for line in lines if line.startswith("|")]
    return [(row[4].strip(" ✓"), row[6].strip(" ✓")) for row in rows[2:] if len(row) == COLUMNS + 2]


@pytest.mark.slow
def test_table_ii_matches_current_results() -> None:
    distributed = result()
    computed = zip(cells(result("election.enabled=false")), cells(distributed), strict=True)
    assert table_ii() == list(computed)
    assert distributed["consensus"]["rounds_to_agreement"] == {"1": 4, "2": 96, "never": 0}
    assert distributed["consensus"]["enabled_1"] == 100


@pytest.mark.slow
@pytest.mark.parametrize(
    ("row", "settings"),
    [
        ("distributed | all enabled first", (ALL_ENABLED_FIRST,)),
        ("distributed | PD gravity", (PD_GRAVITY,)),
        ("original | PD gravity", (PD_GRAVITY, "election.enabled=false")),
    ],
)
def test_departures_from_the_paper_are_as_documented(row: str, settings: tuple[str, ...]) -> None:
    run = result(*settings)
    overshoots = [run["indices"][variable]["overshoot_deg"] for variable in ("TS", "KNEE", "BS")]
    values = ["never" if degrees is None else f"{degrees:.2f}°" for degrees in overshoots]
    values += [f"{run['indices']['TS']['rise_s']:.2f} s", f"{run['energy_j']['positive']:.1f} J"]
    text = section(CHAPTER, "Departures from the paper")
    assert f"| {row} | {' | '.join(values)} |" in text
    assert all(f"--set {setting}" in text for setting in settings)


@pytest.mark.slow
@pytest.mark.parametrize("share", [0.4])
def test_energy_with_less_inertia_is_as_documented(share: float) -> None:
    """Less inertia changes little until the loop chatters, and never gives the paper's ratio."""
    rows = re.findall(r"^\| ([0-9.]+) \| (\S+) J \| (\S+) J \|$", text_of(CHAPTER), re.MULTILINE)
    documented = {
        float(factor): tuple(float(j.replace(",", "")) for j in joules) for factor, *joules in rows
    }
    slender = [board.link.inertia_kg_m2 for board in load("paper").boards]
    lighter = [
        f"board.{i}.link.inertia_kg_m2={share * inertia:.6g}" for i, inertia in enumerate(slender)
    ]
    for elects, joules in zip(("false", "true"), documented[share], strict=True):
        run = result(*lighter, f"election.enabled={elects}")
        assert run["energy_j"]["positive"] == pytest.approx(
            joules, abs=0.05 if joules < 50 else 0.5
        )


def test_documented_command_scales_the_inertia_as_its_row_states() -> None:
    text = " ".join(text_of(CHAPTER).split())
    command = re.search(r"`decmesh run paper --twin ([^`]+)` for 0.4", text)
    assert command is not None
    lighter = load("paper", re.findall(r"--set (\S+)", command[1])).boards
    for board, slender in zip(lighter, load("paper").boards, strict=True):
        assert board.link.inertia_kg_m2 == pytest.approx(0.4 * slender.link.inertia_kg_m2, rel=1e-4)


@pytest.mark.slow
@pytest.mark.parametrize(("elects", "joules", "degrees"), [("false", 174, 21), ("true", 183, 16)])
def test_energy_and_overshoot_with_k_d_on_the_error_are_as_documented(
    elects: str, joules: int, degrees: int
) -> None:
    text = " ".join(text_of(CHAPTER).split())
    assert f"{joules} J" in text
    assert "overshoots by 16° to 21°" in text
    settings = [f"board.{i}.servo.{setting}" for i in range(3) for setting in DERIVATIVE_KICK]
    run = result(*settings, f"election.enabled={elects}")
    assert round(run["energy_j"]["positive"]) == joules
    assert round(run["indices"]["KNEE"]["overshoot_deg"]) == degrees


@pytest.mark.slow
def test_paper_b_results_are_as_documented() -> None:
    runs = []
    for elects in ("false", "true"):
        recording = recordings.run("paper-b", f"election.enabled={elects}")
        runs.append(RunAnalysis(recording).summary)
    matched = score(*runs)
    sentence = (
        f"{matched.figures} of the twelve overshoots and rise times,"
        f" {matched.shape} of the four path measures,"
        f" and {('neither energy', 'one energy', 'both energies')[matched.energies]}"
    )
    assert sentence in " ".join(text_of(CHAPTER).split())
    for run in runs:
        path = run["com_path"]
        for number in (f"{path['forward_cm']:.2f} cm", f"{path['enclosed_cm2']:.2f} cm²"):
            assert number in text_of(CHAPTER)
        assert f"{run['energy_j']['positive']:.1f} J" in text_of(CHAPTER)


@pytest.mark.slow
def test_energy_saving_in_a_deep_bow_is_as_documented() -> None:
    text = " ".join(section(CHAPTER, "Start pose").split())
    pose = re.findall(r"--set (\S+)", text)
    original, distributed = (
        result(*pose, f"election.enabled={elects}")["energy_j"]["positive"]
        for elects in ("false", "true")
    )
    saving = 100.0 * (1.0 - distributed / original)
    assert f"save {saving:.0f} %, from {original:.1f} J to {distributed:.1f} J" in text
