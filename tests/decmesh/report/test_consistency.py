"""The parts of a report give the same value for the same quantity."""

from pathlib import Path

import pytest

from decmesh.recording.time_range import TimeRange
from decmesh.report.compose import compose
from decmesh.report.page import Page, PageTable
from decmesh.report.runs import read_runs
from tests.commands import decmesh
from tests.decmesh.recordings import read_back, recording, run
from tests.decmesh.report.pages import composed
from tests.decmesh.spools import native_spool

pytestmark = pytest.mark.slow


def table(page: Page, title: str) -> PageTable:
    blocks = (block for section in page.sections for block in section.blocks)
    return next(block for block in blocks if isinstance(block, PageTable) and block.title == title)


def test_the_details_count_frames_as_the_links_do() -> None:
    page, _ = composed(read_back(native_spool("tour", "run.duration_s=4")))
    links = table(page, "Frames per directed link")
    by_link = {
        name: sum(int(row[column].replace(",", "")) for row in links.rows)
        for column, name in enumerate(links.header[1:-2], 1)
    }
    in_details = {
        name.removeprefix("frames ").removeprefix("with "): int(cell.split()[0].replace(",", ""))
        for name, cell in table(page, "Summary").rows
        if name.startswith("frames ")
    }
    assert in_details == by_link
    assert min(by_link["lost"], by_link["cut"], by_link["no receiver"]) > 0
    assert in_details.pop("sent") == sum(in_details.values())


def test_no_table_has_an_overshoot_that_the_headline_withholds() -> None:
    page, _ = composed(recording(run("hotplug-limp")), recording(run("paper", "run.duration_s=2")))
    assert page.comparison is not None
    headlines = [opening.headlines[-1].detail for opening in page.openings]
    rows = [row[-2:] for row in table(page, "Dynamic performance").rows if row[1] == "overshoot"]
    rows += [row[1:] for row in page.comparison.measures.rows if row[0] == "overshoot_deg"]
    assert len(rows) == 4
    for fallen, standing in (headlines, *rows):
        assert fallen == "not meaningful" != standing


def test_a_time_range_within_a_fall_has_no_overshoot_or_settling_time(tmp_path: Path) -> None:
    decmesh("run", "hotplug-limp", "--twin", "--out", tmp_path / "limp")
    page, _ = compose(read_runs([tmp_path / "limp"] * 2, TimeRange(3.2, 3.6)))
    assert page.comparison is not None
    assert page.openings[0].headlines[-1].detail == "not meaningful for a time range"
    withheld = "overshoot", "settling"
    indices = [
        row for row in table(page, "Dynamic performance").rows if row[1].startswith(withheld)
    ]
    measures = [row for row in page.comparison.measures.rows if row[0].startswith(withheld)]
    assert len(indices) == 9
    assert measures
    assert {row[-1] for row in (*indices, *measures)} == {"not meaningful"}
