"""What holds for the whole test suite."""

import gc
import os
import re
from pathlib import Path

import pytest

from decmesh.__main__ import YOUNG_OBJECTS_MAX

# As the command line has it; here every core has tests of its own.
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
gc.set_threshold(YOUNG_OBJECTS_MAX)


def pytest_collection_finish() -> None:
    """Spare the cycle collector all libraries and tests: they stay."""
    gc.freeze()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--rewrite-transcripts",
        action="store_true",
        help="write tests/transcripts/*.txt anew from what happens now; look at the difference",
    )


OF_A_WHOLE_FILE = re.compile(
    rb"^pytestmark = .*pytest\.mark\.(slow|processes|sampling)", re.MULTILINE
)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Do not even load the files that `make check` leaves out: to load one takes a while."""
    if "not slow" not in config.getoption("markexpr") or collection_path.suffix != ".py":
        return None
    return bool(OF_A_WHOLE_FILE.search(collection_path.read_bytes())) or None


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark what can be known of a test from where it lies and how it is made."""
    for item in items:
        if "system" in item.path.parts:
            item.add_marker("processes")
        if getattr(getattr(item, "obj", None), "is_hypothesis_test", False):
            item.add_marker("sampling")
