"""Fixtures shared by the board tests."""

from pathlib import Path

import pytest

from tests.module_agent.c_board import SANITIZED, compile_board


@pytest.fixture(scope="session")
def sanitized(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The C board, built with the address and undefined-behaviour sanitizers."""
    return compile_board(tmp_path_factory.mktemp("c"), *SANITIZED)
