"""Configuration of the whole test suite."""

import gc
import os
import re
from pathlib import Path

import pytest

from decmesh.__main__ import YOUNG_OBJECTS_MAX

# One BLAS thread, as in the command line; tests already run on every core.
os.environ.setdefault("OPENBLAS_NUM_THREADS", "1")
gc.set_threshold(YOUNG_OBJECTS_MAX)


def pytest_collection_finish() -> None:
    """Exclude the imported libraries and tests from garbage collection, since they stay alive."""
    gc.freeze()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption(
        "--rewrite-transcripts",
        action="store_true",
        help="rewrite tests/transcripts/*.txt from the current output; review the diff",
    )


SLOW_FILE_MARKER = re.compile(
    rb"^pytestmark = .*pytest\.mark\.(slow|processes|sampling)", re.MULTILINE
)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Skip importing the files that `make check` deselects entirely, to save collection time."""
    if "not slow" not in config.getoption("markexpr") or collection_path.suffix != ".py":
        return None
    return bool(SLOW_FILE_MARKER.search(collection_path.read_bytes())) or None


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Add the markers that follow from a test's folder or from its use of Hypothesis."""
    for item in items:
        if "system" in item.path.parts:
            item.add_marker("processes")
        if getattr(getattr(item, "obj", None), "is_hypothesis_test", False):
            item.add_marker("sampling")
