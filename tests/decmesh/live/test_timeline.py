"""The timeline's figures, cells and messages, for a growing spool and for its recording."""

import math
from collections import Counter
from dataclasses import replace
from functools import cache
from types import SimpleNamespace

import numpy as np
import pytest
from matplotlib.figure import Figure

from decmesh.live.epoch_cells import epoch_cells
from decmesh.live.frame_loss import LOOKBACK_TICKS
from decmesh.live.live_timeline import LiveTimeline
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.recorded_timeline import recorded_routes
from decmesh.metrics.network.election_latency import election_latency
from decmesh.plots.drawing import draw_enabled
from decmesh.recording.epochs import epochs
from decmesh.recording.trajectory import PER_TICK, STATES
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.live.ranked_latency import ranked
from tests.decmesh.live.spools import get, growing_timeline
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import native_spool, realtime_spool

pytestmark = pytest.mark.slow

SHORT = ("run.duration_s=0.5", "election.period_s=0.05")
FAULTS = (
    'event=[{at_s=0, do="faults", link="all", loss=0.2},'
    ' {at_s=0.04, do="faults", link="knee-hip", delay_ms=2},'
    ' {at_s=0.09, do="cut", link="ankle-knee", duration_s=0.1},'
    ' {at_s=0.203, do="unplug", joint="knee"}, {at_s=0.29, do="plug", joint="knee"}]'
)
CUT = 'event=[{at_s=0.12, do="cut", link="ankle-knee", duration_s=0.2}]'
RUNS = {
    "faults": lambda: native_spool("paper", *SHORT, FAULTS),
    "quorum": lambda: native_spool("paper", *SHORT, FAULTS, "election.protocol=quorum"),
    "event-triggered": lambda: native_spool(
        "paper", *SHORT, CUT, "election.protocol=event-triggered"
    ),
    "wireless": lambda: native_spool("wireless", *SHORT),
    "bus": lambda: native_spool("can-fd", *SHORT, CUT, "bus.every_ticks=2", "election.rounds=6"),
    "lines": lambda: native_spool("can-fd", *SHORT, CUT, "bus.per=cable"),
    "realtime": lambda: realtime_spool(*SHORT, CUT),
    "never healed": lambda: native_spool(
        "paper", *SHORT, 'event=[{at_s=0.2, do="cut", link="all"}]'
    ),
    "overrun": lambda: native_spool(
        "paper", *SHORT, "board.ankle.clock.overrun_at_s=[0.002, 0.003]"
    ),
    "off": lambda: native_spool("paper", *SHORT, "election.enabled=false"),
}
WITH_ELECTIONS = pytest.mark.parametrize("name", [name for name in RUNS if name != "off"])
LOSS_CAUSES = {"cut", "corrupt", "dropped", "void", "no receiver"}
"""Delivery statuses that a running robot may show as lost."""


@cache
def records(name):
    return RUNS[name]()


@cache
def recorded(name):
    return RecordedRun(name, read_back(records(name)))


def follow_growing_spool(source, folder, monkeypatch):
    """Grow a spool in unaligned steps; return the live routes and all cells received."""
    cells, settled_tick = [], 0
    assert get(LiveTimeline(folder / "run.spool").routes, "epochs")["note"]
    for timeline in growing_timeline(source, folder, monkeypatch):
        routes = timeline.routes
        update = get(routes, "epochs", from_=settled_tick)
        cells = [cell for cell in cells if cell["first_tick"] < settled_tick]
        cells += update.get("cells", [])
        settled_tick = update.get("settled_tick", 0)
    return routes, cells


