"""`Result.status`, and the runs that get a follow-up in Python."""

import pytest

import decmesh

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]
LATE = {"run.duration_s": 1, "event": [{"at_s": 0.95, "do": "unplug", "joint": "knee"}]}


@pytest.mark.parametrize("name", ["tour", "lossy", "biped"])
def test_elections_that_an_injected_fault_disturbs_pass(name):
    assert decmesh.run(name).status == "pass"


@pytest.mark.parametrize("processes", [False, pytest.param(True, marks=pytest.mark.processes)])
@pytest.mark.parametrize(("follow_up", "status"), [(False, "inconclusive"), (None, "fail")])
def test_custom_code_gets_a_follow_up_by_default(tmp_path, processes, follow_up, status):
    result = decmesh.run("hysteresis", set=LATE, follow_up=follow_up, processes=processes)
    saved = decmesh.load(result.save(tmp_path))
    assert (result.status, result.summary["status"], saved.status) == (status, status, status)
    assert not result.fell


@pytest.mark.parametrize(("duration_s", "status"), [(0.02, "pass"), (10, "fail")])
def test_the_follow_up_ends_an_outage_from_do(duration_s, status):
    robot = decmesh.Robot("paper", set={"run.duration_s": 2})
    robot.step(1990)
    robot.do("unplug", joint="knee", duration_s=duration_s)
    robot.step(10)
    assert robot.result().status == status
