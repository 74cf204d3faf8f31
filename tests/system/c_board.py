"""Builds the standalone C board with each Zenoh library that is installed."""

import os
import shutil
import subprocess

import pytest

PACKAGES = {"ZENOH_C": "zenohc", "ZENOH_PICO": "zenohpico"}
"""The Makefile's variable for each library, and its name in pkg-config."""


def prefix_of(library):
    if library in os.environ or shutil.which("pkg-config") is None:
        return os.environ.get(library, "")
    argv = ["pkg-config", "--variable=prefix", PACKAGES[library]]
    return subprocess.run(argv, capture_output=True, text=True, check=False).stdout.strip()


@pytest.fixture(scope="module", params=PACKAGES)
def program(request, tmp_path_factory):
    """Build the board and return its path, which is named after the library."""
    library, prefix = request.param, prefix_of(request.param)
    if not prefix:
        pytest.skip(f"{PACKAGES[library]} is not installed; set {library} to its prefix")
    path = tmp_path_factory.mktemp("board") / library
    variables = dict.fromkeys(PACKAGES, "") | {library: prefix, "BOARD_OUT": path}
    argv = ["make", "board", *(f"{name}={value}" for name, value in variables.items())]
    result = subprocess.run(argv, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stderr
    return path


def security(program):
    return "rig.security=" + ("open" if program.name == "ZENOH_PICO" else "secret")
