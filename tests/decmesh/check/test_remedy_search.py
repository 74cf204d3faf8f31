"""The verdicts and the advice of `check` hold in `test`."""

import json
import re
import shlex

import pytest

import decmesh
from decmesh.check import remedy_search
from decmesh.check.confirmed_check import REFUTED, confirmed_stability
from decmesh.check.text.advice_text import NOT_FOUND, advice_lines, event_notes
from decmesh.prediction.network.bus import is_overloaded
from decmesh.prediction.network.late_links import late_ticks, waiting_overrides
from decmesh.scenario.load import load
from tests import commands
from tests.decmesh.emulation import needs_mujoco

COMPACT_FD = "bus.kind=can-fd run.link_frame=compact"


def delay(link, delay_ms, more=""):
    return f'{{at_s=2,do="delay",link="{link}",delay_ms={delay_ms}{more}}}'


def checked(name, *settings):
    def apply(overrides):
        return load(name, [*settings, *overrides])

    return confirmed_stability(apply(()), apply).result


def passes_test(folder, name, *settings):
    options = [f"--set={each}" for each in settings]
    return commands.decmesh("test", name, *options, "--workers=1", cwd=folder).returncode == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("robot", "keys"),
    [
        ("paper bus.kind=can", "run.link_frame bus.every_ticks election.rounds"),
        ("can-fd bus.every_ticks=30", "bus.every_ticks"),
        ("paper board.1.servo.kd_nm_s_rad=60", "board.knee.servo.kd_nm_s_rad"),
    ],
    ids=["overload", "stale", "gain"],
)
def test_one_round_of_verified_advice_passes_the_test(robot, keys, tmp_path):
    name, *settings = robot.split()
    *_, line = advice_lines(load(name, settings), checked(name, *settings))
    claim, _, options = line.partition(": ")
    advice = shlex.split(options)[1::2]
    assert claim.startswith("verified")
    assert [each.partition("=")[0] for each in advice] == keys.split()
    assert passes_test(tmp_path, name, *settings, *advice)
    again = checked(name, *settings, *advice)
    assert (again.stable_with_elections, again.advice, again.agreement.fix) == (True, (), ())


@pytest.mark.slow
@pytest.mark.parametrize(
    "robot",
    [
        f"chain event=[{delay('j4-j5', 20)}]",
        f"chain body.modules=12 {COMPACT_FD} bus.every_ticks=4",
    ],
    ids=["delay-event", "slow-bus"],
)
def test_a_chain_with_late_samples_passes_without_advice(robot, tmp_path):
    result = checked(*robot.split())
    assert (result.stable_with_elections, result.advice) == (True, ())
    assert passes_test(tmp_path, *robot.split())


@pytest.mark.slow
def test_a_robot_that_passes_with_held_samples_gets_no_advice(tmp_path):
    robot = f"chain body.modules=6 {COMPACT_FD} bus.every_ticks=6".split()
    result = checked(*robot)
    assert (result.stable_with_elections, result.advice) == (True, ())
    assert passes_test(tmp_path, *robot)


@pytest.mark.slow
def test_a_hopeless_delay_is_reported_as_such():
    name, *settings = "chain", "body.modules=12", f"event=[{delay('all', 31)}]"
    result = checked(name, *settings)
    assert (result.stable_with_elections, result.advice) == (False, ())
    assert NOT_FOUND in advice_lines(load(name, settings), result)[-1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("robot", "is_stable"),
    [
        ("add-module link.delay_ms=20", False),
        ("hardware link=[{trace=[[0,0,0],[0.5,30,0]]}]", False),
        ("paper election.rounds=9 link=[{trace=[[0,0,0],[0.5,2,0.1],[1,1,0]]}]", True),
        ("paper election.rounds=9 run.duration_s=40 link=[{trace=[[0,0,0],[35,2,0]]}]", True),
    ],
    ids=["module", "trace", "harmless-trace", "long-trace"],
)
def test_the_verdict_covers_modules_and_traces(robot, is_stable, tmp_path, monkeypatch):
    monkeypatch.setattr(remedy_search, "REMEDIES_MAX", 0)  # The search follows the verdict.
    assert checked(*robot.split()).stable_with_elections is is_stable
    assert passes_test(tmp_path, *robot.split()) is is_stable


@pytest.mark.slow
def test_advice_that_leaves_another_failure_is_withdrawn():
    result = checked(
        "paper", "board.knee.servo.kd_nm_s_rad=60", "board.ankle.foot={ahead_m=0.2, behind_m=0.01}"
    )
    (line,) = advice_lines(load("paper"), result)
    assert result.advice == ()
    assert line.startswith(REFUTED)
    assert "board.knee.servo.kd_nm_s_rad" in line
    assert "sole" in line


@pytest.mark.slow
@pytest.mark.parametrize(
    "name", ["computed-torque", "hysteresis", pytest.param("biped", marks=needs_mujoco)]
)
def test_without_a_trial_an_overload_gets_expected_advice(name, monkeypatch):
    monkeypatch.delattr(remedy_search, "trial_problems")
    result = decmesh.Scenario(name, {"bus.kind": "can-fd"}).check()
    advised = load(name, ["bus.kind=can-fd", *result.advice])
    assert not is_overloaded(advised)
    assert advice_lines(advised, result)[-1].startswith("expected")


@pytest.mark.slow
def test_a_healthy_robot_with_punctual_links_gets_no_search(monkeypatch):
    monkeypatch.delattr(remedy_search, "with_remedy")
    assert checked("can-fd").stable_with_elections


@pytest.mark.slow
def test_a_warning_has_no_partial_fix():
    done = commands.decmesh("check", "paper", "--set", "bus.kind=can", "--json")
    report = json.loads(done.stdout)
    assert (done.returncode, report["loop"]["unconfirmed"]) == (24, None)
    assert (
        re.findall(r"--set (\S+)", " ".join(report["warnings"])) == report["loop"]["advice"] != []
    )


def test_only_a_delay_that_lasts_is_covered():
    lasting = load("paper", [f"event=[{delay('knee-hip', 12)}]"])
    assert late_ticks(lasting) == {(1, 2): 12, (2, 1): 12}
    delays = "board.ankle.lumped_delay_ms=14", "board.knee.lumped_delay_ms=13"
    assert (waiting_overrides(lasting), event_notes(lasting)) == (delays, [])
    timed = load("paper", [f"event=[{delay('knee-hip', 12, ',duration_s=1')}]"])
    (note,) = event_notes(timed)
    assert not late_ticks(timed)
    assert "at 2 s" in note
    assert "stability verdicts" in note
    assert "decmesh test" in note
