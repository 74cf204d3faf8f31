"""Files that are made from the reference are as it makes them now."""

from pathlib import Path

import pytest

from deploy.codegen.c_tables import wire_tables
from deploy.codegen.files import files
from deploy.codegen.regions import ROOT

FILES = files()
VECTORS = ROOT / "protocol" / "vectors"


def test_the_tables_in_c_are_those_of_the_wire() -> None:
    header = ROOT / "module_agent" / "c" / "wire_tables.h"
    assert header.read_text(encoding="utf-8") == wire_tables()


@pytest.mark.slow
@pytest.mark.parametrize("path", FILES, ids=str)
def test_a_file_is_as_it_is_made(path: Path) -> None:
    """`make docs` renews it. The last bits of a sine differ between C libraries."""
    assert (ROOT / path).read_text(encoding="utf-8") == FILES[path]()


def test_no_vector_is_left_over() -> None:
    assert {path.relative_to(ROOT) for path in VECTORS.iterdir()} <= set(FILES)
