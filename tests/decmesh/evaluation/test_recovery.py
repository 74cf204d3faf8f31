"""The early end of runs that have returned to the fault-free motion."""

from functools import cache

import pytest

from decmesh.evaluation.recovery import can_end_early, checkpoints, run_until_recovered
from decmesh.recording.trajectory import Simulation, simulated
from decmesh.scenario.load import load

UPRIGHT = ["run.duration_s=2.5", "board.*.initial_deg=0"]
CUT = '{at_s=0.1, do="cut", link="knee-hip", duration_s=0.1}'


@cache
def fault_free():
    return checkpoints(simulated(load("paper", UPRIGHT)))


def run_with(*events):
    scenario = load("paper", [*UPRIGHT, f"event=[{', '.join(events)}]"])
    return run_until_recovered(Simulation(scenario), 200, fault_free()).trajectory


@pytest.mark.slow
def test_a_run_ends_one_second_after_a_harmless_fault():
    run = run_with(CUT)
    assert run.ending == "cut off"
    assert 1100 <= run.ticks <= 1300


@pytest.mark.slow
def test_a_run_waits_for_the_last_event():
    assert run_with(CUT, '{at_s=2.0, do="push", segment="trunk", force_n=1.0}').ticks == 2500


@pytest.mark.slow
def test_a_body_that_balances_without_a_board_has_not_recovered():
    run = run_with('{at_s=0.1, do="unplug", joint="knee"}')
    assert (run.ending, run.ticks) == ("complete", 2500)


@pytest.mark.slow
def test_a_run_that_stays_off_the_fault_free_motion_continues():
    run = run_with('{at_s=0.1, do="reference", joint="hip", reference_deg=5.0}')
    assert (run.ending, run.ticks) == ("complete", 2500)


@pytest.mark.slow
def test_a_run_does_not_end_while_the_fault_free_robot_has_yet_to_move():
    scenario, expected = load("paper", [*UPRIGHT, f"event=[{CUT}]"]), fault_free()
    moved = tuple(value + 0.5 for value in expected[-1])
    assert (
        run_until_recovered(Simulation(scenario), 200, (*expected[:-1], moved)).trajectory.ticks
        == 2500
    )


def test_requirements_and_custom_code_need_whole_runs():
    scenarios = load("paper"), load("paper", ['require=["fell == 0"]']), load("computed-torque")
    assert [*map(can_end_early, scenarios)] == [True, False, False]
