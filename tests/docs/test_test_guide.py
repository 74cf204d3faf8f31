"""The commands of "Test a robot" and "Make it survive" print the documented output."""

from pathlib import Path

import pytest

from tests.docs.documents import (
    CHAPTERS,
    Block,
    blocks,
    session,
)
from tests.docs.shell import check_session

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("block", list(filter(session, blocks(CHAPTERS / "test.md"))))
def test_verdict_examples_print_the_documented_output(block: Block, tmp_path: Path) -> None:
    check_session(block, tmp_path)


def test_spare_link_example_prints_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(CHAPTERS / "survive.md")[0], tmp_path)
