"""The warning about failed elections names their causes."""

import dataclasses
import random
import re
import subprocess
import sys
from types import SimpleNamespace

import numpy as np
import pytest

import decmesh
from decmesh.metrics.network.election_causes import election_failures
from decmesh.prediction.agreement import agreement
from decmesh.recording.realtime_times import SilentLink
from decmesh.scenario.load import load
from tests.decmesh.metrics.network.failure_text import described

BRAKED = {"unattended.how": "braked"}


def warning(scenario="paper", **settings):
    result = decmesh.run(scenario, set={"run.duration_s": 1.0, **settings})
    return next((v.message for v in result.verdicts if v.kind == "failed-elections"), None)


def event(at_s, do, duration_s, **keys):
    return {"at_s": at_s, "do": do, "duration_s": duration_s, **keys}


def test_a_constant_loss_is_named():
    assert warning(**{"link.loss": 0.2}).endswith("caused by all links: loss 20 %")


def test_bursts_are_named_with_their_mean_loss():
    message = warning(**{"link.burst_start": 0.02, "link.burst_end": 0.06})
    assert message.endswith("caused by all links: bursts, mean loss 25 %")


def test_a_cut_takes_its_elections_from_the_loss():
    message = warning(**{"link.loss": 0.01}, event=[event(0.25, "cut", 0.3, link="knee-hip")])
    assert "caused by knee-hip cut (0.25 s to 0.55 s)" in message
    assert message.startswith("3 of 10")


def test_a_missing_relay_is_named_but_not_a_missing_leaf():
    knee = warning(**BRAKED, event=[event(0.25, "unplug", 0.3, joint="knee")])
    hip = warning(**BRAKED, **{"link.loss": 0.5}, event=[event(0.25, "unplug", 0.3, joint="hip")])
    assert "caused by knee unplugged (0.25 s to 0.55 s)" in knee
    assert "loss 50 %" in hip
    assert "hip" not in hip


@pytest.mark.quick_cases(0)
@pytest.mark.parametrize(
    ("scenario", "setting"),
    [
        ("paper", "link.delay_ms=5"),
        ("paper", "link.jitter_ms=3"),
        ("two-arms", "link.delay_ms=1"),
        pytest.param("can-fd", "bus.every_ticks=4", marks=pytest.mark.slow),
    ],
)
def test_settings_get_the_fix_of_check_and_it_works(scenario, setting):
    key, value = setting.split("=")
    advised = re.findall(r"--set (\S+)", warning(scenario, **{key: int(value)}))
    assert tuple(advised) == agreement(load(scenario, [setting])).fix != ()
    fixed = {key: int(value)} | {k: int(v) for k, v in (fix.split("=") for fix in advised)}
    assert warning(scenario, **fixed) is None


def test_a_custom_rule_is_suspected_if_there_is_no_fault():
    class AllWin:
        def __init__(self, config):
            self.board = config.index

        def vote(self, now):
            return decmesh.Vote(decmesh.Candidate(now.urgency, self.board), enabled=True)

    message = warning(**{"election": AllWin, "run.duration_s": 0.7, "link.loss": 1e-4})
    assert message.endswith("the cause is unknown, check the custom election")


@pytest.mark.slow
def test_a_negligible_loss_does_not_hide_the_settings():
    settings = {"election.rounds": 2, "election.range": 1, "link.loss": 1e-6}
    message = warning("wireless", **settings)
    assert "loss" not in message
    assert "need --set election.rounds=" in message


def test_an_overloaded_bus_is_named_and_not_a_delay_on_it():
    delay = event(0.25, "faults", 0.2, link="knee-hip", delay_ms=1.0)
    message = warning("can-fd", event=[delay], **{"bus.data_bit_rate": 1_000_000})
    assert "caused by the overloaded bus" in message
    assert "delay" not in message


def test_a_cut_to_a_missing_board_is_not_named():
    events = [
        event(0.15, "unplug", 0.5, joint="hip"),
        event(0.2, "cut", 0.4, link="knee-hip"),
        event(0.25, "cut", 0.2, link="ankle-knee"),
    ]
    message = warning(**BRAKED, event=events)
    assert "ankle-knee cut" in message
    assert "knee-hip" not in message


def test_sensor_faults_explain_elections_until_their_boards_recover():
    events = [
        event(0.25, "sensor", 0.2, joint=joint, sensor="all", fault="off")
        for joint in ("ankle", "knee", "hip")
    ]
    message = warning(**BRAKED, event=events)
    assert "all sensors off" in message
    assert "unknown" not in message


def random_fault(rng, at_s):
    link, joint = rng.choice(["ankle-knee", "knee-hip"]), rng.choice(["knee", "hip"])
    do, keys = rng.choice(
        [
            ("cut", {"link": link, "one_way": rng.random() < 0.5}),
            ("faults", {"link": link, "loss": rng.choice([0.01, 0.6])}),
            ("faults", {"link": link, "duplicate": 0.5}),
            ("unplug", {"joint": joint}),
            ("push", {"segment": "trunk", "force_n": 2.0}),
        ]
    )
    return event(at_s, do, rng.randrange(20, 300) / 1000, **keys)


