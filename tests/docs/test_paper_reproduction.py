"""The figures in paper-reproduction.md match current results."""

import re

import pytest

from decmesh.metrics.summary import Summary, summary
from decmesh.scenario.load import load
from decmesh.studies.interpretations.score import score
from tests.decmesh import recordings
from tests.docs.documents import CHAPTERS, section, text_of

pytestmark = pytest.mark.slow

CHAPTER = CHAPTERS / "paper-reproduction.md"
COLUMNS = 6
KICKED = ("derivative=error", "torque_limit_nm=1e9")
INDICES = ("overshoot_deg", "rise_s", "rise_90_s", "settling_paper_s", "settling_band_s")


def result(*settings: str) -> Summary:
    return summary(recordings.run("paper", *settings), mode="twin")


def cells(run: Summary) -> list[str]:
    """What the table says of a run, from top to bottom."""
    found = []
    for variable in ("TS", "KNEE", "BS"):
        for key in INDICES:
            value, unit = run["indices"][variable][key], "°" if key == "overshoot_deg" else " s"
            digits = 4 if key == "overshoot_deg" else 2
            found.append("never" if value is None else f"{value:.{digits}f}{unit}")
    energy, path = run["energy_j"], run["com_path"]
    found += [f"{abs(energy[key]):.2f} J" for key in ("positive", "absolute", "net")]
    found += [f"{path['forward_cm']:.2f} cm", f"{path['enclosed_cm2']:.2f} cm²"]
    return [*found, f"{path['path_over_chord']:.3f}", f"{path['backtrack_cm']:.2f} cm"]


def table_ii() -> list[tuple[str, str]]:
    """Our columns of the table, original and distributed, without marks."""
    lines = section(CHAPTER, "Table II").splitlines()
    rows = [re.split(r"(?<!\\)\|", line) for line in lines if line.startswith("|")]
    return [(row[4].strip(" ✓"), row[6].strip(" ✓")) for row in rows[2:] if len(row) == COLUMNS + 2]


def test_table_ii_is_todays() -> None:
    distributed = result()
    ours = zip(cells(result("election.enabled=false")), cells(distributed), strict=True)
    assert table_ii() == list(ours)
    assert distributed["consensus"]["rounds_to_agreement"] == {"1": 4, "2": 96, "never": 0}
    assert distributed["consensus"]["enabled_1"] == 100


@pytest.mark.parametrize("share", [0.4])
def test_less_inertia_costs_what_the_chapter_says(share: float) -> None:
    """Nothing until it chatters, and then in no proportion that is the paper's."""
    rows = re.findall(r"^\| ([0-9.]+) \| (\S+) J \| (\S+) J \|$", text_of(CHAPTER), re.MULTILINE)
    said = {float(of): tuple(float(j.replace(",", "")) for j in joules) for of, *joules in rows}
    slender = [board.link.inertia_kg_m2 for board in load("paper").boards]
    lighter = [f"board.{i}.link.inertia_kg_m2={share * own:.6g}" for i, own in enumerate(slender)]
    for elects, joules in zip(("false", "true"), said[share], strict=True):
        run = result(*lighter, f"election.enabled={elects}")
        assert run["energy_j"]["positive"] == pytest.approx(
            joules, abs=0.05 if joules < 50 else 0.5
        )


def test_the_command_beside_these_numbers_is_of_the_row_that_it_says() -> None:
    text = " ".join(text_of(CHAPTER).split())
    command = re.search(r"`decmesh run paper --twin ([^`]+)` for 0.4", text)
    assert command is not None
    lighter = load("paper", re.findall(r"--set (\S+)", command[1])).boards
    for board, slender in zip(lighter, load("paper").boards, strict=True):
        assert board.link.inertia_kg_m2 == pytest.approx(0.4 * slender.link.inertia_kg_m2, rel=1e-4)


@pytest.mark.parametrize(("elects", "joules", "degrees"), [("false", 174, 21), ("true", 183, 16)])
def test_k_d_on_the_error_costs_what_the_chapter_says(
    elects: str, joules: int, degrees: int
) -> None:
    text = " ".join(text_of(CHAPTER).split())
    assert f"{joules} J" in text
    assert "overshoots by 16° to 21°" in text
    settings = [f"board.{i}.servo.{one}" for i in range(3) for one in KICKED]
    run = result(*settings, f"election.enabled={elects}")
    assert round(run["energy_j"]["positive"]) == joules
    assert round(run["indices"]["KNEE"]["overshoot_deg"]) == degrees


def test_what_paper_b_meets_is_what_the_chapter_says() -> None:
    runs = []
    for elects in ("false", "true"):
        moved = recordings.run("paper-b", f"election.enabled={elects}")
        runs.append(summary(moved, mode="twin"))
    found = score(*runs)
    said = f"{found.figures} of the twelve, {found.shape} of the four, {found.energies} of the two"
    assert said in " ".join(text_of(CHAPTER).split())
    for run in runs:
        path = run["com_path"]
        for number in (f"{path['forward_cm']:.2f} cm", f"{path['enclosed_cm2']:.2f} cm²"):
            assert number in text_of(CHAPTER)
        assert f"{run['energy_j']['positive']:.1f} J" in text_of(CHAPTER)
