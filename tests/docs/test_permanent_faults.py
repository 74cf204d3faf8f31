"""The README's statement on permanent faults, as claims about `paper` on a free foot.

Confirming them takes 3,500 runs, so this makes only those of the first pass: each cut and each
detectable sensor fault begins where the robot moves most, and never ends.
"""

import pytest

import decmesh
from tests.decmesh.emulation import needs_mujoco

pytestmark = [needs_mujoco, pytest.mark.slow, pytest.mark.processes]
pytestmark += [pytest.mark.usefixtures("_forked_workers")]

ROBOT = {"run.engine": "mujoco", "failsafe.mode": "fail-operational", "run.duration_s": 2}


def stress(claim, runs, folder):
    return decmesh.stress("paper", set=ROBOT, tolerate=claim, runs=runs, out=folder, workers=1)


@pytest.mark.parametrize(("kind", "runs"), [("cut", 8), ("sensor", 44)])
def test_paper_stands_through_a_permanent_cut_or_detectable_sensor_fault(kind, runs, tmp_path):
    result = stress(f"{kind}=permanent", runs, tmp_path)
    (claim,) = result.claims
    assert not result.has_findings
    assert (claim.runs, claim.tested_limit) == (runs - 2, float("inf"))
    assert [each for each in result.untested if each.reason != "not-searched"] == []


def test_paper_falls_after_a_fault_that_no_board_can_detect(tmp_path):
    (claim,) = stress("sensor-delayed hip.imu=permanent", 3, tmp_path).claims
    assert claim.status == "fails"
    assert "fall" in claim.finding.kinds
