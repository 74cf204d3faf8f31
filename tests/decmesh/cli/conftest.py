"""Fixtures of the command line's tests."""

import pytest


@pytest.fixture
def _no_paper_figures(monkeypatch: pytest.MonkeyPatch) -> None:
    """Save the nine figure files of a `decmesh paper` in this process."""
    module = "decmesh.plots.experiment_files"
    monkeypatch.setattr(f"{module}.can_render_in_advance", lambda _scenario: False)
    monkeypatch.setattr(f"{module}.write_experiment_figures", lambda *_: [])
