"""A free foot that tips, lifts or slips gives a verdict."""

import pytest

from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh import recordings

pytest.importorskip("mujoco")

FREE, SHORT = "run.engine=mujoco", "run.duration_s=0.8"
PUSH = 'event=[{at_s=0.1, do="push", segment="%s", force_n=%d, duration_s=0.1}]'
LIFT = (
    'event=[{at_s=0.1, do="wrench", segment="trunk", point_m=0.25, up_n=600,'
    ' stimulus={kind="raised-cosine", out_s=0.1, hold_s=0.05}}]'
)


@pytest.mark.slow
def test_a_flat_free_foot_needs_the_sole_of_a_fixed_one():
    free, fixed = recordings.run("paper", SHORT, FREE), recordings.run("paper", SHORT)
    assert RunAnalysis(free).sole_needed == pytest.approx(RunAnalysis(fixed).sole_needed, abs=2e-3)
    assert RunAnalysis(free).summary["verdicts"] == []


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ([PUSH % ("trunk", -150)], {"fall", "sole-exceeded"}),
        ([LIFT], {"sole-exceeded"}),
        ([PUSH % ("shank", 40), "run.ground_friction=0.01"], {"foot-slip"}),
    ],
)
def test_a_moving_foot_gives_a_verdict(settings, expected):
    run = recordings.run("paper", SHORT, FREE, "board.*.initial_deg=0", *settings)
    assert {verdict["kind"] for verdict in RunAnalysis(run).summary["verdicts"]} >= expected


@pytest.mark.slow
def test_a_free_foot_that_only_rocks_on_its_edge_passes():
    push = "event=[{at_s=3, do='push', segment='trunk', force_n=-60}]"
    run = RunAnalysis(recordings.run("paper", "run.duration_s=5", FREE, push))
    assert not run.verdicts
    assert run.measure("sole_margin_cm") == 0.0