@pytest.mark.sampling
@pytest.mark.parametrize("seed", range(25))
def test_exactly_the_faults_that_fail_elections_on_their_own_are_named(seed):
    """A spring keeps the hip from its reference, so no fault changes a later election's winner."""
    rng = random.Random(seed)
    faults = [random_fault(rng, start_s + rng.randrange(100) / 1000) for start_s in (0.1, 0.6, 1.1)]
    settings = BRAKED | {
        "run.duration_s": 1.6,
        "board.*.initial_deg": 0.0,
        "board.hip.reference_deg": 30.0,
        "board.hip.servo.torque_limit_nm": 0.01,
        "board.hip.passive.stiffness_nm_rad": 300.0,
    }
    message = warning(**settings, event=faults) or ""
    assert "unknown" not in message
    named = [fault for fault in faults if f"({fault['at_s']:.10g} s to" in message]
    assert named == [fault for fault in faults if warning(**settings, event=[fault])]


@pytest.mark.parametrize("keys", [{"delay_ms": 5}, {"jitter_ms": 4, "link": "knee-hip"}])
def test_a_command_is_explained_like_an_event(keys):
    robot = decmesh.Robot("paper", set={"run.duration_s": 1.0})
    robot.step(250)
    robot.do("faults", duration_s=0.5, **keys)
    robot.step(750)
    (message,) = (v.message for v in robot.result().verdicts if v.kind == "failed-elections")
    assert "these links need" in message
    assert message == warning(event=[event(0.25, "faults", 0.5, **keys)])


def test_a_wireless_election_without_agreement_points_to_its_rounds():
    message = warning("wireless", **{"election.rounds": 2})
    assert message.endswith("check the wireless channel and election.rounds")


def test_a_silent_link_is_named_once_for_both_directions():
    cut = event(0.25, "cut", 0.6, link="knee-hip")
    result = decmesh.run("paper", set={"run.duration_s": 1.0, "event": [cut]})
    unmodelled = dataclasses.replace(result.ticks, scenario=load("paper"), events=[])
    silent = [
        SilentLink("knee-hip", "knee", "hip", 0.25, 0.84, recovered=True),
        SilentLink("knee-hip", "hip", "knee", 0.251, 0.85, recovered=True),
    ]
    columns = dict.fromkeys(("due_s", "skipped", "late"), np.zeros(1, bool))
    punctual = SimpleNamespace(**columns, seen_tick=np.zeros(1, int))
    times = SimpleNamespace(silent_links=silent, boards=[punctual] * 3)
    text = described(election_failures(unmodelled, result.epochs, None, times))
    assert text == "caused by the silent link knee-hip (0.25 s to 0.85 s)"
    silent[1] = SilentLink("ankle-knee", "ankle", "knee", 0.55, 0.85, recovered=True)
    failures = election_failures(unmodelled, result.epochs, None, times)
    assert ("ankle-knee" in described(failures), failures.is_unprovoked) == (True, False)


@pytest.mark.slow
@pytest.mark.parametrize(("board", "joint"), [(0, "ankle"), (1, "knee"), (2, "hip")])
def test_crashed_step_firmware_is_named(tmp_path, board, joint):
    command = [sys.executable, "-m", "decmesh", "firmware", tmp_path, "--template", "minimal"]
    subprocess.run(command, check=True, capture_output=True)
    crash = f"if (config->board == {board} && in->readings.tick == 100) __builtin_trap();"
    source = tmp_path / "board.c"
    source.write_text(source.read_text().replace("/* Act:", f"{crash} /* Act:"))
    message = warning(tmp_path / "robot.toml", **{"run.duration_s": 0.4})
    assert message.endswith(f"caused by the failed firmware of {joint} (from 0.1 s)")


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(6))
def test_a_slow_clock_is_named_for_the_elections_that_fail_only_with_it(seed):
    settings = {"run.seed": seed, "run.duration_s": 5, "election.period_s": 0.01}
    slow = {"board.knee.clock.skew_ppm": -9100, "board.hip.clock.skew_ppm": -1}
    assert warning(**settings) is None
    assert warning(**settings, **slow).endswith(
        "; caused by the slow clock of knee (skew_ppm = -9100)"
    )


@pytest.mark.slow
def test_a_slow_clock_is_named_on_the_second_leg():
    pytest.importorskip("mujoco")
    settings = {"event": [], "election.period_s": 0.01, "election.rounds": 2}
    message = warning("biped", **settings, **{"body.board.right_knee.clock.skew_ppm": -9100})
    assert message.endswith("caused by the slow clock of right_knee (skew_ppm = -9100)")


def test_a_slow_clock_does_not_excuse_a_faulty_rule():
    class AllWin:
        def __init__(self, config):
            self.board = config.index

        def vote(self, now):
            return decmesh.Vote(decmesh.Candidate(now.urgency, self.board), enabled=True)

    settings = {"election": AllWin, "run.duration_s": 0.7, "board.knee.clock.skew_ppm": -1}
    assert warning(**settings).endswith("the cause is unknown, check the custom election")


def test_a_sensor_fault_of_the_winner_alone_excuses_its_election():
    off = event(0.2, "sensor", 0.1, joint="hip", sensor="encoder", fault="off")
    settings = {"run.duration_s": 0.5, "election.rounds": 60, "board.hip.reference_deg": 40}
    result = decmesh.run("paper", set=BRAKED | settings | {"event": [off]}, follow_up=False)
    assert result.epochs.enabled_boards[2] == 0
    assert not election_failures(result.ticks, result.epochs, None).is_unprovoked
