"""Generated files match the current output of their generators."""

from pathlib import Path

import pytest

from deploy.codegen.c_tables import wire_tables
from deploy.codegen.files import files
from deploy.codegen.regions import ROOT

FILES = files()
VECTORS = ROOT / "protocol" / "vectors"


def test_c_tables_match_the_wire_declarations() -> None:
    header = ROOT / "module_agent" / "c" / "wire_tables.h"
    assert header.read_text(encoding="utf-8") == wire_tables()


@pytest.mark.slow
@pytest.mark.parametrize("path", FILES, ids=str)
def test_generated_file_is_up_to_date(path: Path) -> None:
    """Run `make docs` to regenerate. The last bits of a sine differ between C libraries."""
    assert (ROOT / path).read_text(encoding="utf-8") == FILES[path]()


def test_no_obsolete_vector_remains() -> None:
    assert {path.relative_to(ROOT) for path in VECTORS.iterdir()} <= set(FILES)
