"""Named signals in plots, the export, the report and the live page."""

import csv
from dataclasses import replace

import numpy as np
import pytest

from decmesh.live import live_signals
from decmesh.live.lifecycle import recorded_source
from decmesh.live.spool_tail import SpoolPart
from decmesh.plots.signal_steps import signal_steps
from decmesh.recording.reading import read_recording
from decmesh.recording.signal_columns import Signal
from decmesh.report.charts.signals import signal_chart
from decmesh.report.pictures import Pictures
from decmesh.report.runs import analyse_recording
from decmesh.report.sections.signals import signals
from protocol.wire.frames import encode
from protocol.wire.signals import Signals
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page

LAW = """
import decmesh
class Law:
    def __init__(self, config): pass
    def torque_nm(self, seen):
        decmesh.record("odd", {5: float("nan"), 6: 1.7e308, 7: -1.7e308}.get(seen.tick, 1))
        for number, name in enumerate(("a", "b", "__proto__")):
            decmesh.record(name, number)
        return 0.0
"""
SCENARIO = """
extends = "paper"
event = [{at_s = 0.02, do = "unplug", joint = "hip"}]
run.duration_s = 0.05
board.hip.controller = "viewed_law:Law"
"""


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    root = tmp_path_factory.mktemp("signals")
    (root / "viewed_law.py").write_text(LAW)
    (root / "robot.toml").write_text(SCENARIO)
    decmesh("run", str(root / "robot.toml"), "--twin", "--out", str(root / "run"))
    return root / "run"


def test_one_tick_of_a_spike_a_gap_or_an_infinity_survives_decimation():
    values = np.zeros(100_000)
    values[50_011:50_015] = 9.0, np.nan, np.inf, -9.0
    steps = signal_steps(Signal(values, ~np.isnan(values)), 7)
    assert len(steps.ticks) < 2100
    assert steps.ticks[np.abs(steps.values) == 9.0].tolist() == [50_018, 50_021]
    assert steps.ticks[~steps.is_set].tolist() == [50_019, 100_007]
    assert steps.ticks[steps.off_scale].tolist() == [50_020]


@pytest.mark.parametrize("count", [50, 5000, 100_000])
def test_decimation_does_not_join_isolated_values(count):
    values = np.full(count, np.nan)
    values[::2] = np.random.default_rng(count).normal(size=count // 2)
    steps = signal_steps(Signal(values, np.ones(count, bool)), 0)
    points = steps.isolated(1)
    assert points.ticks.tolist() == steps.ticks[steps.on_scale].tolist()
    assert points.values.max() == np.nanmax(values)


@pytest.mark.slow
def test_the_report_draws_points_where_a_line_would_be_too_short(folder):
    values = np.full(10_000, np.nan)
    values[1000], values[2000:2003], values[3000:4000] = 1.0, 2.0, 3.0
    panels = {"x": {2: signal_steps(Signal(values, np.ones(10_000, bool)), 0)}}
    run = analyse_recording(read_recording(folder), "A")
    axes = signal_chart(run, panels, {"x": (0.0, 4.0)}, (0.0, 10.0)).axes[1]
    (points,) = (line for line in axes.lines if line.get_marker() == "o")
    assert {*map(tuple, points.get_xydata().round(1))} == {(1.0, 1.0), (2.0, 2.0)}


def test_a_running_robot_holds_values_and_reports_discarded_ones(monkeypatch):
    monkeypatch.setattr(live_signals, "VALUES_KEPT", 2)
    live = live_signals.LiveSignals()
    for number, value in enumerate((1.0, 2.0, np.inf)):
        report = encode(Signals(1, 1, 10 * number, number, ("x",), (value,)))
        live.add(SpoolPart(10 * number, [()] * 10, [], [(2, report)]))
    line = {"board": 2, "points": [(15, 2.0), (20, "inf"), (30, None)]}
    assert live.plot("x", 15, 99) == {"lines": [line], "kept_from": None}
    assert live.plot("x", 0, 99)["kept_from"] == 10


@pytest.mark.slow
def test_an_export_distinguishes_a_gap_from_nan(folder):
    decmesh("export", str(folder), "--start", "4ms")
    rows = csv.DictReader((folder / "ticks.csv").read_text().splitlines())
    cells = [row["hip.odd"] for row in rows]
    assert (cells[:3], cells[-1]) == (["1.0", "nan", "1.7e+308"], "")


@pytest.mark.slow
def test_a_comparison_names_missing_and_dropped_signals(folder):
    full, pictures = read_recording(folder), Pictures(several=True)
    lost = replace(full.trajectory, signals={}, dropped_signals={"hip": 3})
    runs = [analyse_recording(full, "A"), analyse_recording(replace(full, trajectory=lost), "B", 2)]
    (section,) = signals(runs, pictures)
    dropped, missing, _figure, table = section.blocks
    assert dropped.text.startswith("B: Signal reports were dropped: 3 of hip.")
    assert missing.text == "B: No signal was recorded."
    assert table.rows[0] == ["hip.odd", "A", "-1.7e+308", "1.7e+308", "1", "1"]
    pictures.draw()


@pytest.mark.slow
@NEEDS_BROWSER
def test_the_page_offers_every_signal(browser, folder):
    with served_page(browser, recorded_source([folder])) as page:
        page.wait_for(".tl-signal", "non-finite")
        page.wait_for(".tl-choice select", "More signals (1)")
        page.each(".tl-choice select", "(e.selectedIndex = 1, e.onchange())")
        page.wait_for(".tl-signal:last-child", "__proto__hip 2")


@pytest.mark.slow
@NEEDS_BROWSER
def test_a_chosen_signal_appears_beside_every_recording(browser, folder):
    with served_page(browser, recorded_source([folder, folder])) as page:
        for robot in (".robot:first-child", ".robot:last-child"):
            page.wait_for(f"{robot} .tl-choice select", "More signals (1)")
        page.each(".robot:first-child .tl-choice select", "(e.selectedIndex = 1, e.onchange())")
        page.wait_for(".robot:last-child .tl-signal:last-child:not([hidden])", "__proto__hip 2")
