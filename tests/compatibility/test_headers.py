"""A project's copy of a released `decmesh.h` does not count as a header of the user."""

from pathlib import Path

import pytest

from module_agent.step.build import source_sha256
from module_agent.step.sources import read_sources
from tests.module_agent.step.projects import _cache, needs_compiler  # noqa: F401

RELEASED = Path(__file__).with_name("programs") / "decmesh_0_5_0.h"


@needs_compiler
@pytest.mark.slow
@pytest.mark.parametrize("edit", [b"", b"#define MINE 1\n"])
def test_only_an_edited_copy_that_the_compiler_finds_changes_the_hash(tmp_path, edit):
    (tmp_path / "api").mkdir()
    (tmp_path / "api/decmesh.h").write_bytes(RELEASED.read_bytes() + edit)
    (tmp_path / "board.c").write_text('#define API "api/decmesh.h"\n#include API\n')
    sources = read_sources(tmp_path / "board.c")
    assert (source_sha256(sources, None) != sources.sha256) == bool(edit)