@WITH_ELECTIONS
def test_figures_cells_and_messages_agree_with_the_summary(name):
    run, routes = recorded(name), recorded_routes([recorded(name)])
    expected = RunAnalysis(run.recording).summary
    consensus, figures = expected["consensus"], get(routes, "figures")
    assert figures["consensus"] == consensus
    assert figures["bus_load"] == (expected["bus"] and expected["bus"]["load"])
    cells = get(routes, "range")["cells"]
    assert len(cells) == consensus["epochs"] > 5
    assert sum(cell["failed"] for cell in cells) == figures["failed"]
    warned = [
        verdict["message"]
        for verdict in expected["verdicts"]
        if verdict["kind"] == "failed-elections"
    ]
    assert figures["failed"] == (int(warned[0].split()[0]) if warned else 0)
    rounds = Counter("never" if cell["never"] else f"{cell['rounds']:.0f}" for cell in cells)
    assert rounds == +Counter(consensus["rounds_to_agreement"])
    agreed_ms = [cell["latency_ms"] for cell in cells if not cell["never"]]
    assert consensus["latency_ms"] == ranked(agreed_ms, len(cells))
    assert max(agreed_ms) == consensus["contested_latency_ms"]["max"]
    for cell in cells:
        epoch = get(routes, "epoch", number=cell["epoch"])
        assert epoch["enabled"] == cell["enabled"]
        assert epoch["failed"] == cell["failed"]
        sent = sum(message["frames"] for message in epoch["messages"])
        assert sent == run.run.election_traffic[cell["epoch"], 0]


@WITH_ELECTIONS
def test_a_running_robot_shows_the_same_as_its_recording(name, tmp_path, monkeypatch):
    live, cells = follow_growing_spool(records(name), tmp_path, monkeypatch)
    routes = recorded_routes([recorded(name)])
    assert cells == [{**cell, "wall_latency_ms": None} for cell in get(routes, "range")["cells"]]
    assert get(live, "epochs")["consensus"].items() <= get(routes, "figures")["consensus"].items()
    for key in ("failed", "contested"):
        assert get(live, "epochs")[key] == get(routes, "figures")[key]
    for cell in cells[:-1]:  # The last may have pending messages.
        actual, expected = (get(source, "epoch", number=cell["epoch"]) for source in (live, routes))
        for message in actual["messages"] + expected["messages"]:
            message["status"] = "lost" if message["status"] in LOSS_CAUSES else message["status"]
        assert actual == expected
    with pytest.raises(ValueError, match="epoch 99"):
        get(live, "epoch", number=99)


@pytest.mark.parametrize(
    ("name", "status"), [("event-triggered", "cut"), ("bus", "cut"), ("realtime", "lost")]
)
def test_exactly_the_messages_on_a_cut_link_are_missing(name, status):
    routes = recorded_routes([recorded(name)])
    for number, cut in ((1, set()), (4, {(0, 1), (1, 0)})):
        messages = get(routes, "epoch", number=number)["messages"]
        assert messages
        for message in messages:
            if (link := (message["sender"], message["receiver"])) != (
                1,
                2,
            ):  # Lossy in the realtime run.
                assert (message["status"] == status) == (link in cut)


def test_late_and_lost_messages_are_distinguished():
    messages = get(recorded_routes([recorded("faults")]), "epoch", number=1)["messages"]
    statuses = {(message["status"], message["late_ticks"]) for message in messages}
    assert statuses == {("on time", 0), ("late", 2), ("lost", 0)}


def test_without_elections_there_are_plots_but_no_epochs(tmp_path, monkeypatch):
    live, cells = follow_growing_spool(records("off"), tmp_path, monkeypatch)
    routes = recorded_routes([recorded("off")])
    assert cells == get(routes, "range")["cells"] == []
    assert len(get(routes, "range")["points"]) == 500
    for source, name in ((live, "epochs"), (routes, "figures")):
        assert not get(source, name)["setup"]["elections"]
        with pytest.raises(ValueError, match="elections"):
            get(source, "epoch", number=0)


def test_the_bus_plot_averages_to_the_load_in_the_summary():
    routes = recorded_routes([recorded("bus")])
    load = np.mean([point[-1] for point in get(routes, "range")["points"]]) / 100
    assert load == pytest.approx(get(routes, "figures")["bus_load"], rel=1e-3)


def test_the_bus_plot_has_a_curve_for_each_line():
    lines = recorded("lines").analysis.bus.lines
    routes = recorded_routes([recorded("lines")])
    assert recorded("lines").curves[-1].names == ["ankle-knee", "knee-hip"]
    loads = np.mean([point[-2:] for point in get(routes, "range")["points"]], axis=0) / 100
    assert loads == pytest.approx([line.load for line in lines], rel=1e-3)
    assert get(routes, "figures")["bus_line"] == max(lines, key=lambda line: line.load).name


