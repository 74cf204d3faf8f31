"""Each check with ideal and typical parts can fail, and its warning names the joint."""

import pytest
from msgspec.structs import replace

from decmesh.metrics.posture import foot_margin
from decmesh.scenario.load import load
from decmesh.tuning import parts_verdicts, standing
from decmesh.tuning.cost import simulate
from decmesh.tuning.parts import parts_penalty
from decmesh.tuning.parts_verdicts import verify_parts
from decmesh.tuning.standing import Verification

pytestmark = pytest.mark.slow

NEEDS_IDEAL_PARTS = "board.knee.servo.kd_nm_s_rad=35"


def verdicts_on(name, *overrides):
    return verify_parts(load(name, list(overrides)), Verification(max_s=1.0))


def test_gains_that_need_ideal_parts_are_reported_and_penalised():
    ideal, typical = verdicts_on("paper", NEEDS_IDEAL_PARTS).values()
    assert (ideal.stands, ideal.stands_on_free_foot, ideal.warnings) == (True, True, ())
    assert (typical.stands, typical.stable_with_elections) == (False, False)
    assert "knee oscillates" in typical.warnings[0]
    assert parts_penalty(load("paper", [NEEDS_IDEAL_PARTS])) > 1.0
    assert parts_penalty(load("paper")) == 1.0


def test_a_foot_that_slips_only_when_it_is_free_is_reported(monkeypatch):
    paper, verification = load("paper"), Verification(max_s=1.0)
    on_ice = replace(paper, run=replace(paper.run, ground_friction=0.01))
    monkeypatch.setattr(foot_margin, "SLIDING_FACTOR", 100.0)  # Else the fixed foot shows it too.
    ideal = verify_parts(on_ice, verification)["ideal"]
    assert (ideal.stands, ideal.stands_on_free_foot) == (True, False)
    assert "under ankle" in ideal.warnings[0]


def test_no_run_is_repeated_and_forks_give_the_same_verdicts(monkeypatch):
    paper, verification, runs = load("paper"), Verification(max_s=0.2), []
    in_forks = verify_parts(paper, Verification(max_s=0.2, processes=2))
    monkeypatch.setattr(standing, "simulate", lambda *run: runs.append(run) or simulate(*run))
    assert verification.standing(paper).stands
    assert verify_parts(paper, verification) == in_forks
    assert verification.run_problems([paper]) == [()]
    assert len(runs) == 4  # Two sets of parts, each on the fixed and on the free foot.


def test_without_mujoco_the_free_foot_has_no_verdict(monkeypatch):
    monkeypatch.setattr(parts_verdicts, "find_spec", lambda _name: None)
    typical = verdicts_on("paper", "failsafe.mode=fail-operational")["typical"]
    assert (typical.stands, typical.stands_on_free_foot) == (True, None)
    assert typical.stable_with_cuts
