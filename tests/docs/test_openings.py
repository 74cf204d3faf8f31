"""Every guide opens with a command and its output, and every long page has a contents list."""

import re
from pathlib import Path

import pytest

from deploy.codegen.regions import REGION
from tests.docs.documents import CHAPTERS, FENCE, Block, session, text_of

PAGES = sorted(CHAPTERS.glob("*.md"))
REFERENCES = {
    "README",
    "architecture",
    "commands",
    "compatibility",
    "fault-reference",
    "firmware-reference",
    "formats",
    "public-robots",
    "semantics",
    "stress-method",
    "tolerance-results",
    "two-legs-reference",
    "validation",
}
GUIDES = [page for page in PAGES if page.stem not in {*REFERENCES, "tutorial"}]
"""The tutorial opens with the installation. `test_blocks.py` compares all of its output."""
INTRODUCTION_LINES_MAX = 12
LINES_WITHOUT_CONTENTS_MAX = 300


def opens_with_command_and_output(text: str) -> bool:
    """Return whether the first block comes early, and shows a command or program with output."""
    text = REGION.sub("", text)
    fences = list(FENCE.finditer(text))
    if not fences or text.count("\n", 0, fences[0].start()) > INTRODUCTION_LINES_MAX:
        return False
    first, *others = (Block(fence["kind"], fence["text"], None) for fence in fences)
    steps = session(first) or [first, *others[:1]]
    return steps[0].kind in {"bash", "python"} and any(
        step.kind == "text" and re.search(r"\w", step.text) for step in steps
    )


@pytest.mark.parametrize("page", GUIDES, ids=lambda page: page.stem)
def test_guide_opens_with_a_command_and_its_output(page: Path) -> None:
    assert opens_with_command_and_output(text_of(page))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("```console\n$ decmesh run\nResult\n```\n", True),
        ("```bash\ndecmesh run\n```\n\n```text\nResult\n```\n", True),
        ("```python\nprint(1)\n```\n\n```text\n1\n```\n", True),
        ("Only rules.\n", False),
        ("```console\n$ decmesh run\n…\n```\n", False),
        ("```bash\ndecmesh run\n```\n\n```toml\n[run]\n```\n", False),
        ("```toml\n[run]\n```\n\n```console\n$ decmesh run\nResult\n```\n", False),
        ("A rule.\n" * 20 + "```console\n$ decmesh run\nResult\n```\n", False),
    ],
)
def test_an_opening_needs_both_command_and_output(text: str, expected: bool) -> None:
    assert opens_with_command_and_output(text) == expected


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.stem)
def test_long_page_has_a_contents_list(page: Path) -> None:
    text = text_of(page)
    assert text.count("\n") <= LINES_WITHOUT_CONTENTS_MAX or "<!-- generated: contents -->" in text
