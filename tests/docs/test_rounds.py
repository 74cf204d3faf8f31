"""The examples of "Rounds and latency" and its reference pages print the documented output."""

from pathlib import Path

import pytest

from tests.docs.documents import (
    CHAPTERS,
    blocks,
)
from tests.docs.shell import check_session

pytestmark = pytest.mark.slow


def test_bus_example_prints_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(CHAPTERS / "reference/networks.md")[0], tmp_path)
