"""Each page of the manual that a message, help text, comment or generated file names exists."""

import re
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.docs.documents import CHAPTERS, ROOT, text_of

PACKAGES = ("deploy", "module_agent", "plant_server", "protocol")
SUFFIXES = {".c", ".h", ".html", ".ipynb", ".js", ".ld", ".py", ".rst", ".toml"}
FOLDERS = (ROOT, CHAPTERS, CHAPTERS / "reference")
"""The starts of paths. Links in the docstrings of keys are copied into the reference."""


def missing_pages(text: str) -> Iterator[str]:
    """Yield the pages and sections that a text names by path or title, and that do not exist."""
    paths = re.findall(r"[\w./-]*\w\.md\b", re.sub(r"https://\S+", "", text))
    paths += [f"deploy/site/{page}.md" for page in re.findall(r":doc:`(\.\./[^`]+)`", text)]
    for path in paths:
        if not any((folder / path).is_file() for folder in FOLDERS):
            yield path
    for title in re.findall(r'"([\w ]+)"\s+in\s+the\s+manual', text):
        if not any(text_of(page).startswith(f"# {title}\n") for page in CHAPTERS.rglob("*.md")):
            yield title
    for title, path in re.findall(r'"([\w ]+)"\s+in\s+([\w/-]+\.md)', text):
        pages = [folder / path for folder in FOLDERS if (folder / path).is_file()]
        if not any(f"# {title}\n" in text_of(page) for page in pages):
            yield title


def sources() -> Iterator[Path]:
    for package in PACKAGES:
        yield from (path for path in (ROOT / package).rglob("*") if path.suffix in SUFFIXES)


@pytest.mark.slow
def test_every_named_page_exists() -> None:
    assert [(path, page) for path in sources() for page in missing_pages(text_of(path))] == []


@pytest.mark.parametrize(
    ("text", "missing"),
    [
        ("See deploy/docs/start.md, and reference/files.md in the manual.", []),
        ('[falls](judging.md#falls); see "Commands" in the manual', []),
        ("See https://example.org/docs/spec.md and gone.md.", ["gone.md"]),
        ("See deploy/docs/formats.md.", ["deploy/docs/formats.md"]),
        ('"Formats" in the\n    manual describes them.', ["Formats"]),
        ('"Tests" in CONTRIBUTING.md, "Tasks" in CONTRIBUTING.md', ["Tasks"]),
        (":doc:`../docs/python`", ["deploy/site/../docs/python.md"]),
    ],
)
def test_missing_pages_are_found(text: str, missing: list[str]) -> None:
    assert list(missing_pages(text)) == missing
