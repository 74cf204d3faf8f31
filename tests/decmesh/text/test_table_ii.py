from copy import deepcopy

import pytest

from decmesh.text.table_ii import (
    DIFFERS_FROM_PAPER,
    FITTED,
    NOT_MEANINGFUL,
    NOT_SETTLED,
    NOTES_PAGE,
    PAPER,
    ColumnRun,
    match_lines,
    meets,
    notes_on,
    performance_table,
    text,
)
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.summary import Summary
from tests.decmesh import recordings
from tests.docs.documents import ROOT


def notes(*summaries: Summary | None):
    return notes_on([ColumnRun(i, summary) for i, summary in enumerate(summaries) if summary])


def run(*overrides: str) -> Summary:
    return RunAnalysis(recordings.run("paper", "run.duration_s=0.5", *overrides)).summary


@pytest.fixture(scope="module")
def original() -> Summary:
    return run("election.enabled=false")


@pytest.fixture(scope="module")
def distributed() -> Summary:
    return run()


def with_published_values(original: Summary, column: int) -> Summary:
    """Return a copy of a summary with the paper's published values."""
    printed = {**deepcopy(original), "papers": True}
    for (name, key), values in PAPER.items():
        (printed["indices"][name] if name else printed["energy_j"])[key] = values[column]
    return printed


def test_the_variables_are_explained(original: Summary, distributed: Summary) -> None:
    printed = " ".join(text(original, distributed).split())
    for explanation in (
        "TS Trunk in space.",
        "KNEE Knee angle.",
        "BS Body sway, the angle of the body's centre of mass from the vertical at the ankle.",
        "CoM Centre of mass.",
    ):
        assert explanation in printed


def test_table_has_the_rows_and_columns_of_table_2(original: Summary, distributed: Summary) -> None:
    original, distributed = (
        with_published_values(original, 0),
        with_published_values(distributed, 1),
    )
    table = performance_table(original, distributed)
    assert [str(column.header).split("\n")[0] for column in table.columns] == [
        "Variable", "Index", "Original", "", "Distributed", "",
    ]  # fmt: skip
    assert [cell for cell in table.columns[0].cells if cell] == ["TS", "KNEE", "BS", "CoM"]
    printed = text(original, distributed)
    for number in ("2.5118°", "2.1166°", "0.31 s", "9.99 s", "196.72 J", "68.25 J"):
        assert number in printed


def test_published_values_all_match(original: Summary, distributed: Summary) -> None:
    runs = with_published_values(original, 0), with_published_values(distributed, 1)
    assert [note.mark for note in notes(*runs)] == ["—", "✓", "Fit"]
    assert text(*runs).count("✓") == 2 * len(PAPER) + 1


def test_deviations_are_marked_and_refer_to_the_docs(
    original: Summary, distributed: Summary
) -> None:
    left, right = with_published_values(original, 0), with_published_values(distributed, 1)
    left["indices"]["BS"]["overshoot_deg"] = 0.4
    right["indices"]["BS"]["overshoot_deg"] = 0.2
    right["indices"]["KNEE"]["rise_s"] = None
    assert NOTES_PAGE in dict(notes(left, right))["*"]
    page = (ROOT / "deploy/docs/results/paper-reproduction.md").read_text(encoding="utf-8")
    assert page.startswith(f"# {NOTES_PAGE}\n")
    assert "Notes on Table II" in page
    printed = text(left, right)
    assert "0.4000° *" in printed
    assert "0.2000° *" in printed
    assert "— *" in printed


def test_a_different_run_is_not_compared_with_the_paper(distributed: Summary) -> None:
    """A run of half a second gets no published values and no comparison marks."""
    assert [note.mark for note in notes(None, distributed)] == ["—", "Note"]
    assert notes(None, distributed)[-1].text == DIFFERS_FROM_PAPER
    printed = text(None, distributed)
    assert "✓" not in printed
    assert "2.1166" not in printed


def test_published_values_are_shown_only_for_the_matching_run(
    original: Summary, distributed: Summary
) -> None:
    printed = text(with_published_values(original, 0), distributed)
    assert "2.5118" in printed
    assert "2.1166" not in printed
    assert printed.count("✓") == len(PAPER) + 1


