"""A guide quotes no test or benchmark command, because its reader may have no checkout."""

import re

import pytest

from tests.docs.documents import CHAPTERS, text_of

GUIDES = re.findall(
    r"\]\(([^)]+\.md)\) \|", text_of(CHAPTERS / "README.md").partition("**Reference**")[0]
)
"""The pages that the index lists under Start and Guides."""
DEVELOPMENT_COMMAND = re.compile(
    r"-m\s+tests\.[\w.]+"
    r"|\b(?:python3?|pytest)\s+(?:-\S+\s+)*tests/[\w./]*"
    r"|\bmake\s+(?:bench|test)\b"
)


def test_the_index_separates_guides_from_results() -> None:
    assert {"start.md", "your-robot.md", "reference/firmware.md"} <= set(GUIDES)
    assert not {"results/performance.md", "results/tolerance.md"} & set(GUIDES)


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
