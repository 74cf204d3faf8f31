"""Every guide opens with a command and its output."""

import re
from pathlib import Path

import pytest

from tests.docs.documents import FENCE, GUIDE_PAGES, Block, session, text_of

GUIDES = [page for page in GUIDE_PAGES if page.stem != "start"]
"""`start.md` opens with the installation. `test_start.py` compares all of its output."""
INTRODUCTION_LINES_MAX = 12
TABLE_ROW = re.compile(r"^\|.*\n", re.MULTILINE)
"""A guide may begin with a table of choices."""


def opens_with_command_and_output(text: str) -> bool:
    """Return whether the first block comes early, and shows a command or program with output."""
    text = TABLE_ROW.sub("", text)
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
