"""`check` accepts no planar robot whose run without events fails.

`DECMESH_CHECKED_ROBOTS=200` tries more random robots.
"""

import json
import os
import shlex
from random import Random

import pytest

import decmesh
from decmesh.check import confirmed_check
from decmesh.prediction.network.trial_events import omitted_events
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from decmesh.verdict.records.judgement import Status
from tests import commands
from tests.decmesh.emulation import needs_mujoco

ROBOTS = int(os.environ.get("DECMESH_CHECKED_ROBOTS", "12"))
WEAK_ANKLE = "board.ankle.servo.torque_limit_nm=5"
COMPACT_FD = "bus.kind=can-fd", "run.link_frame=compact"


def random_robot(seed):
    """Return a scenario without events, and up to three changes that can each make it fail."""
    draw = Random(seed)
    joint = draw.choice(["ankle", "knee", "hip"])
    changes = [
        [f"board.ankle.servo.torque_limit_nm={draw.choice([5, 10, 20, 40, 80])}"],
        [*COMPACT_FD, f"bus.every_ticks={draw.randint(1, 6)}"],
        [f"board.*.sensors.encoder_bits={draw.choice([8, 10, 12, 14, 16])}"],
        [f"link.loss={draw.choice([0.01, 0.1, 0.3, 0.6, 0.9, 1])}"],
        [f"link.delay_ms={draw.choice([1, 2, 4, 8, 15])}"],
        [f"board.{joint}.servo.g_servo={draw.uniform(0.4, 2.5):.2f}"],
        [f"board.*.servo.gravity_weight={draw.uniform(0.4, 1):.2f}"],
        [f"board.{joint}.initial_deg={draw.uniform(-8, 8):.1f}"],
        [f"board.{joint}.passive.friction_nm={draw.uniform(0.1, 3):.1f}"],
        ["election.protocol=quorum"],
        ["election.timer=gossip"],
        [f"run.duration_s={draw.choice([2, 6, 40])}"],
    ]
    chosen = draw.sample(changes, draw.randint(1, 3))
    name = draw.choice(["paper", "paper", "backpack"])
    return name, ["event=[]", f"run.seed={seed}", *(each for group in chosen for each in group)]


def checked(name, settings):
    def apply(overrides):
        return load(name, [*settings, *overrides])

    scenario = apply(())
    result = confirmed_check.confirmed_stability(scenario, apply).result
    return confirmed_check.concluded(scenario, result)


def run_status(name, settings):
    scenario = load(name, settings)
    policy = FollowUpPolicy.of(scenario, follows=True, is_gate=False)
    analysis = RunAnalysis(simulated(scenario), follow_up=policy)
    return analysis.judgement.status(analysis.gate)


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(ROBOTS))
def test_a_random_robot_whose_run_fails_is_not_accepted(seed):
    robot = random_robot(seed)
    result, status = checked(*robot), run_status(*robot)
    assert result.failures or status is not Status.FAIL, robot
    assert result.failures or result.unconfirmed or status is Status.PASS, robot


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings", [[WEAK_ANKLE], ["link.loss=1"], [*COMPACT_FD, "bus.every_ticks=4"]], ids=" ".join
)
def test_a_robot_that_only_a_run_refutes_is_not_accepted(settings):
    assert run_status("paper", settings) is Status.FAIL
    assert checked("paper", settings).failures


def random_network(seed):
    """Return settings for links that fail few or most elections, and that an event may heal."""
    draw = Random(seed)
    heal = draw.choice(['do="heal"', 'do="loss", loss=0.01', None, None])
    return [
        f"run.seed={seed}",
        "run.duration_s=5",
        f"link.loss={draw.choice([0.05, 0.2, 0.6, 0.7])}",
        f"link.delay_ms={draw.choice([0, 0, 1])}",
        f"election.rounds={draw.choice([2, 4, 12])}",
        *([f"event=[{{at_s={draw.choice([1, 4])}, {heal}}}]"] if heal else []),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(ROBOTS))
def test_check_and_run_agree_on_a_random_network(seed):
    settings = random_network(seed)
    fails = run_status("paper", settings) is Status.FAIL
    assert bool(checked("paper", settings).failures) == fails, settings


