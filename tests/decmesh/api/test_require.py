"""`Result.require`: its arguments, and events from `Robot.do` that have not started."""

import pytest

import decmesh

SETTINGS = {"run.duration_s": 0.3, "require": ["fell == 0"]}


@pytest.mark.parametrize(
    ("what", "keys"),
    [
        ("unplug", {"joint": "hip"}),
        ("loss", {"loss": 0.1, "duration_s": 0.1}),
        ("push", {"segment": "trunk", "force_n": 1.0}),
    ],
)
def test_requirements_are_untested_until_an_event_has_started(what, keys):
    robot = decmesh.Robot("paper", set=SETTINGS)
    robot.step(30)
    robot.do(what, at_s=0.04, **keys)
    robot.step(40)
    early = robot.result()
    robot.step()
    with pytest.warns(UserWarning, match="did not reach its end"):
        robot.result().require()
    with pytest.warns(UserWarning, match="did not reach its end"):
        early.require("fell == 0")
    with pytest.raises(AssertionError, match=r"untested: the event at 0\.07 s"):
        early.require()


def test_an_equal_event_does_not_count_for_a_later_one():
    robot = decmesh.Robot("paper", set=SETTINGS)
    for at_s in (0.1, 0.0):
        robot.do("push", segment="trunk", force_n=1.0, at_s=at_s)
    robot.step(50)
    with pytest.raises(AssertionError, match=r"the event at 0\.1 s"):
        robot.result().require()


def test_a_late_event_is_rejected_with_the_time_that_remains():
    robot = decmesh.Robot("paper", set=SETTINGS)
    robot.step(100)
    message = r"at_s: 0\.2 s .* from now .* less than 0\.2 s .*duration_s to 1\.3$"
    with pytest.raises(decmesh.EventError, match=message):
        robot.do("unplug", joint="hip", at_s=0.2)
    robot.do("unplug", joint="hip", at_s=0.199)


def test_requirements_can_be_lists_but_must_be_text():
    result = decmesh.run("paper", set=SETTINGS)
    result.require(["fell == 0"], ("epochs > 1",), "epochs < 9")
    with pytest.raises(AssertionError, match="epochs > 7"):
        result.require(["fell == 0", "epochs > 7"])
    for wrong in (None, 3, b"fell == 0", [True], [["fell == 0"]], {"fell": 0}):
        with pytest.raises(TypeError, match="is not a valid requirement; pass text"):
            result.require(wrong)


def test_a_diverged_run_meets_no_requirement(tmp_path):
    stiff = {"board.hip.servo.kd_nm_s_rad": 3000, "board.hip.servo.torque_limit_nm": 1e9}
    result = decmesh.run("paper", set=SETTINGS | stiff)
    for each in (result, decmesh.load(result.save(tmp_path / "run"))):
        assert each.ending == "diverged"
        assert set(each.measures.values()) == {None}
        assert [entry["met"] for entry in each.summary["requirements"]] == [False]
        with pytest.raises(AssertionError, match="undefined, because the run diverged"):
            each.require("fell == 0")


def test_a_requirement_that_is_met_part_way_reports_that_the_run_is_unfinished():
    robot = decmesh.Robot("paper", set=SETTINGS)
    robot.step(10)
    (result,) = robot.result().requirements
    assert result.met
    assert result.message.endswith("but the run did not reach its end")
