"""The option that an inconclusive study recommends passes a robot that `test` passes."""

import re
from pathlib import Path

import pytest

from tests.commands import decmesh


@pytest.mark.slow
def test_the_recommended_gate_accepts_elections_that_fail_under_loss(tmp_path: Path) -> None:
    study = (
        "study",
        "lossy",
        "--seeds",
        "1",
        "--workers",
        "1",
        "--measure",
        "agreed",
        "--out",
        "out",
    )
    advice = re.search(r"fall,\s+add\s+(--\S+)\s+(\S+)", decmesh(*study, cwd=tmp_path).stdout)
    assert advice
    gated = decmesh(*study, *advice.groups(), cwd=tmp_path)
    assert (gated.returncode, "Verdict: PASS" in gated.stdout) == (0, True)
