"""A study passes a robot that `test` passes, and needs no further option for that."""

from pathlib import Path

import pytest

from tests.commands import decmesh


@pytest.mark.slow
def test_a_study_accepts_elections_that_fail_under_loss(tmp_path: Path) -> None:
    study = "study", "lossy", "--seeds=1", "--workers=1", "--measure=agreed", "--out=out"
    plain = decmesh(*study, cwd=tmp_path)
    assert "failed-elections" in plain.stdout
    assert (plain.returncode, "Runs: 1 pass" in plain.stdout) == (0, True)
    gated = decmesh(*study, "--require", "fell==0", cwd=tmp_path)
    assert (gated.returncode, "Verdict: PASS" in gated.stdout) == (0, True)
