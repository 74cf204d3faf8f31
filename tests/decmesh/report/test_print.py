"""A report printed with the browser's defaults has the page's text, legible and well broken."""

import base64
import io
import re
import shutil
import subprocess
import unicodedata
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import numpy as np
import pytest
from PIL import Image

from decmesh.report.compose import write
from tests.decmesh.browser import PROGRAM, Browser
from tests.decmesh.recordings import recording, run
from tests.decmesh.report.pages import composed

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(
        PROGRAM is None or shutil.which("pdftotext") is None,
        reason="needs chromium and pdftotext (Debian: apt-get install chromium poppler-utils)",
    ),
]
PAPERS_IN = {"A4": (8.27, 11.69), "letter": (8.5, 11.0), "A4 landscape": (11.69, 8.27)}
RUNS = {
    "chain": [("chain", "body.modules=12", "run.duration_s=0.3")],
    "comparison": [("hotplug-limp",), ("paper", "run.duration_s=0.3")],
}
UNFOLDED_TEXT = """(() => {
  for (const fold of document.querySelectorAll("details")) fold.open = true;
  for (const control of document.querySelectorAll("nav, .table > summary")) control.remove();
  return document.body.innerText;
})()"""
TEXTS = "[...document.querySelectorAll('%s')].map(e => e.textContent)"


class Printed(NamedTuple):
    """A report's files by paper size, and the texts of its page."""

    files: dict[str, Path]
    text: str
    headings: list[str]
    captions: list[str]


@pytest.fixture(scope="module")
def browser(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Browser]:
    with Browser(tmp_path_factory.mktemp("profile")) as instance:
        yield instance


def print_to(file: Path, browser: Browser, paper: str) -> Path:
    width_in, height_in = PAPERS_IN[paper]
    reply = browser.ask("Page.printToPDF", paperWidth=width_in, paperHeight=height_in)
    file.write_bytes(base64.b64decode(reply["data"]))
    return file


@pytest.fixture(scope="module", params=RUNS)
def printed(
    request: pytest.FixtureRequest, browser: Browser, tmp_path_factory: pytest.TempPathFactory
) -> Printed:
    folder = tmp_path_factory.mktemp("report")
    page, pictures = composed(*(recording(run(*settings)) for settings in RUNS[request.param]))
    pictures.draw()
    browser.open(write(page, pictures, folder)[0], 1280)
    assert browser.evaluate(TEXTS % "details.table:not([open]), .section:not([open])")
    files = {paper: print_to(folder / f"{paper}.pdf", browser, paper) for paper in PAPERS_IN}
    headings, captions = (browser.evaluate(TEXTS % each) for each in ("h2", ".table .reading"))
    return Printed(files, browser.evaluate(UNFOLDED_TEXT), headings, captions)


def output(*command: str | Path) -> bytes:
    return subprocess.run(command, capture_output=True, check=True).stdout


def sheets(file: Path) -> list[str]:
    return output("pdftotext", "-raw", file, "-").decode().split("\f")


def words(text: str) -> list[str]:
    """Return the words and numbers, with ligatures resolved."""
    return re.findall(r"[^\W_]+(?:[.,]\d+)*", unicodedata.normalize("NFKC", text))


@pytest.mark.parametrize("paper", PAPERS_IN)
def test_every_word_and_number_of_the_page_is_printed(printed: Printed, paper: str) -> None:
    on_paper = Counter(words(" ".join(sheets(printed.files[paper]))))
    assert "Dynamic performance" in printed.text
    assert Counter(words(printed.text)) - on_paper == {}


@pytest.mark.parametrize("paper", PAPERS_IN)
def test_no_sheet_ends_with_a_heading_or_the_caption_of_a_table(
    printed: Printed, paper: str
) -> None:
    for sheet in sheets(printed.files[paper]):
        for title in map(words, (*printed.headings, *printed.captions)):
            assert words(sheet)[-len(title) :] != title


def test_fail_is_printed_in_a_strong_colour(browser: Browser, tmp_path: Path) -> None:
    report = tmp_path / "report.html"
    report.write_text(composed(recording(run("hotplug-limp")))[0].html(), encoding="utf-8")
    browser.open(report, 1280)
    file = print_to(tmp_path / "report.pdf", browser, "A4")
    boxes = output("pdftotext", "-bbox", "-l", "1", file, "-").decode()
    sheet = Image.open(io.BytesIO(output("pdftoppm", "-gray", "-r", "288", "-l", "1", file)))
    for word in ("FAIL", "fell"):  # The verdict and its reason.
        box = re.findall(rf"<word (.*)>{word}</word>", boxes)[0]
        left, top, right, bottom = (4 * float(pt) for pt in re.findall(r'"(.*?)"', box))
        assert np.asarray(sheet.crop((left, top, right, bottom))).min() < 100
