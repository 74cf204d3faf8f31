"""The boards and links of a long chain can be told apart and clicked."""

from itertools import combinations

import pytest

import decmesh
from decmesh.live.lifecycle import recorded_source
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page
from tests.decmesh.live.test_layout import REGIONS, check_fits, check_inside
from tests.system.rig import eventually

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]
IS_ON_TOP = """(({ x, y, width, height }) => [y + 2, y + height - 2].every(
  (row) => document.elementFromPoint(x + width / 2, row) === e))(e.getBoundingClientRect())"""
"""Whether the upper and the lower edge of an element are neither covered nor cut off."""


def overlap(a, b):
    sides = ("left", "right"), ("top", "bottom")
    return all(a[low] < b[high] and b[low] < a[high] for low, high in sides)


@pytest.mark.parametrize(("modules", "spare"), [(8, ["j1-j8"]), (12, ["j1-j3"]), (30, [])])
def test_every_board_and_link_has_its_own_place(browser, tmp_path, modules, spare):
    settings = {"body.modules": modules, "run.duration_s": 0.1, "network.spare_links": spare}
    decmesh.run("chain", set=settings, follow_up=False).save(tmp_path / "run")
    with served_page(browser, recorded_source([tmp_path / "run"])) as page:
        page.wait_for(".outcome:is(.good, .warned, .bad)")
        check_fits(page, REGIONS)
        keys = page.each(".grip", "e.dataset.select")
        assert len(keys) == 2 * modules + len(spare), "the free socket has no link"
        for width in (400, 1280):
            browser.resize(width, 800)
            browser.screenshot()  # Renders a frame, and with it the resized drawing.
            boxes = page.boxes(".body :is(.board, text)")
            check_inside(boxes + page.boxes(".body .cable"), *page.boxes("svg.body"))
            assert not any(overlap(a, b) for a, b in combinations(boxes, 2))
            for key in keys:
                x, y = browser.middle(f".grip[data-select='{key}']")
                hit = f"document.elementFromPoint({x}, {y}).dataset.select"
                assert browser.evaluate(hit) == key
        page.click("[data-link=j5-j6]")
        assert page.count(".joint.selected") == 2
        page.click("[data-board=j2]")
        check_inside(page.boxes(".boards .selected"), *page.boxes(".boards"))


@pytest.mark.parametrize(
    ("modules", "cuts", "fits"), [(12, 0, True), (12, 5, True), (30, 5, False)]
)
def test_a_low_window_shows_the_time_axis_and_the_buttons(
    each_browser, tmp_path, modules, cuts, fits
):
    events = [
        {"at_s": 0.02 * i, "do": "cut", "link": f"j{i}-j{i + 1}", "duration_s": 0.15}
        for i in range(1, cuts + 1)
    ]
    settings = {"body.modules": modules, "run.duration_s": 0.3, "event": events}
    decmesh.run("chain", set=settings, follow_up=False).save(tmp_path / "run")
    with served_page(each_browser, recorded_source([tmp_path / "run"])) as page:
        page.wait_for(".outcome:is(.good, .warned, .bad)")
        each_browser.open(each_browser.evaluate("location.href"), 1366, 650)
        page.wait_for(".outcome:is(.good, .warned, .bad)")
        page.wait_for(".tl-strip .tl-readout", "election")
        parts = ".tl-foot button, .tl-ruler canvas, .tl-strip canvas"
        parts += ", .tl-charts figure:not([hidden]) canvas" * fits
        eventually(lambda: all(page.each(parts, IS_ON_TOP)), timeout_s=20.0)
        assert page.each(".timeline-container", "e.scrollHeight <= e.clientHeight") == [fits]
