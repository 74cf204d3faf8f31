"""The boards and links of a long chain can be told apart and clicked."""

from itertools import combinations

import pytest

import decmesh
from decmesh.live.lifecycle import recorded_source
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page
from tests.decmesh.live.test_layout import REGIONS, check_fits, check_inside

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]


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
