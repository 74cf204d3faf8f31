"""Several recordings on one page have the report's labels, the same plots and their own space."""

from itertools import combinations

import pytest

from decmesh.live.lifecycle import recorded_source
from decmesh.report.comparison.tables import comparison
from decmesh.report.runs import read_runs
from tests.commands import decmesh
from tests.decmesh.live.pages import NEEDS_BROWSER, served_page
from tests.system.rig import eventually

pytestmark = [pytest.mark.slow, NEEDS_BROWSER]


@pytest.fixture(scope="module")
def folders(tmp_path_factory):
    """Return runs with 0, 20 and 40 % loss, whose folders have the same name."""
    runs = []
    for loss in (0, 0.2, 0.4):
        runs.append(tmp_path_factory.mktemp("loss") / "run")
        settings = "--set=run.duration_s=1", f"--set=link.loss={loss}"
        decmesh("run", "paper", "--twin", "--out", runs[-1], *settings)
    return runs


def wait_until_drawn(page, count):
    eventually(lambda: page.count(".outcome:is(.good, .warned, .bad)") == count)
    eventually(lambda: page.count(".tl-strip") == count)
    page.browser.screenshot()  # Renders a frame.


def shown_plots(page):
    titles = "[...e.querySelectorAll('figure:not([hidden]) canvas')].map((c) => c.ariaLabel)"
    return page.each(".tl-charts", titles)


@pytest.mark.parametrize(
    ("second", "labels"), [(1, ["link.loss 0", "link.loss 0.2"]), (0, ["run", "run (2)"])]
)
def test_the_labels_tell_the_runs_apart(browser, folders, second, labels):
    with served_page(browser, recorded_source([folders[0], folders[second]])) as page:
        assert page.texts(".run-name") == labels


def test_both_runs_show_the_same_plots(browser, folders):
    with served_page(browser, recorded_source(folders[:2])) as page:
        wait_until_drawn(page, 2)
        eventually(lambda: shown_plots(page) == [["Segment angles", "Frame loss"]] * 2)
        for height in range(640, 1100, 20):  # Finer than the difference between their rooms.
            browser.resize(1280, height)
            browser.screenshot()
            left, right = shown_plots(page)
            assert left == right, height
        assert "Joint torques" in left
        page.click(".robot:last-child [title='Show or hide: Joint torques']")
        assert shown_plots(page) == [[title for title in left if title != "Joint torques"]] * 2


def test_three_runs_do_not_overlap(browser, folders):
    with served_page(browser, recorded_source(folders)) as page:
        wait_until_drawn(page, 3)
        for bar, card in zip(page.boxes(".tl-bar"), page.boxes(".history"), strict=True):
            assert bar["bottom"] <= card["bottom"]
        assert not any(page.each(".tl-charts, .side", "e.scrollHeight > e.clientHeight"))
        for first, second in combinations(page.boxes(".robot"), 2):
            assert first["right"] <= second["left"] or first["bottom"] <= second["top"]


@pytest.fixture(scope="module")
def shorter(tmp_path_factory):
    """Return a run of half the duration, with two more settings changed."""
    folder = tmp_path_factory.mktemp("short") / "short"
    settings = "--set=board.hip.servo.kd_nm_s_rad=25", "--set=link.loss=0.1"
    decmesh("run", "paper", "--twin", "--duration=0.5", "--out", folder, *settings)
    return folder


def test_the_page_names_every_setting_that_the_report_lists(browser, folders, shorter):
    paths = [folders[0], shorter]
    rows = comparison(read_runs(paths)).settings.rows
    names = [name for name, *_ in rows]
    assert sorted(names) == ["board.hip.servo.kd_nm_s_rad", "link.loss", "run.duration_s"]
    with served_page(browser, recorded_source(paths)) as page:
        page.wait_for("#differences summary", f"3 settings differ: {', '.join(names)}")
        page.click("#differences summary")
        assert page.each("#differences tbody tr", "[...e.cells].map((c) => c.innerText)") == rows
        assert page.texts("#differences th")[1:] == page.texts(".run-name")


def test_a_run_that_is_shorter_than_the_position_shows_its_end(browser, folders, shorter):
    with served_page(browser, recorded_source([folders[0], shorter])) as page:
        wait_until_drawn(page, 2)
        for tick, ended in ((501, True), (500, False), (1000, True)):
            page.each("#at", f"(e.value = {tick}, e.dispatchEvent(new Event('input')))")
            eventually(lambda tick=tick: page.tick() == tick)
            browser.screenshot()
            notes = ["Ended at 0.500 s"] * ended
            assert page.texts(".end-note:not([hidden])") == notes
            leaders = page.each(".tl-story > :first-child", "e.innerText.includes('has ended')")
            assert leaders == [False, ended]


def test_the_cursor_caption_is_not_cut(browser, folders):
    with served_page(browser, recorded_source(folders[:2])) as page:
        browser.resize(1280, 800)
        wait_until_drawn(page, 2)
        caption = "10.001 s · curves: extremes of 100 ticks"
        fits = f"(e.textContent = '{caption}', e.scrollWidth <= e.clientWidth)"
        assert page.each(".tl-cursor", fits) == [True, True]
