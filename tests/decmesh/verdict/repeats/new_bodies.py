"""The scenarios of `decmesh new`, for the tests that need only the file."""

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.tuning import parts_verdicts


def new_body(folder, *options):
    """Write a body and return its path, without the slow verification on the free foot."""
    file = str(folder / "body.toml")
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(parts_verdicts, "find_spec", lambda _name: None)
        assert CliRunner().invoke(app, ["new", *options, "--out", file]).exit_code == 0
    return file
