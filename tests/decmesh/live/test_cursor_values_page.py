"""The values in the timeline's legends are those that `export` has for the cursor's tick."""

import csv
from decimal import Decimal
from math import degrees
from threading import Event

import pytest

from decmesh.live.lifecycle import recorded_source
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, live_run, served_page
from tests.decmesh.live.test_timeline_page import PLOT, position, view
from tests.system.rig import eventually

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]
LAW = """
import math
import decmesh
class Law:
    def __init__(self, config): pass
    def torque_nm(self, seen):
        decmesh.record("wave", math.sin(seen.tick))
        return -200.0 * seen.error_rad + 20.0 * math.sin(seen.tick)
"""
"""Its values jump in every tick, so that those of another tick cannot pass."""
SCENARIO = """
extends = "paper"
run.duration_s = 4
board.hip.controller = "jumping_law:Law"
"""
BUS = "bus={kind='can-fd', every_ticks=7}"
JOINTS, SEGMENTS = ("ankle", "knee", "hip"), ("shank", "thigh", "trunk")
SERVER_ROUNDING = 5e-5
LEGENDS = """({
  time: document.querySelector(".tl-cursor").textContent.split(" ")[0],
  ...Object.fromEntries([...document.querySelectorAll(".tl-charts figure")].map((figure) => [
    figure.querySelector("b").textContent.split(" (")[0],
    [...figure.querySelectorAll(".tl-value, .tl-lag")].map((e) => e.textContent).filter(Boolean),
  ])),
})"""
"""Reads the time and all values in one frame."""


@pytest.fixture(scope="module")
def scenario(tmp_path_factory):
    root = tmp_path_factory.mktemp("values")
    (root / "jumping_law.py").write_text(LAW)
    (root / "robot.toml").write_text(SCENARIO)
    return root / "robot.toml"


@pytest.fixture(scope="module")
def folder(scenario):
    out = scenario.with_name("run")
    decmesh("run", str(scenario), "--twin", "--no-follow-up", "--out", str(out), "--set", BUS)
    return out


def exported(folder):
    """Return the values that each plot must show, by tick."""
    decmesh("export", str(folder))
    return [
        {
            "Segment angles": [degrees(float(row[f"{s}_orientation_rad"])) for s in SEGMENTS],
            "Joint torques": [float(row[f"{joint}_torque_nm"]) for joint in JOINTS],
            "wave": [float(row["hip.wave"])],
            "Control errors": [abs(degrees(float(row[f"{j}_controlled_rad"]))) for j in JOINTS],
        }
        for row in csv.DictReader((folder / "ticks.csv").read_text().splitlines())
    ]


def check_digits(texts, values):
    """Assert that each text is its value, rounded to at least three digits or decimals."""
    for text, value in zip(texts, values, strict=True):
        shown = Decimal(text.replace("\N{MINUS SIGN}", "-"))
        unit = 10.0 ** min(shown.as_tuple().exponent, max(shown.adjusted() - 2, -3))
        assert abs(float(shown) - value) <= unit / 2 + SERVER_ROUNDING, (text, value)


def legends(page, is_wanted=lambda _tick: True):
    """Wait for the values of a wanted tick; return the tick and the texts by plot."""
    found = {}

    def is_loaded():
        found.update(page.browser.evaluate(LEGENDS))
        found["tick"] = round(1000 * float(found["time"]))
        return is_wanted(found["tick"]) and found.get("wave") and "…" not in str(found)

    eventually(is_loaded)
    return found["tick"], found


def seek(page, tick):
    page.each("#at", f"(e.value = {tick}, e.dispatchEvent(new Event('input')))")
    eventually(lambda: page.tick() == tick)


def point_at(page, tick):
    page.browser.mouse("mouseMoved", *position(page, PLOT, tick / 1000), button="none")


def show_wave(page):
    """Show the signal for both recordings, and wait for its values. A hidden plot has none."""
    eventually(lambda: page.count(".tl-signal") == 2)
    # The first click ends the automatic choice of plots, whichever way it toggles.
    page.each("[title='Show or hide: wave']", "(e.click(), e.ariaPressed == 'true' || e.click())")
    eventually(lambda: sum(map(bool, page.texts(".tl-signal .tl-value"))) == 2)


