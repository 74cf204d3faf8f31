"""The outages of a ping log in a report, of the whole run and of a time range."""

import pytest
from matplotlib import style
from matplotlib.colors import to_hex

from decmesh.live.fault_spans import fault_spans
from decmesh.metrics.injected.event_timeline import SpanKind
from decmesh.metrics.injected.fault_log import faults_in_range
from decmesh.plots.fault_marks import COLOUR, OUTAGE_SHADE, SHADE
from decmesh.plots.figures import STYLE, stacked_figure
from decmesh.recording.time_range import TimeRange
from decmesh.report.compose import compose
from decmesh.report.runs import read_runs
from tests.commands import decmesh

pytestmark = pytest.mark.slow
LOST = [(10, 11), (20, 21), (30, 31), (40, 41), (60, 93), (130, 142), (160, 165)]
"""The requests without a reply, which are 10 ms apart."""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    path = tmp_path_factory.mktemp("ping")
    lines = (
        f"[{1_700_000_000 + i / 100:.6f}] 64 bytes from a: icmp_seq={i + 1}"
        f" ttl=64 time={6 if 100 <= i < 110 else 0.5} ms\n"
        for i in range(200)
        if not any(first <= i < end for first, end in LOST)
    )
    (path / "ping.log").write_text("".join(lines))
    settings = "--set", "link.trace=ping.log", "--set", "network.ready_ms=0.4", "--duration", "2"
    decmesh("run", "paper", "--twin", "--no-follow-up", *settings, "--out", "run", cwd=path)
    return path / "run"


def page_and_outages(folder, *times_s):
    page, _ = compose(read_runs([folder], TimeRange(*times_s)))
    (events,) = (each for each in page.sections if each.anchor == "happenings")
    tables = [each for each in events.blocks if each.title == "Longest outages"]
    return page, [tuple(row[1:]) for table in tables for row in table.rows]


def test_a_table_lists_the_longest_outages_first(folder):
    _, outages = page_and_outages(folder)
    assert outages[:3] == [("0.600", "330"), ("1.300", "120"), ("1.600", "50")]
    assert len(outages) == len(LOST)


@pytest.mark.parametrize(
    ("times_s", "entries", "outages"),
    [
        ((1.2, 1.5), [("1.3 to 1.42 s", "1 outage of up to 120 ms")], [("1.300", "120")]),
        ((0.8, 0.95), [("0.6 to 0.93 s", "1 outage of up to 330 ms")], [("0.600", "330")]),
        (
            (0.7, 0.8),
            [("from 0.6 s", "1 outage, the longest at least 200 ms")],
            [("0.600", "≥200")],
        ),
        ((1.45, 1.55), [], []),
    ],
)
def test_times_and_counts_cover_the_same_range(folder, times_s, entries, outages):
    page, listed = page_and_outages(folder, *times_s)
    faults = page.openings[0].faults
    assert [(time, text.partition("trace with ")[2]) for time, text in faults] == entries
    assert listed == outages


def test_the_plots_name_the_longest_outages_and_set_them_apart_from_delays(folder):
    (run,) = read_runs([folder])
    with style.context(["default", STYLE]):
        axes = stacked_figure([("", run.recording.trajectory)], strip=True).axes[0]
    labels = [text for text in axes.texts if text.get_color() == COLOUR]
    assert [text.xy[0] for text in labels[1:4]] == pytest.approx([0.6, 1.3, 1.6])
    assert [to_hex(each.get_facecolor()) for each in axes.collections] == [SHADE, OUTAGE_SHADE]
    kinds = [span.kind for span in run.analysis.spans]
    assert (kinds.count(SpanKind.CUT), kinds.count(SpanKind.DELAY)) == (len(LOST), 1)


def test_the_live_page_draws_outages_like_cuts(folder):
    run = read_runs([folder])[0].recording.trajectory
    kinds = [span.kind for span in fault_spans(faults_in_range(run), run.end_tick)]
    assert (kinds.count("cut"), kinds.count("link")) == (len(LOST), 1)
