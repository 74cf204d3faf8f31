"""Runs that repeat one another count once, and independent runs with equal results do not."""

import pytest

from decmesh.studies.fall_rate import fall_rate
from decmesh.studies.study.groups import group_of, grouped
from decmesh.studies.study.intervals import mean_interval
from decmesh.studies.study.repeats import SEED, mark_repeats
from decmesh.studies.study.requirements import EVIDENCE
from decmesh.studies.study.run import SCENARIO_RUNS, Study
from decmesh.studies.study.table import table_notes
from decmesh.sweep.journal import Journal, study_folder
from decmesh.sweep.runner import Sweep
from tests.decmesh.studies.study.pole import SerialPool

CUT = 'event=[{at_s=0.05, do="cut", link="ankle-knee", duration_s=0.1}]'
TRACE = 'link.trace="{trace}"', "election.rounds=20"
SAMPLES = "time_s,delay_ms\n" + "".join(f"{i / 20},{1 + i * i % 7}\n" for i in range(20))


@pytest.mark.parametrize(
    ("settings", "distinct"),
    [((CUT,), 1), (("link.loss=0.3",), 3), (TRACE, 3), ((*TRACE, "link.trace_start_s=0.2"), 1)],
)
def test_totals_count_distinct_runs(tmp_path, settings, distinct):
    (trace := tmp_path / "wifi.csv").write_text(SAMPLES)
    given = ["run.duration_s=0.3", *(text.replace("{trace}", str(trace)) for text in settings)]
    for _ in ("computed", "from the journal"):
        with Journal(study_folder(tmp_path / "study", "")) as journal:
            sweep = Sweep(SCENARIO_RUNS, journal, SerialPool())
            rows = Study("paper", given, sweep, seeds=3, follows=False).run([{}])
        group = group_of(rows, ["rounds_p50"])
        assert (group.runs, group.repeats) == (3, 3 - distinct)
        assert group.elections == group.contested.epochs == 3 * distinct
        assert group.failed_elections == sum(row["failed_elections"] for row in rows[:distinct])
        assert group.fall_rate == fall_rate(0, distinct)
        assert (mean_interval(rows, "agreed") is None) == (distinct == 1)


def marked(endings):
    rows = [
        {"key": key, SEED: seed, "ending": ending, "verdicts": "", EVIDENCE: {}}
        for key, of_point in endings.items()
        for seed, ending in enumerate(of_point)
    ]
    mark_repeats(({"key": row["key"], SEED: str(row[SEED])}, row) for row in rows)
    return rows


def test_a_frequent_outcome_is_not_merged():
    assert group_of(marked({"a": ["complete"] * 9 + ["fell"]}), []).fall_rate == fall_rate(1, 10)


@pytest.mark.parametrize("keys", [["key"], ["key", SEED]])
def test_the_total_fall_rate_omits_repeats(keys):
    rows = marked({"a": ["fell"] * 3, "b": ["complete"] * 3, "c": ["fell", "complete", "complete"]})
    *_, repeats, falls = table_notes(grouped(rows, keys, []))
    assert "omit 4 runs" in repeats
    assert falls.startswith("2 of 5 runs fell")