@pytest.mark.slow
@pytest.mark.parametrize("heal", ['do="heal"', 'do="loss", loss=0.05'])
def test_a_loss_that_an_event_heals_is_accepted(heal):
    settings = ["link.loss=0.7", f"event=[{{at_s=7, {heal}}}]"]
    assert run_status("paper", settings) is Status.PASS
    assert not checked("paper", settings).failures
    assert not omitted_events(load("paper", settings))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "fails"),
    [
        (["link.loss=0.7"], True),
        (["link.loss=0.9", "election.protocol=quorum", "election.rounds=4"], True),
        (["link.loss=0.2"], False),
        (["link.loss=0.7", "election.rounds=24"], False),
        (["link.loss=0.7", 'event=[{at_s=1, do="heal"}]'], False),
        (["link.loss=0.7", 'allow=["failed-elections"]'], False),
    ],
    ids=["loss", "quorum", "little loss", "more rounds", "healed", "allowed"],
)
@pytest.mark.parametrize(
    "robot",
    [
        ("computed-torque", []),
        ("paper", ["run.mode=realtime"]),
        pytest.param(("biped", []), marks=needs_mujoco),
    ],
    ids=["custom code", "realtime", "two legs"],
)
def test_without_a_trial_run_the_predicted_rate_decides(robot, settings, fails):
    result = checked(robot[0], [*robot[1], *settings])
    assert "no trial run" in result.unconfirmed
    assert ("elections fail" in result.failures) == fails


@pytest.mark.slow
def test_the_text_json_and_python_agree_on_a_failed_trial():
    text = commands.decmesh("check", "paper", "--set", WEAK_ANKLE)
    done = commands.decmesh("check", "paper", "--set", WEAK_ANKLE, "--json")
    result = decmesh.Scenario("paper", {"board.ankle.servo.torque_limit_nm": 5}).check()
    report = json.loads(done.stdout)
    assert (text.returncode, done.returncode) == (24, 24)
    assert report["failures"] == report["loop"]["failures"] == [*result.failures] != []
    assert report["loop"]["stable_with_elections"] is result.stable_with_elections is False
    assert report["loop"]["trial_failure"] == result.trial_failure
    assert result.failures[0] in text.stdout.splitlines()[0]
    assert result.trial_failure in text.stdout


@pytest.mark.slow
@pytest.mark.parametrize("settings", [[], ["link.delay_ms=1"]], ids=["punctual", "late"])
def test_a_healthy_robot_passes_with_one_trial_run(settings, monkeypatch):
    trials, trial_problems = [], confirmed_check.trial_problems

    def counted(scenario):
        trials.append(scenario)
        return trial_problems(scenario)

    for module in ("confirmed_check", "remedy_search"):
        monkeypatch.setattr(f"decmesh.check.{module}.trial_problems", counted)
    result = checked("paper", ["election.rounds=8", *settings])
    assert (result.failures, result.unconfirmed, len(trials)) == ((), None, 1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("verb", "name", "settings"),
    [
        ("test", "computed-torque", ["board.*.servo.g_servo=1"]),
        ("run", "paper", ["run.mode=realtime"]),
        pytest.param("test", "biped", [], marks=needs_mujoco),
    ],
    ids=["custom code", "realtime", "two legs"],
)
def test_without_a_trial_run_the_first_lines_have_the_command(verb, name, settings):
    options = [word for setting in settings for word in ("--set", setting)]
    output = commands.decmesh("check", name, *options).stdout
    note, _, command = output.splitlines()[1].partition(", use: ")
    assert "no trial run" in note
    assert output.count("no trial run") == 1
    assert shlex.split(command) == ["decmesh", verb, name, *options]


@pytest.mark.slow
def test_the_command_for_a_resolved_scenario_can_be_pasted(tmp_path):
    options = "--set=run.duration_s=0.1", "--resolved"
    resolved = commands.decmesh("check", "computed-torque", *options).stdout
    (tmp_path / "my robot.json").write_text(resolved)
    output = commands.decmesh("check", "my robot.json", cwd=tmp_path).stdout
    _, *words = shlex.split(output.splitlines()[1].partition(", use: ")[2])
    assert "Verdict" in commands.decmesh(*words, cwd=tmp_path).stdout


@pytest.mark.slow
def test_json_and_python_report_a_missing_trial_run():
    report = json.loads(commands.decmesh("check", "computed-torque", "--json").stdout)
    reason = decmesh.Scenario("computed-torque").check().unconfirmed
    assert "no trial run" in reason
    assert report["loop"]["unconfirmed"] == reason
    assert "decmesh test computed-torque" in report["scope"]


@pytest.mark.slow
@pytest.mark.parametrize("hip_deg", [0, 3, -2, 1, -4, 5])
def test_backpack_passes_from_other_starts(hip_deg):
    settings = [f"board.hip.initial_deg={hip_deg}"]
    assert not checked("backpack", settings).failures
    assert run_status("backpack", settings) is Status.PASS
