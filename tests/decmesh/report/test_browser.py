"""The report in a real browser: nothing fails, nothing is asked of a network, all can be read."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from decmesh.report.compose import compose, write
from decmesh.report.runs import look_at
from tests.decmesh.browser import PROGRAM, Browser
from tests.decmesh.recordings import long_names, recording, run, unfinished

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(PROGRAM is None, reason="needs chromium (Debian: apt-get install chromium)"),
]
TELEPHONE, DESK = 400, 1280


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two runs, one of them of a twin that was killed, with names to trip over."""
    folder = tmp_path_factory.mktemp("report")
    first = look_at(recording(run(long_names(folder))), "<img src=x> & co", 1)
    second = recording(run("paper", "run.duration_s=0.5"), timed=False)
    runs = [first, look_at(unfinished(second), "twin", 2)]
    page, pictures = compose(runs)
    pictures.draw()
    return write(page, pictures, folder)[0]


@pytest.fixture(scope="module", params=[TELEPHONE, DESK])
def browser(
    request: pytest.FixtureRequest, page: Path, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Browser]:
    with Browser(tmp_path_factory.mktemp("profile")) as browser:
        browser.open(page, request.param)
        yield browser


def test_nothing_fails_in_the_console(browser: Browser) -> None:
    told = {"Runtime.consoleAPICalled", "Runtime.exceptionThrown", "Log.entryAdded"}
    assert [event for event in browser.events if event["method"] in told] == []


def test_no_request_leaves_the_file(browser: Browser, page: Path) -> None:
    asked = [
        event["params"]["request"]["url"]
        for event in browser.events
        if event["method"] == "Network.requestWillBeSent"
    ]
    assert page.as_uri() in asked
    assert {url.partition(":")[0] for url in asked if url != page.as_uri()} <= {"data"}


def test_every_picture_is_shown(browser: Browser) -> None:
    widths = browser.evaluate("[...document.images].map(i => i.complete ? i.naturalWidth : 0)")
    assert len(widths) > 10
    assert all(widths)


def test_the_page_is_not_wider_than_the_window(browser: Browser) -> None:
    """What is wider, a table or a wide figure on a telephone, scrolls by itself."""
    assert browser.evaluate("document.documentElement.scrollWidth") <= browser.width


def test_nothing_is_cut_on_a_telephone(browser: Browser) -> None:
    """No table and no picture is wider than its place, whatever the names."""
    if browser.width > TELEPHONE:
        pytest.skip("of a telephone")
    browser.evaluate("[...document.querySelectorAll('details')].forEach(d => d.open = true) || 1")
    wider = "e => e.clientWidth > 0 && e.scrollWidth > e.clientWidth + 1"
    name = "e => e.tagName + ' ' + (e.getAttribute('aria-label') || e.textContent.slice(0, 40))"
    found = browser.evaluate(f"[...document.querySelectorAll('*')].filter({wider}).map({name})")
    assert found == []


def test_a_wide_picture_is_enlarged_when_it_is_touched(browser: Browser) -> None:
    place = "document.querySelector('.wide .scroll')"
    widths = browser.evaluate(f"{place}.focus() || [{place}.scrollWidth, {place}.clientWidth]")
    assert (widths[0] > widths[1]) == (browser.width == TELEPHONE)
    browser.evaluate(f"{place}.blur() || 1")


def test_letters_are_large_enough_to_read(browser: Browser) -> None:
    script = "[...document.querySelectorAll('p, td, th, a, dd')].map(e => getComputedStyle(e)"
    sizes = browser.evaluate(f"{script}.fontSize).map(parseFloat)")
    assert min(sizes) >= 12.0


def test_every_entry_of_the_contents_leads_to_its_section(browser: Browser) -> None:
    script = "[...document.querySelectorAll('nav a')].map(a => !!document.querySelector(a.hash))"
    found = browser.evaluate(script)
    assert len(found) > 5
    assert all(found)


def test_names_are_text_and_no_markup(browser: Browser) -> None:
    assert "<img src=x> & co" in browser.evaluate("document.querySelector('.label').textContent")
    assert browser.evaluate("document.querySelectorAll('header img').length") == 0


def test_the_verdicts_are_on_the_first_screen(browser: Browser) -> None:
    top = "document.querySelector('%s').getBoundingClientRect().top + scrollY"
    assert browser.evaluate(top % ".headlines") < 800
    if browser.width == DESK:
        assert browser.evaluate(top % "#motion img") < 800


def test_a_killed_run_says_so_on_top(browser: Browser) -> None:
    warning = browser.evaluate("document.querySelector('header [role=alert]').textContent")
    assert "paper (twin) is incomplete" in warning
