"""The guides stay short, and quote no development command: their reader may have no checkout."""

import re

import pytest

from tests.docs.documents import CHAPTERS, GUIDE_PAGES, text_of

GUIDES = [page.name for page in GUIDE_PAGES]
WORDS_MAX = 15_000
"""About an hour of reading, counted as by `wc -w`."""
DEVELOPMENT_COMMAND = re.compile(
    r"-m\s+tests\.[\w.]+"
    r"|\b(?:python3?|pytest)\s+(?:-\S+\s+)*tests/[\w./]*"
    r"|\bmake\s+(?:bench|test)\b"
)


def test_the_index_lists_the_guides_first_and_begins_with_the_three_uses() -> None:
    table = text_of(CHAPTERS / "README.md").partition("**Look-up**")[0]
    listed = re.findall(r"\]\(([^)]+\.md)\) \|", table)
    assert listed[:3] == ["start.md", "faults.md", "rounds.md"]
    assert sorted(listed) == GUIDES


def test_the_guides_can_be_read_in_an_hour() -> None:
    words = sum(len(text_of(page).split()) for page in GUIDE_PAGES)
    assert words <= WORDS_MAX, "move details to the reference, and link to them"


@pytest.mark.parametrize("guide", GUIDES)
def test_guide_quotes_no_development_command(guide: str) -> None:
    commands = DEVELOPMENT_COMMAND.findall(text_of(CHAPTERS / guide))
    assert not commands, "move the command and its table to a results page, and link to it"


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("sudo .venv/bin/python -m tests.bench.outages", True),
        ("`python -m\ntests.sim`", True),
        ("pytest -q tests/protocol", True),
        ("`make bench`", True),
        ("make run", False),
        ("decmesh test tests/robot.toml", False),
    ],
)
def test_development_commands_are_recognised(text: str, expected: bool) -> None:
    assert bool(DEVELOPMENT_COMMAND.search(text)) == expected
