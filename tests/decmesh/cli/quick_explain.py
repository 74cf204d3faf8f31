"""`decmesh explain` for the tests of its hints, which do not depend on the duration of a cause."""

from contextlib import chdir
from pathlib import Path

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.tolerance.explanation.search import CauseSearch


def explain_without_shortening(run: str, folder: Path) -> str:
    """Return the standard output. `--runs` also saves runs, but leaves none for the hints."""
    with pytest.MonkeyPatch.context() as patch, chdir(folder):
        for bisection in ("_shorten", "_look_for_pass"):
            patch.setattr(CauseSearch, bisection, lambda _search, _cause: None)
        result = CliRunner().invoke(app, ["explain", run], catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return result.stdout
