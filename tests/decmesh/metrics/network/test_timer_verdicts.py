"""The verdicts on protocols and timers, against runs without faults, and their pasted remedies."""

import os
import re
from itertools import product
from random import Random

import pytest

import decmesh
from decmesh.metrics.network.timer_forecast import TimerForecast
from decmesh.prediction.network.rounds import round_advice
from decmesh.scenario.load import load
from decmesh.scenario.messages.clock_notes import timer_notes
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh import recordings
from tests.decmesh.emulation import needs_emulator
from tests.decmesh.metrics.network.failure_text import described

pytestmark = pytest.mark.slow

PLANS = int(os.environ.get("DECMESH_TIMER_PLANS", "12"))
JOINTS = "ankle", "knee", "hip"
PAIRS = [*product(["max-consensus", "event-triggered", "quorum"], ["plant", "free", "gossip"])]
COMMON = "run.duration_s=1", "unattended.how=braked"
QUORUM = "election.protocol=quorum", "election.timer=free", "election.rounds=auto"
BUS = "bus.kind=can-fd", "run.link_frame=compact"
RING = 'network.spare_links=["ankle-hip"]'
NETWORKS = (
    (),
    (RING,),
    BUS,
    (*BUS, "bus.ready_ms=0.95"),
    (*BUS, "bus.every_ticks=2"),
    (*BUS, "bus.every_ticks=3"),
    (*BUS, "bus.per=cable", RING),
)


def analysis(*settings, source="paper"):
    return RunAnalysis(recordings.run(source, *COMMON, *settings))


def pasted(text):
    return re.findall(r"--set ([^\s,;]+)", text)


def rounds(protocol, timer, number):
    """A quorum with gossip needs four times as many."""
    return f"election.rounds={number * (4 if (protocol, timer) == ('quorum', 'gossip') else 1)}"


def random_robot(rng, protocol, timer):
    settings = [f"election.protocol={protocol}", f"election.timer={timer}", *rng.choice(NETWORKS)]
    settings.append(rounds(protocol, timer, rng.choice([6, 8, 12, 24])))
    if protocol == "event-triggered":
        settings.append(f"election.params.repeats={rng.randint(1, 4)}")
    spread_ms = rng.choice([0, 1, 2, 5]) * (timer != "plant")
    return settings + [f"board.{j}.clock.offset_ms={rng.randint(0, spread_ms)}" for j in JOINTS]


def works_for_every_winner(settings):
    """Let each board be the most urgent one in turn."""
    for winner in JOINTS:
        lead = "board.*.initial_deg=0", f"board.{winner}.reference_deg=20"
        run = analysis(*settings, *lead, "run.duration_s=0.35")
        if run.failed_elections or not run.epochs.agreed().all():
            return False
    return True


@pytest.mark.parametrize(("protocol", "timer"), PAIRS)
def test_loss_does_not_excuse_elections_that_fail_without_it(protocol, timer):
    rng = Random(f"{protocol} {timer}")
    robots = [random_robot(rng, protocol, timer) for _ in range(PLANS)]
    robots.append([*robots[0][:2], *BUS, "bus.every_ticks=8", rounds(protocol, timer, 6)])
    robots.append([*robots[-1], "bus.kind=can", "bus.bit_rate=500000", "election.period_s=0.025"])
    failing = [each for each in robots if analysis(*each).failed_elections > 5]
    assert failing
    lossy = {tuple(each): analysis(*each, "link.loss=0.05") for each in failing}
    assert [each for each, run in lossy.items() if not run.has_unprovoked_election_failures] == []


@pytest.mark.parametrize(("repeats", "delay_ms"), [(1, 0), (4, 0), (2, 3)])
def test_loss_does_not_excuse_a_drift_beyond_the_repeats(repeats, delay_ms):
    robot = ["election.protocol=event-triggered", "election.timer=free", "election.rounds=30"]
    robot += [f"election.params.repeats={repeats}", f"link.delay_ms={delay_ms}"]
    robot += ["board.*.initial_deg=0", "board.hip.reference_deg=20"]
    drifting = [*robot, "board.hip.clock.skew_ppm=10000"]
    run, scenario = analysis(*drifting), load("paper", drifting)
    first_tick = run.epochs.first_tick[run.epochs.failed(scenario.election)][0]
    assert TimerForecast(scenario).parting_tick() == pytest.approx(first_tick, abs=110)
    assert "repeat" in described(analysis(*drifting, "link.loss=0.05").election_failures)
    assert works_for_every_winner([*drifting, *pasted(described(run.election_failures))])
    close = analysis(*robot, "board.hip.clock.skew_ppm=1", "link.loss=0.6")
    assert close.failed_elections
    assert not close.has_unprovoked_election_failures


