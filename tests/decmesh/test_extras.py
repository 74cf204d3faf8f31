"""Hints for optional dependencies work although decmesh is not on PyPI."""

import shlex
import tomllib
from pathlib import Path

import pytest

from decmesh.extras import REQUIREMENTS, missing_extra
from protocol.process.exit_codes import ExitCode

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize("extra", REQUIREMENTS)
def test_hint_installs_the_requirements_of_the_extra(extra: str) -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    error = missing_extra(extra, "--feature")
    problem, _, arguments = str(error).partition("pip install")
    assert shlex.split(arguments) == project["optional-dependencies"][extra]
    assert "--feature" in problem
    assert error.code == ExitCode.BAD_INPUT