def test_playback_shows_the_exported_values_at_every_zoom(browser, folder):
    rows, source = exported(folder), recorded_source([folder])
    bus_loads = source.runs[0].run.bus.load  # The export has no such column.
    assert len(set(bus_loads[:7])) > 1, "an average must differ from a tick's value"

    def check(is_wanted):
        tick, texts = legends(page, is_wanted)
        for title, values in rows[tick].items():
            check_digits(texts[title], values)
        check_digits(texts["Bus load"], [100.0 * bus_loads[tick]])

    with served_page(browser, source) as page:
        for bin_ticks in (4, 3, 1):
            page.wait(f"document.querySelector('.tl').dataset.binTicks == {bin_ticks}")
            for tick in (0, 58, 99, 100, 1234, 3998, 3999, 4000):
                seek(page, tick)
                check(min(tick, 3999).__eq__)
            seek(page, 2001)
            check((2001).__eq__)
            first_s, last_s = view(page)
            for share in (0.13, 0.31, 0.87):
                pointed = round(1000 * (first_s + share * (last_s - first_s)))
                point_at(page, pointed)
                check(range(pointed - 10, pointed + 10).__contains__)
            for _ in range(1 if bin_ticks == 4 else 2):
                page.click("[aria-label='Zoom in']")


def test_no_value_of_another_tick_is_shown_while_a_request_is_under_way(browser, folder):
    source, released = recorded_source([folder]), Event()

    def held(route):
        return lambda request: released.wait(60.0) and route(request)

    source.routes |= {name: held(source.routes[name]) for name in ("GET range", "GET signal")}
    released.set()
    with served_page(browser, source) as page:
        legends(page)
        released.clear()
        seek(page, 2345)
        page.wait_for(".tl-cursor", "2.345 s")
        pending = set(page.texts(".tl-value"))
        released.set()
        assert pending == {"…"}
        check_digits(legends(page)[1]["wave"], exported(folder)[2345]["wave"])


def test_a_shorter_recording_has_no_values_after_its_end(browser, scenario, folder, tmp_path):
    short = tmp_path / "short"
    decmesh("run", str(scenario), "--twin", "--no-follow-up", "--out", str(short), "--duration=0.2")
    with served_page(browser, recorded_source([short, folder])) as page:
        show_wave(page)
        seek(page, 210)
        page.wait_for(".tl-cursor", "0.21 s")
        texts = page.each(".tl", "[...e.querySelectorAll('.tl-value')].map((v) => v.textContent)")
        assert set(texts[0]) == {"\N{EN DASH}"}


@pytest.mark.processes
def test_a_running_robot_shows_only_values_of_the_stated_tick(browser, scenario, tmp_path):
    out = tmp_path / "run"
    with live_run(browser, str(scenario), out, "--no-follow-up", "--duration=1.6") as page:
        page.step(200 - page.tick())
        page.step(1300)
        page.wait_for(".tl-lag", "at 1.")
        _, newest = legends(page, (1500).__eq__)
        pointed = []
        for tick in (200, 333, 777):
            point_at(page, tick)
            pointed.append(legends(page, range(tick - 40, tick + 40).__contains__))
        page.command("resume", "running")
        page.wait_for("#mode", "Recording")
    rows = exported(out)
    lag, wave = newest["wave"]
    check_digits([wave], rows[round(1000 * float(lag.split()[1]))]["wave"])
    check_digits(newest["Segment angles"], rows[1500]["Segment angles"])
    for title in ("Control errors", "Joint torques"):  # The boards have not answered tick 1500.
        check_digits(newest[title], rows[1499][title])
    assert "\N{EN DASH}" not in pointed[0][1]["Segment angles"], "tick 200 was sampled"
    for tick, texts in pointed:
        check_digits(texts["wave"], rows[tick]["wave"])
        if set(texts["Segment angles"]) != {"\N{EN DASH}"}:
            check_digits(texts["Segment angles"], rows[tick]["Segment angles"])