@pytest.mark.parametrize("source", ["paper", "add-module"])
@pytest.mark.parametrize("repeats", [1, 2])
def test_equal_skews_need_a_spare_repeat_also_under_loss(source, repeats):
    robot = ["election.protocol=event-triggered", "election.timer=free", "election.rounds=8"]
    robot += [f"election.params.repeats={repeats}", "board.*.clock.skew_ppm=1300", "event=[]"]
    assert bool(analysis(*robot, source=source).failed_elections) == (repeats == 1)
    lossy = analysis(*robot, "link.loss=0.3", source=source)
    assert lossy.has_unprovoked_election_failures == (repeats == 1)


def random_fault(rng):
    link, at = rng.choice(["ankle-knee", "knee-hip"]), f"at_s={rng.randint(1, 500) / 1e3}"
    return rng.choice(
        [
            f"link.loss={rng.choice([0.05, 0.3])}",
            f'event=[{{{at}, do="cut", link="{link}", duration_s=0.3}}]',
            f'event=[{{{at}, do="unplug", joint="{rng.choice(JOINTS)}"}}]',
        ]
    )


def test_no_fault_fails_a_robot_whose_elections_work():
    rng, plans = Random(1), []
    while len(plans) < PLANS:
        pair = rng.choice([("quorum", "free"), ("event-triggered", "free"), rng.choice(PAIRS)])
        if works_for_every_winner(robot := random_robot(rng, *pair)):
            plans.append([*robot, random_fault(rng)])
    assert [plan for plan in plans if analysis(*plan).has_unprovoked_election_failures] == []


@pytest.mark.parametrize("seed", range(PLANS))
def test_the_advice_of_check_repairs_event_triggered_elections(seed):
    rng = Random(seed)
    robot = random_robot(rng, "event-triggered", "free")
    robot += [f"board.*.clock.skew_ppm={rng.choice([0, 7000, -7000])}", "election.rounds=30"]
    robot += [f"link.delay_ms={rng.choice([0, 0, 1, 3])}"]
    assert works_for_every_winner([*robot, *round_advice(load("paper", robot)).fix]), robot


@pytest.mark.parametrize(
    ("source", "event", "joint"),
    [
        ("paper", 'do="unplug", joint="ankle", duration_s=0.05', "ankle"),
        ("add-module", 'do="plug", joint="neck", module="head"', "neck"),
    ],
)
@pytest.mark.parametrize(
    ("setting", "protocols"),
    [
        ("election.period_s=0.1", ["quorum"]),
        ("election.period_s=0.02", ["quorum"]),
        ("board.*.clock.skew_ppm=1001", ["quorum", "max-consensus"]),
    ],
)
def test_a_board_that_a_quorum_excludes_is_named_with_remedies(
    source, event, joint, setting, protocols
):
    settings = *QUORUM, setting, f"event=[{{at_s=0.23, {event}}}]"
    run = analysis(*settings, source=source)
    assert run.has_unprovoked_election_failures
    assert f"excluded {joint};" in described(run.election_failures)
    for remedy, protocol in zip(
        described(run.election_failures).split(", or "), protocols, strict=True
    ):
        repaired = analysis(*settings, *pasted(remedy), source=source)
        assert repaired.trajectory.scenario.election.protocol == protocol
        assert not repaired.has_unprovoked_election_failures
        assert repaired.epochs.agreed()[-3:].all()


@pytest.mark.parametrize("network", NETWORKS)
def test_the_advised_gossip_has_the_rounds_for_the_bus(network):
    drift = "board.ankle.clock.skew_ppm=-10000", "board.hip.clock.skew_ppm=10000"
    settings = *network, *drift, "election.timer=free", "election.rounds=8"
    (note,) = timer_notes(load("paper", settings))
    assert pasted(described(analysis(*settings).election_failures)) == pasted(note)
    assert works_for_every_winner([*settings, *pasted(note)])


@pytest.mark.parametrize(("offset_ms", "skew_ppm", "notes"), [(1, 0, 0), (2, 0, 1), (1, 50, 1)])
def test_a_quorum_over_one_tick_apart_gets_a_note(offset_ms, skew_ppm, notes):
    clocks = f"board.hip.clock.offset_ms={offset_ms}", f"board.*.clock.skew_ppm={skew_ppm}"
    assert sum("two leaders" in n for n in timer_notes(load("paper", [*QUORUM, *clocks]))) == notes


@needs_emulator
def test_the_overruns_of_a_chip_are_not_blamed_on_its_timer():
    slow = {"board.knee.mcu.clock_mhz": 55, "election.timer": "free", "run.duration_s": 0.15}
    messages = {v["kind"]: v["message"] for v in decmesh.run("paper", set=slow).summary["verdicts"]}
    assert "overrun" in messages
    assert "timers" not in messages["failed-elections"]
