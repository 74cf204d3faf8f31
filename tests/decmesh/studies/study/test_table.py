"""The table of a study shows which points fail and why, within 100 columns."""

import csv
import json

import pytest

from decmesh.cli.table_layout import natural_width
from decmesh.studies.study.groups import grouped
from decmesh.studies.study.requirements import EVIDENCE, REQUIREMENTS, row_results
from decmesh.studies.study.row_judgement import reason_columns, reason_lines, row_judgement
from decmesh.studies.study.table import RUNS_LEGEND, study_table, table_notes
from decmesh.studies.study.task import failure_row
from decmesh.verdict.records.gates import DEFAULT
from decmesh.verdict.records.judgement import status_for
from tests.decmesh.studies.without_figures import without_figures

KEYS = ["election.enabled", "link.loss"]
LOW = {"overshoot_deg": 0.123, "energy_j": 17.7, "agreed": 0.125, "leader_p99_ms": 602.0}
HIGH = {"overshoot_deg": 0.987, "energy_j": 18.3, "agreed": 0.875, "leader_p99_ms": 1100.0}
WARNED = "consequence", "failed-elections", "3 of 100 elections failed", ""
FAULTY = "faulty-elections", "failed-elections", "70 of 100 elections failed", "raise R"
FALL = "fatal", "fall", "the body fell", ""
UNDECIDED = "undecided", None, "the run ended too early", "increase run.duration_s"


def run(*reasons, require=(), **columns):
    row = {"election.enabled": False, "link.loss": 0.3, "ending": "complete", **LOW}
    row |= {"verdicts": " ".join(kind for _, kind, *_ in reasons if kind), **columns}
    row |= {EVIDENCE: {"reasons": reasons}}
    row[REQUIREMENTS] = row_results(require, row)
    counted = row_judgement(row).counted(DEFAULT)
    return row | {"status": status_for(counted).value, **reason_columns(row, counted)}


def table_of(rows, measured=("energy_j",)):
    return study_table("", KEYS, measured, grouped(rows, KEYS, measured))


def cells(table):
    return [next(iter(column.cells)) for column in table.columns]


def test_each_count_of_runs_has_its_reasons_or_warnings():
    rows = [run(), run(WARNED), run(UNDECIDED), run(FALL, WARNED), run(FAULTY), run(FAULTY)]
    assert cells(table_of(rows))[-1].splitlines() == [
        "3 fail",
        "  failed-elections (2)",
        "  fall (1)",
        "1 inconclusive",
        "  undecided",
        "2 pass",
        "  failed-elections (1)",
    ]


@pytest.mark.parametrize(
    ("reasons", "cell"), [((), "1 pass"), ((WARNED,), "1 pass\n  failed-elections")]
)
def test_a_point_that_passes_keeps_its_warnings(reasons, cell):
    rows = [run(*reasons)]
    assert cells(table_of(rows)) == ["false", "0.3", "17.7", cell]
    assert (RUNS_LEGEND in table_notes(grouped(rows, KEYS, []))) == bool(reasons)


@pytest.mark.parametrize(
    ("measured", "ending", "energy"),
    [
        (["energy_j"], "complete", "18 (17.7 to 18.3)"),
        ([*LOW], "complete", "18\n17.7 to 18.3"),
        ([*LOW], "fell", "18†\n17.7 to\n18.3"),
    ],
)
def test_the_ranges_give_way_so_that_the_table_fits(measured, ending, energy):
    table = table_of([run(), run(FAULTY, ending=ending, **HIGH)], measured)
    assert natural_width(table) <= 100
    assert energy in cells(table)


def test_each_reason_is_explained_once_with_its_fix():
    rows = [run(), run(UNDECIDED), run(UNDECIDED), run(FALL), run((*FALL[:2], "it collapsed", ""))]
    assert [*reason_lines(rows)] == [
        "Reason undecided in 2 of 5 runs: the run ended too early; increase run.duration_s",
        "Reason fall in 2 of 5 runs, for example: the body fell",
    ]


def test_errors_and_requirements_are_named_but_have_other_lines():
    crash = failure_row("division by zero")
    rows = [
        run(**crash),
        run(**crash | {"verdicts": "controller-fault"}),
        run(require=["energy_j < 1"]),
    ]
    assert [row["reason"] for row in rows] == ["error", "controller-fault", "energy_j < 1"]
    assert [row["finding"] for row in rows[:2]] == ["division by zero"] * 2
    assert not [*reason_lines(rows)]


@pytest.mark.slow
def test_table_csv_and_json_agree_also_for_reused_runs(tmp_path):
    study = "study", "paper", "--vary=link.loss=0.1,0.6", "--measure=fell", f"--out={tmp_path}"
    first, again = (without_figures(*study, "--workers=1").stdout for _ in range(2))
    assert first == again
    passed, failed = csv.DictReader((tmp_path / "runs.csv").read_text().splitlines())
    assert (passed["reason"], failed["reason"]) == ("", "failed-elections")
    assert f"Reason failed-elections in 1 of 2 runs: {failed['finding']}" in first
    groups = json.loads(without_figures(*study, "--workers=1", "--json").stdout)["groups"]
    assert [(each["statuses"], each["reasons"], each["passing_warnings"]) for each in groups] == [
        ({"pass": 1}, {}, {"failed-elections": 1}),
        ({"fail": 1}, {"fail": {"failed-elections": 1}}, {}),
    ]
