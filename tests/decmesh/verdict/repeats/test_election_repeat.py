"""A repeat without faults decides whether doubted election settings work."""

import re

import pytest

import decmesh
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.trials.extended_trial import ExtendedTrial
from decmesh.tolerance.trials.trial import Trial
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up_policy import FollowUpPolicy
from tests.commands import decmesh as command

GOSSIP = "election.timer=gossip election.rounds=auto"
LEAST_GOSSIP = "election.timer=gossip election.rounds=6"
"""Without the rounds that "auto" adds for the delay of a bus."""
EQUAL_SKEWS = "paper election.timer=free board.*.clock.skew_ppm=1"
CRYSTALS = "board.ankle.clock.skew_ppm=-30 board.hip.clock.skew_ppm=25"
SOUND_GOSSIP = (
    f"can-fd {LEAST_GOSSIP} election.protocol=event-triggered bus.ready_ms=0.9 link.loss=0.1"
)
ONE_REPEAT = (
    "paper election.timer=free election.protocol=event-triggered election.rounds=10"
    " board.knee.clock.offset_ms=1"
)
SPIKE = "event=[{at_s=0.3,do='delay',link='ankle-knee',delay_ms=15,duration_s=0.2}]"
HEAL = "event=[{at_s=1,do='heal'}]"
"""Without it, a delay would fail most elections, and so the run."""
RARE_SLIP = (
    f"can-fd {LEAST_GOSSIP} run.seed=432145 bus.per=cable bus.ready_ms=0.8"
    " board.ankle.clock.skew_ppm=18.3 board.knee.clock.skew_ppm=60 board.hip.clock.skew_ppm=79.5"
)


def robot(words):
    name, *settings = words.split()
    return load(name, ["run.duration_s=2", *settings])


def judged(words, policy=FollowUpPolicy.TEST, allow=()):
    return RunAnalysis(simulated(robot(words)), follow_up=policy, allow=allow)


def remedy_of(analysis):
    assert analysis.status == "fail"
    return " ".join(
        re.findall(r"--set (\S+)", analysis.judgement.counted(analysis.gate)[0].message)
    )


def forbid_repeats(monkeypatch):
    monkeypatch.delattr("decmesh.verdict.repeats.follow_up_run.failures_without_faults")


@pytest.mark.quick_cases(0, 1)
@pytest.mark.parametrize(
    ("words", "status"),
    [
        ("wireless election.rounds=2 link.loss=0.01", "fail"),
        ("wireless link.loss=0.3", "pass"),
        (f"wireless election.rounds=2 link.delay_ms=1 {HEAL}", "fail"),
        (f"wireless link.delay_ms=1 {HEAL}", "pass"),
        (SOUND_GOSSIP, "pass"),
        (f"{ONE_REPEAT} link.delay_ms=1 {SPIKE}", "pass"),
        (f"{ONE_REPEAT} link.loss=0.3 {SPIKE}", "fail"),
        ("can-fd run.duration_s=1 run.seed=92099 bus.ready_ms=0.5 link.loss=0.3", "fail"),
    ],
)
def test_a_fault_excuses_only_the_elections_of_a_sound_robot(words, status):
    analysis = judged(words, FollowUpPolicy.TEST)
    assert analysis.failed_elections
    assert analysis.status == status


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize(
    "words",
    [
        EQUAL_SKEWS,
        f"{EQUAL_SKEWS} election.protocol=event-triggered",
        f"can-fd {LEAST_GOSSIP} bus.ready_ms=0.7 {CRYSTALS}",
        "wireless election.range=1 election.rounds=4",
    ],
)
def test_settings_that_break_after_the_run_fail_a_test_until_its_remedy_is_used(words):
    analysis = judged(words)
    assert (analysis.failed_elections, analysis.status) == (0, "fail")
    assert judged(f"{words} {remedy_of(analysis)}").status == "pass"


@pytest.mark.slow
@pytest.mark.parametrize("reach", [1, 2])
def test_the_remedy_of_a_wireless_repeat_works(reach):
    loss = "event=[{at_s=0,do='loss',loss=0.3,duration_s=2}]"  # It excuses the run's own failures.
    words = f"wireless election.rounds=2 election.range={reach} {loss}"
    assert judged(f"{words} {remedy_of(judged(words))}").status == "pass"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "allow"),
    [
        (f"can-fd {LEAST_GOSSIP} bus.ready_ms=0.9 link.loss=0.2", []),
        (RARE_SLIP, []),
        ("wireless election.range=1 election.rounds=14", []),
        (f"{ONE_REPEAT} link.delay_ms=1", []),
        (EQUAL_SKEWS, ["failed-elections"]),
        (EQUAL_SKEWS, ["late-fault"]),
    ],
)
def test_sound_settings_and_allowed_failures_pass_a_test(words, allow):
    assert judged(words, allow=allow).status == "pass"


@pytest.mark.slow
@pytest.mark.parametrize(
    "words", ["lossy", "wireless", f"paper link.delay_ms=3 {HEAL}", "deploy/examples/real.toml"]
)
def test_an_undoubted_robot_gets_no_repeat(words, monkeypatch):
    forbid_repeats(monkeypatch)
    assert judged(words).status == "pass"


@pytest.mark.slow
def test_trials_get_no_repeat(monkeypatch):
    forbid_repeats(monkeypatch)
    scenario = robot(f"{SOUND_GOSSIP} require=['fell==0']")
    for case in (Trial(scenario, Plan()), ExtendedTrial(scenario, frozenset())):
        assert case.evaluate().error is None


@pytest.mark.slow
@pytest.mark.parametrize(("rounds", "status"), [(2, "fail"), (3, "pass")])
def test_a_recording_keeps_the_result_of_its_repeat(rounds, status, tmp_path, monkeypatch):
    settings = {"run.duration_s": 1, "election.rounds": rounds, "link.loss": 0.3}
    decmesh.run("wireless", set=settings).save(tmp_path / "run")
    forbid_repeats(monkeypatch)
    assert decmesh.load(tmp_path / "run").status == status


@pytest.mark.slow
def test_a_module_may_return_after_the_run():
    events = (
        "event=[{at_s=0.33,do='plug',joint='neck',module='head'},"
        "{at_s=1.802,do='unplug',joint='neck',duration_s=0.3}]"
    )
    assert judged(f"add-module {events}").status == "pass"
    checked = command("check", "add-module", "--set", "run.duration_s=2", "--set", events)
    assert checked.returncode == 0, checked.stderr


@pytest.mark.slow
@pytest.mark.parametrize(
    ("words", "is_certain"),
    [
        ("paper link.delay_ms=2", True),
        ("paper link.delay_ms=1", False),
        (SOUND_GOSSIP, False),
        ("paper election.protocol=quorum election.rounds=5 link.delay_ms=2", True),
    ],
)
def test_check_is_certain_only_if_every_election_fails(words, is_certain):
    name, *settings = words.split()
    headline = command("check", name, *(f"--set={each}" for each in settings)).stdout.split(";")[0]
    problems = re.split("[:,] ", headline)
    assert ("elections fail" in problems) == is_certain != ("elections can fail" in problems)
    assert (judged(words, FollowUpPolicy.NEVER).failed_elections == 20) == is_certain