def test_the_deadline_plot_has_values_in_realtime():
    points = get(recorded_routes([recorded("realtime")]), "range")["points"]
    shares = np.array(points, float)[:, -3:]
    assert np.isfinite(shares).mean() > 0.5
    assert np.nanmin(shares) == 0 < np.nanmax(shares) <= 100


def test_out_of_range_requests_are_empty_or_rejected():
    routes = recorded_routes([recorded("faults")])
    for first, end in ((10**17, 10**17 + 1), (300, 200)):
        assert get(routes, "range", from_=first, to=end)["points"] == []
    for name, numbers in (("epoch", {"number": 10**17}), ("range", {"robot": 1})):
        with pytest.raises(ValueError, match=str(*numbers.values())):
            get(routes, name, **numbers)


class Column:
    """A column that repeats a short array to any length and logs the rows that are read."""

    def __init__(self, values, rows, log):
        self.values, self.rows, self.log = values, rows, log

    def __len__(self):
        return self.rows

    def __getitem__(self, index):
        rows, *rest = index if isinstance(index, tuple) else (index,)
        if isinstance(rows, slice):
            rows = np.arange(*rows.indices(self.rows))
        self.log += [np.min(rows), np.max(rows)]
        return self.values[(rows % len(self.values), *rest)]


def test_a_range_of_an_hour_reads_only_nearby_rows_and_zoom_adds_detail():
    short, hour, log = recorded("faults").recording, 3_600_000, []
    run = replace(
        short.trajectory,
        **{
            name: Column(getattr(short.trajectory, name)[:500], hour + (name in STATES), log)
            for name in (*STATES, *PER_TICK)
        },
    )
    columns = ("sent", "delivery", "consumed_tick")
    links = {
        pair: replace(link, **{name: Column(getattr(link, name), hour, log) for name in columns})
        for pair, link in short.links.items()
    }
    playback = RecordedRun("hour", short)
    playback.run, playback.recording = run, replace(short, trajectory=run, links=links, epochs=None)
    routes, first = recorded_routes([playback]), 1_800_000
    for ticks, bin_ticks, points in ((60_000, 60, 2000), (400, 1, 400)):
        log.clear()
        response = get(routes, "range", from_=first, to=first + ticks)
        assert (min(log), max(log)) == (max(first - LOOKBACK_TICKS, 0), first + ticks)
        assert (response["bin_ticks"], len(response["points"])) == (bin_ticks, points)
    assert response["points"][7][:2] == [
        1800.007,
        round(math.degrees(short.trajectory.orientations_rad[7, 0]), 4),
    ]


def test_grouped_cells_keep_every_failure():
    run = recorded("faults")
    completed = epochs(run.run)
    latency = election_latency(run.run, completed)
    single = epoch_cells(completed, latency, run.run, slice(None))
    grouped = epoch_cells(completed, latency, run.run, slice(None), cells_max=3)
    assert len(grouped) == 3
    for name in ("count", "failed", "never"):
        assert sum(getattr(c, name) for c in grouped) == sum(getattr(c, name) for c in single) > 0
    assert all(single[cell.epoch].failed for cell in grouped if cell.failed)


def test_only_an_unplugged_board_is_absent_from_its_lane():
    routes = recorded_routes([recorded("faults")])
    cells = get(routes, "range")["cells"]
    assert {cell["epoch"]: cell["absent"] for cell in cells if any(cell["absent"])} == {
        5: [0, 1, 0]
    }
    assert get(routes, "epoch", number=5)["absent"] == [False, True, False]
    assert [cell["several"] for cell in cells] == [sum(cell["enabled"]) > 1 for cell in cells]


def test_the_motion_figure_hatches_only_the_lane_of_the_unplugged_board():
    axes, motion = Figure().subplots(), SimpleNamespace(trajectory=recorded("faults").run)
    draw_enabled(axes, motion, SimpleNamespace(start_s=0.0, end_s=0.5))
    (hatched,) = (bars for bars in axes.collections if bars.get_hatch())
    (bar,) = hatched.get_paths()
    assert bar.get_extents().extents == pytest.approx([0.203, 0.6, 0.29, 1.4], abs=0.002)
