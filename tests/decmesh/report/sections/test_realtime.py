"""The report of a realtime run, whose own section replaces the lockstep sections."""

from functools import cache

import numpy as np
import pytest

from decmesh.recording.arrays import Recording
from decmesh.report.compose import compose
from decmesh.report.page import Figure, Page, PageTable
from decmesh.report.runs import analyse_recording
from decmesh.report.sections.run_table import NO_BARRIER
from decmesh.scenario.load import load
from plant_server.spool.spool import Spool
from tests.decmesh.recordings import read_back, recording, run
from tests.decmesh.report.pages import composed, page_of
from tests.realtime.robot import MS, Host, RealtimeRobot
from tests.recorded import realtime_times

pytestmark = pytest.mark.slow

BUSY = Host(busy=0.05, busy_ns=12 * MS)


@cache
def spool(*settings: str) -> Spool:
    scenario = load("paper", ["run.mode=realtime", "run.duration_s=0.5", *settings])
    return RealtimeRobot(scenario, BUSY).spool()


@cache
def realtime_recording(*settings: str) -> Recording:
    return read_back(spool(*settings))


def blocks(page: Page) -> dict[str, Figure | PageTable]:
    all_blocks = [block for section in page.sections for block in section.blocks]
    return {block.title: block for block in all_blocks if isinstance(block, Figure | PageTable)}


def test_realtime_section_replaces_the_lockstep_sections() -> None:
    page = page_of(realtime_recording(), drawn=True)
    anchors = [section.anchor for section in page.sections]
    assert anchors == ["motion", "elections", "performance", "realtime", "happenings", "glance"]
    assert {
        "Deadlines missed over time",
        "Control loop period",
        "Compute time per iteration",
        "Data age",
        "Consensus latency in realtime",
        "Deadlines",
        "Loop timing (ms)",
        "Data age (ms)",
        "Elections and consensus latency (ms)",
    } <= set(blocks(page))
    assert page.html()
    assert not analyse_recording(realtime_recording(), "run").analysis.spans, (
        "the run has no faults or commands"
    )


def test_every_block_has_a_caption() -> None:
    for block in blocks(composed(realtime_recording())[0]).values():
        assert block.reading.endswith(".")


def test_tables_match_the_summary() -> None:
    reported = analyse_recording(realtime_recording(), "run")
    page = blocks(compose([reported])[0])
    deadlines, ages = page["Deadlines"], page["Data age (ms)"]
    assert isinstance(deadlines, PageTable)
    assert isinstance(ages, PageTable)
    for row, (joint, board) in zip(
        deadlines.rows, reported.analysis.summary["realtime"]["boards"].items(), strict=True
    ):
        late, skipped = board["late"], board["skipped"]
        assert row[:6] == [
            joint,
            "500",
            *map(str, (board["periods"], board["in_time"], late, skipped)),
        ]
        assert row[6] == f"{100 * board['missed_share']:.2f} %"
    knee = reported.analysis.summary["realtime"]["boards"]["knee"]
    by_name = {row[0]: row[1:] for row in ages.rows}
    assert float(by_name["knee: frame from hip"][1]) == knee["neighbour_age_ms"]["hip"]["p50"]
    assert float(by_name["plant: torque from knee"][4]) == knee["torque_age_ms"]["max"]


def test_comparison_with_a_lockstep_run_notes_the_inapplicable_sections() -> None:
    page = page_of(realtime_recording(), recording(run("paper", "run.duration_s=0.3")))
    html = page.html()
    assert html.count(f"run 1: {NO_BARRIER}") == 3
    assert html.count("run 2: This run used lockstep") == 1
    deadlines = blocks(page)["Deadlines"]
    assert isinstance(deadlines, PageTable)
    assert deadlines.header[0] == "run"


def test_election_table_is_omitted_without_elections() -> None:
    page = page_of(realtime_recording("election.enabled=false"))
    assert "Elections and consensus latency (ms)" not in blocks(page)
    assert "Deadlines" in blocks(page)


@pytest.mark.parametrize("kept", [0.0, 0.5])
def test_truncated_recording_is_reported_with_a_warning(kept: float) -> None:
    whole = spool()
    ticks = whole.ticks[: 511 + int(kept * 500)]
    traces = whole.realtime[: int(kept * len(whole.realtime))]
    truncated = whole._replace(
        ticks=ticks, walls=whole.walls[: len(ticks)], realtime=traces, outcome=None, complete=False
    )
    page = page_of(read_back(truncated), drawn=True)
    assert "incomplete" in page.warnings[0]
    assert page.html()


def test_missed_deadlines_add_up_over_time() -> None:
    times = realtime_times(spool())
    assert times is not None
    for board in times.boards:
        assert board.missed == int(board.late.sum() + board.skipped.sum())
        assert board.periods == len(board.due_s) + int(board.skipped.sum())
        assert (np.diff(board.due_s) > 0.0).all()
