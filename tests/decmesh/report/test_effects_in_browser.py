"""The effects of faults, and the figures of failed elections, as a browser shows the report."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.decmesh.browser import PROGRAM, Browser
from tests.decmesh.recordings import recording, run
from tests.decmesh.report.pages import composed

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(PROGRAM is None, reason="needs chromium (Debian: apt-get install chromium)"),
]
SHORT, BRAKED = "run.duration_s=1", "unattended.how=braked"
TEXTS = "[...document.querySelectorAll('%s')].map(e => e.textContent)"
BOXES = "[...document.querySelectorAll('%s')].map(e => e.getBoundingClientRect().toJSON())"


@pytest.fixture(scope="module")
def browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    with Browser(tmp_path_factory.mktemp("profile")) as instance:
        yield instance


def show(browser: Browser, folder: Path, *runs: tuple[str, ...], width: int = 1280) -> None:
    page, _ = composed(*(recording(run("paper", SHORT, *settings)) for settings in runs))
    (folder / "report.html").write_text(page.html(), encoding="utf-8")
    browser.open(folder / "report.html", width)


@pytest.mark.parametrize("width", [400, 1280])
def test_the_effects_of_a_fault_are_beside_it(browser: Browser, tmp_path: Path, width: int) -> None:
    events = (
        'event=[{at_s=0.11, do="unplug", joint="hip", duration_s=0.11},'
        ' {at_s=0.75, do="cut", link="ankle-knee", duration_s=0.1}]'
    )
    show(browser, tmp_path, (BRAKED, "board.hip.clock.start_up_ms=450", events), width=width)
    assert browser.evaluate(TEXTS % ".effects dt") == ["0.11 to 0.22 s", "0.75 to 0.85 s"]
    outage, cut = browser.evaluate(TEXTS % ".effects dd")
    assert outage == (
        "hip, the leader, unplugged; next leader in 92 ms; all agree 482 ms after its return"
        " (boot 450 ms, wait for an election 30 ms, agreeing election 2 ms)"
    )
    assert cut.endswith(
        "52 ms after the repair (wait for an election 50 ms, agreeing election 2 ms)"
    )
    times, texts = (browser.evaluate(BOXES % f".effects {tag}") for tag in ("dt", "dd"))
    for time, text in zip(times, texts, strict=True):
        assert time["top"] == text["top"]
        assert time["right"] < text["left"] < text["right"] <= width


def test_a_long_list_of_faults_links_to_all_of_them(browser: Browser, tmp_path: Path) -> None:
    cuts = (f'{{at_s=0.{n}2, do="cut", link="ankle-knee", duration_s=0.03}}' for n in range(1, 9))
    show(browser, tmp_path, (f"event=[{', '.join(cuts)}]",))
    assert browser.evaluate(TEXTS % ".effects dt")[6:] == ["2 more"]
    target = browser.evaluate("document.querySelector('.effects a').hash")
    cells = browser.evaluate(TEXTS % f"{target} td")
    assert sum("all agree 52 ms after the repair (wait for" in cell for cell in cells) == 8


def test_no_figure_is_inf(browser: Browser, tmp_path: Path) -> None:
    show(browser, tmp_path, ('event=[{at_s=0.2, do="cut", link="all"}]',))
    assert "never" in browser.evaluate(TEXTS % "#agreement td")
    assert not re.search(r"\b(inf|nan)\b", browser.evaluate("document.body.textContent"))


@pytest.mark.parametrize(
    ("settings", "overlap"),
    [
        (("election.incomplete=keep-last",), ""),
        ((), " In overlap_ms, the run ended before it had a single leader again."),
    ],
)
def test_the_footnote_explains_each_lower_bound(
    browser: Browser, tmp_path: Path, settings: tuple[str, ...], overlap: str
) -> None:
    show(browser, tmp_path, (), (*settings, 'event=[{at_s=0.7, do="cut", link="all"}]'))
    note = "In leader_max_ms, the run ended before a correct decision followed its last epochs."
    assert f"A lower bound. {note}{overlap}" in browser.evaluate(TEXTS % "#differences dd")
