"""The indices and errors of a run follow its references, and its true angles."""

from math import radians

import numpy as np
import pytest

import decmesh
from decmesh.metrics.posture.indices import Variable, all_indices, indices
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh.recordings import run

TIMES_S = np.arange(8) / 100


def indices_of(values_deg, *changes):
    variable = Variable("TS", 0.0, np.radians(values_deg))
    steps = [(time_s, radians(reference_deg)) for time_s, reference_deg in changes]
    return all_indices(TIMES_S, [variable], [steps], stood=True)["TS"]


def reference(at_s, joint, reference_deg):
    return f'{{at_s={at_s}, do="reference", joint="{joint}", reference_deg={reference_deg}}}'


@pytest.mark.parametrize(("first_deg", "overshoot_deg"), [(-1, 2), (-3, 3)])
def test_the_overshoot_is_the_largest_and_the_times_are_the_last(first_deg, overshoot_deg):
    found = indices_of([4, first_deg, 0, 0, 9.5, 12, 10, 10], (0.025, 10))
    assert found == pytest.approx((overshoot_deg, 0.025, 0.015, 0.035, 0.025))


@pytest.mark.parametrize(
    "changes", [[(0.03, 0)], [(0.075, 5)], [(0.031, 5), (0.032, 0)]], ids=["same", "late", "undone"]
)
def test_a_change_that_no_sample_sees_is_no_step(changes):
    values_deg = [4, 2, -1, 0.5, 0, 0, 0, 0]
    expected = indices(TIMES_S, Variable("TS", 0.0, np.radians(values_deg)))
    assert indices_of(values_deg, *changes) == expected


def check_step(found, values_deg, at_s, reference_deg):
    """Compare the indices of a forward step with the angles in every tenth tick."""
    after_deg = values_deg[round(1000 * at_s) : 10_000 : 10]
    assert found.rise_s == pytest.approx(np.argmax(after_deg >= reference_deg) / 100)
    assert found.rise_s > 0.1
    assert found.overshoot_deg == pytest.approx(after_deg.max() - reference_deg)


@pytest.mark.slow
@pytest.mark.parametrize("side", ["", "left_", "right_"])
def test_an_event_changes_the_indices_of_only_its_variable(side):
    settings = "run.duration_s=8", f"body.legs={1 + bool(side)}", "election.enabled=false"
    if side:
        pytest.importorskip("mujoco")
    events = [reference(5, f"{each}hip", 20) for each in (("left_", "right_") if side else ("",))]
    moved = RunAnalysis(run("paper", *settings, f"event=[{', '.join(events)}]"))
    leg = moved.legs[side[:-1]] if side else moved
    trunk_deg = np.degrees(leg.trajectory.orientations_rad[:, 2])
    rise_s = np.argmax(trunk_deg[5000::10] >= 18 + 0.1 * trunk_deg[5000]) / 100
    queued_s = 0.001 * (side == "right_")  # The plant executes one command per tick.
    assert leg.indices["TS"].rise_90_s == pytest.approx(rise_s - queued_s)
    assert leg.indices["TS"] == moved.indices[f"{side}TS"]
    for variable in leg.variables[1:]:
        assert leg.indices[variable.name] == indices(leg.samples.times_s, variable)


@pytest.mark.slow
def test_a_live_command_is_a_step():
    robot = decmesh.Robot("paper", set={"run.duration_s": 10})
    robot.step(5000)
    robot.do("reference", joint="hip", reference_deg=30)
    robot.step(5000)
    result = robot.result()
    trunk_deg = np.degrees(result.ticks.angles_rad.sum(axis=1))
    check_step(result.indices["TS"], trunk_deg, 5.0, 30)


@pytest.mark.slow
def test_an_undriven_module_has_its_true_error_and_an_empty_socket_has_none():
    plug = '{at_s=1, do="plug", joint="neck", module="head"}'
    blind = '{at_s=4, do="sensor", joint="neck", fault="off"}'
    dropped = RunAnalysis(run("add-module", f"event=[{plug}, {reference(2, 'neck', 10)}, {blind}]"))
    head_deg = np.degrees(dropped.trajectory.angles_rad[4500:-1].sum(axis=1))
    assert np.ptp(head_deg) > 90
    assert dropped.measure("neck.error_deg[4.5s..]") == pytest.approx(np.abs(head_deg - 10).max())
    assert ("off-reference", "neck") in {(each.kind, each.joint) for each in dropped.verdicts}
    for quantity in "error_deg", "travel_deg", "speed_deg_s":
        assert dropped.measure(f"neck.{quantity}[..1s]") is None
