"""Step boards in a folder, as a user has them."""

import shutil

import pytest

from module_agent.mcu.cache import CACHE
from module_agent.step.templates import write_template

needs_compiler = pytest.mark.skipif(not shutil.which("cc"), reason="needs a C compiler")


@pytest.fixture
def _private_cache(monkeypatch, tmp_path_factory):
    """For a test that touches or damages built files, which other workers may be using."""
    monkeypatch.setenv(CACHE, str(tmp_path_factory.mktemp("private") / "cache"))


@pytest.fixture
def project(tmp_path):
    """A folder with the minimal template."""
    write_template("minimal", tmp_path / "my board")
    return tmp_path / "my board"
