"""Every output has the same median, p99 and failed share for a run with failed elections."""

import csv
import json
import re
from math import ceil, inf

import pytest

from decmesh.cli.election_grid import _total_rows
from decmesh.live.election_tally import ElectionTally
from decmesh.live.lifecycle import recorded_source
from decmesh.live.live_timeline import ElectionTotals
from decmesh.verdict.analysis import RunAnalysis
from tests.commands import decmesh
from tests.decmesh import recordings
from tests.decmesh.live.pages import NEEDS_BROWSER, live_run, served_page

pytestmark = [pytest.mark.slow, pytest.mark.processes, NEEDS_BROWSER]
SETTINGS = "run.duration_s=3", "link.loss=0.6", "election.rounds=5"
OPTIONS = "--no-follow-up", *(word for setting in SETTINGS for word in ("--set", setting))
EPOCHS = 30


def rank(values, percent):
    return sorted(values)[ceil(len(values) * percent / 100) - 1]


def test_all_outputs_count_the_failed_elections(browser, tmp_path):
    folder = tmp_path / "run"
    printed = decmesh("run", "paper", "--twin", "--verbose", "--out", folder, *OPTIONS).stdout
    consensus = json.loads((folder / "summary.json").read_text())["consensus"]
    histogram = dict(consensus["rounds_to_agreement"])
    failed = histogram.pop("never")
    agreed = [int(rounds) for rounds, count in histogram.items() for _ in range(count)]
    median, p99 = (rank(agreed + [inf] * failed, percent) for percent in (50, 99))
    assert rank(agreed, 50) < median < p99 == inf, "omitting the failures must change both"
    assert consensus["epochs"] == EPOCHS
    assert consensus["latency_ms"] == {"p50": median, "p99": None, "max": None}

    covered = f"{EPOCHS - failed} of {EPOCHS} elections"
    terminal = " ".join(printed.split())
    assert f"{covered} succeeded" in terminal
    assert f"Rounds p50 {median} to agreement ({covered}); p99, max: never" in terminal

    measures = "--measure", "rounds_p50,rounds_p99,failed_elections"
    out = "--vary", "run.seed=1", "--workers", "1", "--out", tmp_path / "study"
    table = decmesh("study", "paper", *measures, *out, *OPTIONS).stdout
    (row,) = csv.DictReader((tmp_path / "study" / "runs.csv").read_text().splitlines())
    assert [float(row[name]) for name in measures[1].split(",")] == [median, p99, failed]
    assert f"{failed} of {EPOCHS} failed" in table

    decmesh("report", folder)
    report = " ".join(re.sub("<[^>]*>", " ", (folder / "report.html").read_text()).split())
    assert f" {median} median {failed} of {EPOCHS} never agreed" in report
    assert f"Failed elections {failed} of {EPOCHS}" in report
    assert f"all boards {EPOCHS} {median} never never never {failed}" in report
    assert f"p50 {median}; p99, max: never; {covered}" in report

    run, tally = RunAnalysis(recordings.run("paper", *SETTINGS)), ElectionTally()
    tally.add(run.trajectory.scenario.election, run.epochs, run.latency.agreement_ms)
    top = dict(_total_rows(ElectionTotals("", tally.failed, tally.figures(EPOCHS)), verbose=False))
    assert top["Consensus"] == f"{covered} succeeded"
    assert top["Rounds"] == f"median {median} to agreement ({covered})"

    def check_headline(page):
        page.wait_for(".tl-story", f"of {EPOCHS}")
        assert page.each(".tl-story > div", "e.innerText.split('\\n').slice(1)")[-2:] == [
            [str(failed), f"of {EPOCHS}"],
            [f"{median} rounds, {median} ms", f"{failed} of {EPOCHS} never agreed"],
        ]
        assert page.each(".tl-story > div", "e.title")[-1].endswith("p99: never.")

    with served_page(browser, recorded_source([folder])) as page:
        check_headline(page)
    with live_run(browser, "paper", tmp_path / "live", *OPTIONS) as page:
        page.step(100 * EPOCHS - 10 - page.tick())
        check_headline(page)
        page.command("resume", "running")
        page.wait_for("#mode", "Recording")
