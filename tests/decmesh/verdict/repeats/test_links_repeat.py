"""A worse network never passes, and an event does not make sound links fail."""

import os
from pathlib import Path
from random import Random

import pytest

import decmesh
from decmesh.scenario.load import load
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.repeats import repeater
from decmesh.verdict.repeats.links_repeat import UNDECIDED
from decmesh.verdict.rules.verdict_text import verdict_text
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh as command
from tests.realtime.robot import Host, NativeRobot
from tests.recorded import collected

pytestmark = [
    pytest.mark.usefixtures("_in_empty_folder"),
    pytest.mark.slow,
    pytest.mark.filterwarnings("ignore:trace link.csv"),
]

SEEDS = range(int(os.environ.get("DECMESH_LINK_SEEDS", "1")))
CALM = {"board.ankle.initial_deg": 0.5, "board.knee.initial_deg": 0, "board.hip.initial_deg": 1}
"""Several leaders may tip a robot that moves, which is not the subject here."""
ROBOTS = {
    "max-consensus": ("paper", {}),
    "event-triggered": ("paper", {"election.protocol": "event-triggered"}),
    "quorum": ("paper", {"election.protocol": "quorum"}),
    "custom": ("hysteresis", {}),
    "gossip timers": ("paper", {"election.timer": "gossip"}),
    "free timers": ("paper", {"election.timer": "free"}),
}
KINDS = "loss", "bursts", "delay", "trace", "first event"
WORSE = {"link.loss": 0.33, "event": [{"at_s": 0.3, "do": "loss", "loss": 0.6}]}
WORSE_TOML = """
extends = "paper"
run.duration_s = 4
link = [{ loss = 0.33 }]
event = [{ at_s = 0.3, do = "loss", loss = 0.6 }]
"""
FINDING = "28 of 40 elections failed on these links without any event"


def lasting(kind, random, *, is_poor):
    """Return the settings and the events of links that fail most elections, or few."""
    loss = round(random.uniform(0.92, 0.97) if is_poor else random.uniform(0.005, 0.03), 3)
    match kind:
        case "loss":
            return {"link.loss": loss}, []
        case "bursts":
            return {"link.burst_start": loss / 2, "link.burst_end": (1.0 - loss) / 2}, []
        case "delay":
            return {"link.delay_ms": 12} if is_poor else {"link.reorder": loss}, []
        case "trace":
            rows = (f"{time_s},0,{loss + 0.001 * (time_s % 2)}\n" for time_s in range(7))
            Path("link.csv").write_text("time_s,delay_ms,loss\n" + "".join(rows))
            return {"link": [{"trace": "link.csv"}]}, []
    return {}, [{"at_s": 0.0, "do": "loss", "loss": loss}]


def further_fault(random):
    """Return a link fault that touches most elections, and makes no parameter milder."""
    fault = random.choice(
        [
            {"do": "cut"},
            {"do": "cut", "one_way": True},
            {"do": "loss", "loss": 0.98},
            {"do": "loss", "loss": 1.0},
            {"do": "delay", "delay_ms": 15},
        ]
    )
    links = ["ankle-knee", "knee-hip"] + ["all"] * (
        fault["do"] == "delay" or fault.get("loss") == 0.98
    )
    if random.random() < 0.7:
        fault["duration_s"] = random.choice([4.5, 5.3, 8.0])
    return fault | {"at_s": random.choice([0.15, 0.3, 0.5]), "link": random.choice(links)}


def election_failures(robot, settings, events, seed):
    """Return the findings by which elections fail a run. The body is not the subject here."""
    name, protocol = ROBOTS[robot]
    settings = CALM | protocol | settings | {"run.duration_s": 6, "run.seed": seed, "event": events}
    result = decmesh.run(name, set=settings, follow_up=robot == "custom")
    reasons = result._analysis.judgement.counted(result._analysis.gate)
    failures = (each for each in reasons if each.status == "fail")
    return [each.finding for each in failures if each.kind == "failed-elections"]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("robot", ROBOTS)
def test_a_further_link_fault_does_not_excuse_links_that_fail_a_run(robot, kind, seed):
    random = Random(f"{robot} {kind} {seed}")
    settings, events = lasting(kind, random, is_poor=True)
    assert election_failures(robot, settings, events, seed)
    worse = [*events, further_fault(random)]
    assert election_failures(robot, settings, worse, seed), (settings, worse)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("robot", ROBOTS)
def test_sound_links_are_not_blamed_for_an_event(robot, kind, seed):
    random = Random(f"{robot} {kind} {seed}")
    settings, events = lasting(kind, random, is_poor=False)
    worse = [*events, further_fault(random)]
    failures = election_failures(robot, settings, worse, seed)
    assert not [each for each in failures if "elections failed" in each], (settings, worse)