def test_a_missing_value_never_matches(distributed: Summary) -> None:
    """A knee that never rises has no overshoot, which must not match the published 0."""
    values = with_published_values(distributed, 1)
    for key in ("overshoot_deg", "rise_s"):
        values["indices"]["KNEE"][key] = None
    assert text(None, values).count("✓") == len(PAPER) - 2 + 1
    assert text(None, values).count("— *") == 2


@pytest.mark.parametrize(("ending", "cells"), [("fell", 6), ("diverged", 6), ("complete", 0)])
def test_a_fallen_body_has_no_settling_time_or_overshoot(
    distributed: Summary, ending: str, cells: int
) -> None:
    table = text(None, {**distributed, "ending": ending})
    assert (table.count(NOT_SETTLED), table.count(NOT_MEANINGFUL)) == (cells, cells // 2)


def test_path_shapes_are_compared_only_between_two_paper_runs(
    original: Summary, distributed: Summary
) -> None:
    left, right = with_published_values(original, 0), with_published_values(distributed, 1)
    shape = {"forward_cm": 1.0, "enclosed_cm2": 2.0, "path_over_chord": 3.0, "backtrack_cm": None}
    left["com_path"] = shape
    right["com_path"] = {**shape, "enclosed_cm2": 1.5, "path_over_chord": 3.1}
    printed = " ".join(text(left, right).split())
    assert "reduce the enclosed area" in printed
    assert "increase the path/chord ratio" in printed
    assert "not change the forward excursion" in printed
    assert "2.00 cm² 1.50 cm²" in printed
    assert "backtrack — —" in printed
    assert "CoM path" not in text(left, None)
    assert "CoM path" not in text(original, distributed)


def test_one_run_has_its_own_column_only(distributed: Summary) -> None:
    printed = text(None, distributed)
    assert "Distributed" in printed
    assert "Original" not in printed


def test_another_body_is_not_compared(distributed: Summary) -> None:
    other = deepcopy(distributed)
    other["indices"] = {"ELBOW": other["indices"]["KNEE"]}
    printed = text(None, other)
    assert "ELBOW" in printed
    assert "decmesh" not in printed
    assert "68.25" not in printed


def test_plain_text_has_no_escapes_or_trailing_spaces(
    original: Summary, distributed: Summary
) -> None:
    printed = text(original, distributed)
    assert "\x1b" not in printed
    assert "\u00a0" not in printed
    assert all(line == line.rstrip() for line in printed.splitlines())


@pytest.mark.parametrize(
    ("key", "value", "paper", "met"),
    [
        ("overshoot_deg", 2.75, 2.5, True),
        ("overshoot_deg", 2.76, 2.5, False),
        ("overshoot_deg", 0.0, 0.0, True),
        ("overshoot_deg", 0.001, 0.0, False),
        ("rise_s", 0.36, 0.31, True),
        ("rise_s", 0.37, 0.31, False),
        ("rise_s", None, 0.31, False),
        ("settling_paper_s", 9.0, 9.99, True),
        ("positive", 75.0, 68.25, True),
        ("positive", 76.0, 68.25, False),
    ],
)
def test_a_match_is_within_ten_percent_or_50_ms(
    key: str, value: float | None, paper: float, met: bool
) -> None:
    assert meets(key, value, paper) is met


def test_the_count_of_matches_follows_the_values_and_names_the_fit(original, distributed) -> None:
    first, second = with_published_values(original, 0), with_published_values(distributed, 1)
    runs = [ColumnRun(0, first), ColumnRun(1, second)]
    assert [*match_lines(runs)] == ["Matches: 12 of 12 overshoots and rise times."]
    second["indices"]["KNEE"]["rise_s"] = None
    first["energy_j"]["positive"] = second["energy_j"]["positive"] = 1.0
    shown = " ".join(text(first, second).split())
    assert "Matches: 11 of 12" in shown
    assert "reproduced: KNEE rise time (distributed), energy (original and distributed)." in shown
    assert FITTED in shown
    assert "Matches" not in text(original, distributed)
