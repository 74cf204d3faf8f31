"""The report in a real browser: no errors, no network requests, and a legible layout."""

from collections.abc import Iterator
from pathlib import Path

import pytest

from decmesh.plots.figures import WIDTH_IN
from decmesh.report.compose import compose, write
from decmesh.report.runs import analyse_recording
from tests.decmesh.browser import PROGRAM, Browser
from tests.decmesh.recordings import long_names, recording, run, unfinished
from tests.decmesh.report.pages import composed
from tests.system.rig import eventually

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(PROGRAM is None, reason="needs chromium (Debian: apt-get install chromium)"),
]
PHONE, DESKTOP = 400, 1280
TOP = "document.querySelector('%s').getBoundingClientRect().top + scrollY"


@pytest.fixture(scope="module")
def page(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A report of two runs, with awkward names and one killed in-process run."""
    folder = tmp_path_factory.mktemp("report")
    first = analyse_recording(recording(run(long_names(folder))), "<img src=x> & co", 1)
    second = recording(run("paper", "run.duration_s=0.5"), timed=False)
    runs = [first, analyse_recording(unfinished(second), "twin", 2)]
    page, pictures = compose(runs)
    pictures.draw()
    return write(page, pictures, folder)[0]


@pytest.fixture(scope="module")
def chromium(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    with Browser(tmp_path_factory.mktemp("profile")) as instance:
        yield instance


@pytest.fixture(scope="module", params=[PHONE, DESKTOP])
def browser(request: pytest.FixtureRequest, page: Path, chromium: Browser) -> Browser:
    chromium.open("about:blank", request.param)
    chromium.events.clear()
    chromium.open(page, request.param)
    return chromium


def test_console_is_empty(browser: Browser) -> None:
    console_methods = {"Runtime.consoleAPICalled", "Runtime.exceptionThrown", "Log.entryAdded"}
    assert [event for event in browser.events if event["method"] in console_methods] == []


def test_page_makes_no_network_requests(browser: Browser, page: Path) -> None:
    urls = [
        event["params"]["request"]["url"]
        for event in browser.events
        if event["method"] == "Network.requestWillBeSent"
    ]
    assert page.as_uri() in urls
    assert {url.partition(":")[0] for url in urls if url != page.as_uri()} <= {"data"}


def test_every_picture_is_shown(browser: Browser) -> None:
    widths = browser.evaluate("[...document.images].map(i => i.complete ? i.naturalWidth : 0)")
    assert len(widths) > 10
    assert all(widths)


def test_the_page_is_not_wider_than_the_window(browser: Browser) -> None:
    """Wider content, such as a table or a wide figure on a phone, scrolls within its own box."""
    assert browser.evaluate("document.documentElement.scrollWidth") <= browser.width


def test_no_element_overflows_on_a_phone(browser: Browser) -> None:
    """No table or picture is wider than its container, even with long names."""
    if browser.width > PHONE:
        pytest.skip("applies only at phone width")
    browser.evaluate("[...document.querySelectorAll('details')].forEach(d => d.open = true) || 1")
    wider = "e => e.clientWidth > 0 && e.scrollWidth > e.clientWidth + 1"
    name = "e => e.tagName + ' ' + (e.getAttribute('aria-label') || e.textContent.slice(0, 40))"
    overflowing = browser.evaluate(
        f"[...document.querySelectorAll('*')].filter({wider}).map({name})"
    )
    assert overflowing == []


def test_a_wide_picture_is_enlarged_when_it_is_touched(browser: Browser) -> None:
    container = "document.querySelector('.wide .scroll')"
    widths = browser.evaluate(
        f"{container}.focus() || [{container}.scrollWidth, {container}.clientWidth]"
    )
    assert (widths[0] > widths[1]) == (browser.width == PHONE)
    browser.evaluate(f"{container}.blur() || 1")


def test_font_size_is_at_least_12_px(browser: Browser) -> None:
    script = "[...document.querySelectorAll('p, td, th, a, dd')].map(e => getComputedStyle(e)"
    sizes = browser.evaluate(f"{script}.fontSize).map(parseFloat)")
    assert min(sizes) >= 12.0


def test_every_contents_link_has_a_target(browser: Browser) -> None:
    script = "[...document.querySelectorAll('nav a')].map(a => !!document.querySelector(a.hash))"
    resolved = browser.evaluate(script)
    assert len(resolved) > 5
    assert all(resolved)


def test_markup_in_names_is_escaped(browser: Browser) -> None:
    assert "<img src=x> & co" in browser.evaluate("document.querySelector('.label').textContent")
    assert browser.evaluate("document.querySelectorAll('img[src=x]').length") == 0


def test_a_comparison_opens_with_settings_and_measures(browser: Browser) -> None:
    settings, measures = (TOP % f"#differences .table:nth-child({n}) tbody" for n in (1, 2))
    assert browser.evaluate(settings) < 800
    assert browser.evaluate(measures) < browser.evaluate(TOP % ".openings")
    if browser.width == DESKTOP:
        assert browser.evaluate(measures) < 800


def test_the_distributions_precede_the_verdicts(browser: Browser) -> None:
    assert browser.evaluate(TOP % "#distributions img") < browser.evaluate(TOP % ".openings")


def test_four_runs_are_folded_and_their_column_heads_are_whole(tmp_path: Path) -> None:
    runs = [
        analyse_recording(
            recording(run("paper", "run.duration_s=0.1", f"link.loss=0.{number}")),
            f"{number}0loss",
            number,
        )
        for number in range(1, 5)
    ]
    report = tmp_path / "report.html"
    report.write_text(compose(runs)[0].html(), encoding="utf-8")
    lines = "{ const r = new Range(); r.selectNodeContents(e); return r.getClientRects().length }"
    heads = f"[...document.querySelectorAll('#differences th')].map(e => {lines})"
    is_shown = "document.querySelector('#glance table').checkVisibility()"
    with Browser(tmp_path / "profile") as laptop:
        laptop.open(report, 1366, 768)
        assert set(laptop.evaluate(heads)) == {1}
        assert laptop.evaluate("document.body.scrollHeight") < 4000
        assert not laptop.evaluate(is_shown)
        laptop.click("nav a[href='#glance']")
        eventually(lambda: laptop.evaluate(is_shown))


def test_settings_fit_a_laptop_with_default_folder_names(tmp_path: Path) -> None:
    changes = [(), ("network.neighbour_timeout_ms=10", "election.protocol=event-triggered")]
    runs = [
        analyse_recording(
            recording(run("paper", "run.duration_s=0.1", *overrides)),
            f"paper-20260101-12000{number}",
            number,
        )
        for number, overrides in enumerate(changes, 1)
    ]
    report = tmp_path / "report.html"
    report.write_text(compose(runs)[0].html(), encoding="utf-8")
    with Browser(tmp_path / "profile") as laptop:
        laptop.open(report, 1366, 768)
        boxes = "[...document.querySelectorAll('#differences .scroll')]"
        assert laptop.evaluate(f"{boxes}.map(e => e.scrollWidth - e.clientWidth)") == [0, 0]


def test_the_verdict_of_one_run_is_on_the_first_screen(
    browser: Browser, page: Path, tmp_path: Path
) -> None:
    single = tmp_path / "report.html"
    single.write_text(composed(recording(run(long_names(tmp_path))))[0].html(), encoding="utf-8")
    events = list(browser.events)
    browser.open(single, browser.width)
    verdict_top, motion_top = (browser.evaluate(TOP % one) for one in (".headlines", "#motion img"))
    browser.open(page, browser.width)
    browser.events[:] = events
    assert verdict_top < 800
    assert motion_top < 800 or browser.width == PHONE


def test_killed_run_has_a_warning_in_the_header(browser: Browser) -> None:
    warning = browser.evaluate("document.querySelector('header [role=alert]').textContent")
    assert "paper (twin) is incomplete" in warning


def test_a_laptop_shows_one_line_verdicts_and_keeps_the_contents_in_view(browser: Browser) -> None:
    if browser.width != DESKTOP:
        return
    boxes = "[...document.querySelectorAll('%s')].map(e => e.getBoundingClientRect().%s)"
    assert max(browser.evaluate(boxes % (".result", "height"))) < 35
    browser.evaluate("scrollTo({top: 3000, behavior: 'instant'})")
    bottoms = browser.evaluate(boxes % ("nav a", "bottom"))
    browser.evaluate("scrollTo({top: 0, behavior: 'instant'})")
    assert 0 < min(bottoms) < max(bottoms) < 680
    (text_left,) = browser.evaluate(boxes % ("h1", "left"))
    assert max(browser.evaluate(boxes % ("nav a", "right"))) < text_left


def test_a_short_reason_is_beside_its_verdict(tmp_path: Path) -> None:
    passed = composed(recording(run("paper", "run.duration_s=0.1")))[0]
    assert passed.openings[0].reason == "the robot stood; this covers only the run"
    report = tmp_path / "report.html"
    report.write_text(passed.html(), encoding="utf-8")
    edge = "document.querySelector('%s').getBoundingClientRect().%s"
    with Browser(tmp_path / "profile") as laptop:
        laptop.open(report, 1366, 768)
        reason_left = laptop.evaluate(edge % (".reason", "left"))
        assert reason_left > laptop.evaluate(edge % (".result", "right"))


def test_an_enlarged_png_is_as_wide_as_an_svg(chromium: Browser, tmp_path: Path) -> None:
    short = recording(run("paper", "run.duration_s=0.2"))
    page, pictures = compose([analyse_recording(short, "paper")])
    pictures.draw()
    pictures.images[0].svg += b" " * 10**6  # As large as that of a long chain.
    chromium.open(write(page, pictures, tmp_path)[0], PHONE)
    enlarged = "e => (e.focus(), [e.firstChild.src.split(';')[0], e.scrollWidth])"
    shown = chromium.evaluate(f"[...document.querySelectorAll('.wide .scroll')].map({enlarged})")
    assert {kind for kind, _ in shown} == {"data:image/png", "data:image/svg+xml"}
    assert {width for _, width in shown} == {round(96 * WIDTH_IN)}
