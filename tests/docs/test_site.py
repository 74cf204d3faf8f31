"""The site's configuration, on a small manual. `make site` builds the real one."""

import subprocess
import sys
from pathlib import Path

import pytest

import decmesh
from tests.docs.documents import ROOT, text_of

pytestmark = pytest.mark.slow

BROKEN = {
    "no-page": "[a](no-page.md)",
    "no-anchor": "[a](README.md#no-anchor)",
    "no-local-anchor": "[a](#no-local-anchor)",
    "no-file.c": "[a](../../code/no-file.c)",
    "no-image.png": "![a](no-image.png)",
}
FILES = {
    "README.md": "# Home\n[file](code/board.c) [folder](code) [a](deploy/docs/guide.md#guide)\n",
    "code/board.c": "// <script>board\n",
    "deploy/docs/README.md": (
        "# Manual\n| | Page |\n|-|-|\n| **Start** | [First](guide.md) |\n"
        "| | [Rules](reference/README.md) |\n"
    ),
    "deploy/docs/guide.md": "\n\n".join(["# Guide", *BROKEN.values()]),
    "deploy/docs/reference/README.md": "# Rules\n| Page |\n|-|\n| [Second](rule.md) |\n",
    "deploy/docs/reference/rule.md": "# Rule\n",
    "deploy/docs/unlisted.md": "# Unlisted\n",
    "deploy/site/python-reference.rst": "Python\n======\n\n.. automodule:: decmesh\n",
}


@pytest.fixture(scope="module")
def build(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, list[str]]:
    """Return the site's folder and the warnings."""
    source, site = tmp_path_factory.mktemp("source"), tmp_path_factory.mktemp("site")
    for name, text in FILES.items():
        (source / name).parent.mkdir(parents=True, exist_ok=True)
        (source / name).write_text(text, encoding="utf-8")
    command = [sys.executable, "-m", "sphinx", "-qW", "-c", "deploy/site", source, site]
    child = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert child.returncode == 1, child.stderr
    return site, child.stderr.splitlines()


def test_each_broken_link_and_unlisted_page_is_reported(build) -> None:
    _, warnings = build
    problems = [*BROKEN, "unlisted.md"]
    assert [name for name in problems if not any(name in line for line in warnings)] == []
    assert len(warnings) == len(problems), warnings


def test_the_sidebar_follows_the_table_of_pages(build) -> None:
    site, _ = build
    assert 'href="deploy/docs/guide.html">First<' in text_of(site / "README.html")
    assert (
        'toctree-l2"><a class="reference internal" href="deploy/docs/reference/rule.html"'
        in text_of(site / "README.html")
    )


def test_linked_source_files_are_part_of_the_site(build) -> None:
    site, _ = build
    assert 'href="source/code/board.c.html"' in text_of(site / "README.html")
    assert "&lt;script&gt;board" in text_of(site / "source/code/board.c.html")
    assert 'href="code/board.c"' in text_of(site / "source/code.html")
    assert text_of(site / "source/code/board.c") == FILES["code/board.c"]


def test_the_reference_has_every_public_name(build) -> None:
    site, _ = build
    page = text_of(site / "deploy/site/python-reference.html")
    names = [*decmesh.__all__, "Scenario.save", "Robot.step"]
    assert [name for name in names if f'id="decmesh.{name}"' not in page] == []