@pytest.mark.parametrize(
    "settings",
    [
        {"link.loss": 0.9, "event": [{"at_s": 0.05, "do": "loss", "loss": 1, "link": "knee-hip"}]},
        {"link.loss": 0.9, "event": [{"at_s": 0.05, "do": "cut", "link": "knee-hip"}]},
        {"link.loss": 1, "event": [{"at_s": 0.2, "do": "cut", "link": "knee-hip"}]},
        {"link.loss": 0.9, "event": [{"at_s": 0.2, "do": "unplug", "joint": "hip"}]},
        {
            "event": [
                {"at_s": 0, "do": "loss", "loss": 0.5},
                {"at_s": 0.1, "do": "loss", "loss": 1, "link": "knee-hip"},
            ]
        },
    ],
)
def test_a_dead_link_does_not_excuse_poor_links(settings):
    robot = {"failsafe.mode": "fail-operational", "unattended.how": "braked", "run.duration_s": 3}
    result = decmesh.run("paper", set=CALM | robot | settings, follow_up=False)
    assert result.status == "fail"
    assert "elections failed" in line(result._analysis)


@pytest.mark.parametrize(("follow_up", "status"), [(None, "fail"), (False, "inconclusive")])
def test_a_short_run_does_not_excuse_a_custom_election_on_poor_links(follow_up, status):
    settings = CALM | {"run.duration_s": 3, "link.loss": 0.95}
    assert decmesh.run("hysteresis", set=settings, follow_up=follow_up).status == status


def test_a_few_failed_elections_leave_a_run_without_a_repeat_decided():
    events = [{"at_s": 0.1, "do": "cut", "link": "ankle-knee", "duration_s": 0.25}]
    settings = CALM | {"run.duration_s": 0.5, "link.loss": 0.01, "event": events}
    result = decmesh.run("computed-torque", set=settings, follow_up=False)
    assert result.measures["failed_elections"] == 3
    assert UNDECIDED not in result._analysis.judgement.reasons


def line(analysis):
    return verdict_text(analysis.judgement.counted(analysis.gate))


@pytest.mark.parametrize("follow_up", [None, False])
def test_python_and_a_reopened_recording_give_the_count_of_the_links_alone(follow_up, monkeypatch):
    alone = decmesh.run("paper", set={"run.duration_s": 4, "link.loss": 0.33}, follow_up=False)
    assert alone.measures["failed_elections"] == 28
    result = decmesh.run("paper", set={"run.duration_s": 4} | WORSE, follow_up=follow_up)
    assert line(result._analysis).startswith(f"FAIL: {FINDING}")
    result.save("saved")
    monkeypatch.delattr(repeater, "failures_without_events")
    assert line(decmesh.load("saved")._analysis) == line(result._analysis)


@pytest.mark.parametrize(
    "arguments",
    [("run", "--twin", "--no-mcap"), ("run", "--twin", "--no-mcap", "--no-follow-up"), ("test",)],
)
def test_run_and_test_give_the_same_finding(arguments):
    Path("robot.toml").write_text(WORSE_TOML)
    result = command(arguments[0], "robot.toml", *arguments[1:])
    assert result.returncode == ExitCode.VIOLATED, result.stdout + result.stderr
    assert FINDING in " ".join((result.stdout + result.stderr).split())


def test_a_study_counts_the_run_as_failed():
    Path("robot.toml").write_text(WORSE_TOML)
    assert "Runs: 1 fail" in command("study", "robot.toml", "--seeds", "1").stdout


@pytest.mark.parametrize(("at_s", "status"), [(0.15, "inconclusive"), (1.0, "pass")])
def test_custom_code_without_a_follow_up_needs_elections_that_show_sound_links(at_s, status):
    loss = {"at_s": at_s, "do": "loss", "loss": 0.95}
    settings = CALM | {"run.duration_s": 22, "link.loss": 0.01, "event": [loss]}
    assert decmesh.run("computed-torque", set=settings, follow_up=False).status == status


@pytest.mark.parametrize(
    ("links", "is_poor"),
    [("link.loss=0.85", True), ("link.loss=0.4", False), ("link.delay_ms=2", False)],
)
def test_a_realtime_run_is_judged_by_the_links_of_its_own_rounds(links, is_poor):
    """The last two fail in lockstep, whose rounds have one tick and one frame."""
    cut = "event=[{at_s=0.15, do='cut', link='knee-hip', duration_s=1.8}]"
    settings = "run.mode=realtime", "realtime.rate_hz=250", "run.duration_s=2", links, cut
    run = RunAnalysis(collected(NativeRobot(load("paper", settings), Host()).spool()))
    assert 2 * run.failed_elections > run.election_count
    reasons = run.judgement.counted(run.gate)
    assert any("without any event" in each.finding for each in reasons) == is_poor
    assert run.status == "fail" or not is_poor
