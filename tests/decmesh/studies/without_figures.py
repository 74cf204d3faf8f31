"""Commands for the tests that look at no figure, which takes longer than a small study."""

from pathlib import Path

import pytest
from typer.testing import CliRunner, Result

from decmesh.cli.application import app

FIGURE_WRITERS = {
    "study": ["decmesh.cli.study_scenario.save_figure"],
    "measure": [
        "decmesh.studies.consensus.figure.consensus_figure",
        "decmesh.studies.consensus.comparison_figure.comparison_figure",
        "decmesh.studies.consensus.exact.figure.exact_figure",
    ],
}


def without_figures(command: str, *arguments: str | Path) -> Result:
    """Run `study` or `measure consensus` in this process. Errors that `main` prints are raised."""
    with pytest.MonkeyPatch.context() as patch:
        for writer in FIGURE_WRITERS[command]:
            patch.setattr(writer, lambda *_, **__: [])
        return CliRunner().invoke(app, [command, *map(str, arguments)], catch_exceptions=False)
