"""The result of a run in its short form, and the faults that no form may omit."""

import re

import pytest
from rich.console import Console

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.report.opening import opening
from decmesh.report.runs import analyse_recording
from decmesh.text.fault_rows import SHOWN_MAX
from decmesh.text.overview import overview
from decmesh.verdict.analysis import RunAnalysis
from tests.decmesh import recordings

WAITED = "wait for an election 50 ms, agreeing election 2 ms"


def lines(name, *settings, width=200, verbose=False):
    run = recordings.run(name, *settings)
    console = Console(width=width, color_system=None)
    with console.capture() as captured:
        console.print(overview(RunAnalysis(run).summary, RunMetrics(run), verbose=verbose))
    found = (" ".join(line.split()) for line in captured.get().splitlines())
    return [line for line in found if not line.startswith("Speed")]


def after_events(*events, settings=(), verbose=False):
    tables = ", ".join(f"{{{event}}}" for event in events)
    return lines("paper", "run.duration_s=1.2", f"event=[{tables}]", *settings, verbose=verbose)


def test_a_healthy_run_prints_each_constant_once():
    assert lines("paper", "run.duration_s=0.5")[1:] == [
        "Consensus 5 of 5 elections succeeded (max-consensus, every 100 ms)",
        "Rounds at most 2 to agreement (5 elections)",
        "Latency at most 2 ms to agreement (simulated)",
        "Leaders exactly one at all times",
    ]


def test_a_mostly_failing_election_has_no_bound_on_its_latency():
    found = lines("paper", "run.duration_s=0.5", 'event=[{at_s=0.05, do="cut", link="all"}]')
    assert "Latency no median: 4 of 5 never agreed" in found


@pytest.mark.parametrize(
    ("cut_s", "expected"),
    [
        (0.35, "p50 2 ms to agreement (simulated, 4 of 5 elections); p99, max: never"),
        (0.05, "no finite time to agreement (simulated, 1 of 5 elections); p50, p99, max: never"),
    ],
)
def test_an_infinite_percentile_is_printed_in_words(cut_s, expected):
    cut = f'event=[{{at_s={cut_s}, do="cut", link="all"}}]'
    assert f"Latency {expected}" in lines("paper", "run.duration_s=0.5", cut, verbose=True)


def test_a_single_board_without_a_warm_up_is_no_hot_plug():
    settings = "run.duration_s=0.1", "event=[]"
    assert lines("dec-pendulum", *settings)[1:] == [
        "Consensus elections are disabled; all joints move at once"
    ]
    replug = 'event=[{at_s=0.02, do="unplug", joint="ankle", duration_s=0.01}]'
    replugged = RunAnalysis(recordings.run("dec-pendulum", settings[0], replug))
    assert [plug.tick for plug in replugged.plugs] == [30]


@pytest.mark.slow
def test_the_tour_shows_its_failed_elections_its_leaders_and_each_fault_once():
    assert lines("tour", width=80)[1:] == [
        "Warning 5 of 40 elections failed: 5 with several winners [failed-elections]",
        "2 caused by knee-hip: loss 30 % (0.5 s to 1.45 s)",
        "3 caused by ankle-knee cut (1.85 s to 2.15 s)",
        "Consensus 35 of 40 elections succeeded (max-consensus, every 100 ms)",
        "Rounds median 2 to agreement (35 of 40 elections)",
        "Latency median 2 ms to agreement (simulated); 5 of 40 never agreed",
        "Leaders exactly one for 86.1 % of the time",
        "several leaders for 300 ms at 1.902 s, caused by ankle-knee cut",
        "1 more time, for 200 ms",
        "no leader for 52 ms at 2.65 s, caused by hip unplugged",
        "Faults 0.5 to 1.45 s knee-hip: loss 30 %",
        "all agree 52 ms after the repair",
        WAITED,
        "1.85 to 2.15 s ankle-knee cut; all agree 52 ms after the repair",
        "2.65 to 3.15 s hip, the leader, unplugged; next leader in 52 ms",
        "all agree 52 ms after its return",
    ]


def test_the_parts_of_a_recovery_are_printed_whenever_they_change():
    cuts = (
        f'at_s={at_s}, do="cut", link="knee-hip", duration_s=0.1'
        for at_s in (0.15, 0.35, 0.57, 0.75)
    )
    waits_ms = re.findall(r"wait for an election (\d+)", " ".join(after_events(*cuts)))
    assert waits_ms == ["50", "30", "50"]


def test_a_lasting_cut_has_an_open_overlap_and_no_recovery():
    assert after_events('at_s=1, do="cut", link="all"')[-4:] == [
        "Leaders exactly one for 83.4 % of the time",
        "several leaders for 198 ms, from 1.002 s to the end",
        "caused by all links cut",
        "Faults from 1 s all links cut; that cut off the leader, knee",
    ]


def test_a_quorum_counts_the_elections_that_a_majority_won():
    cut = 'at_s=0.15, do="cut", link="hip", duration_s=0.3'
    printed = after_events(cut, settings=["election.protocol=quorum"])
    assert printed[1].startswith("Consensus 12 of 12 elections succeeded (quorum, ")
    assert printed[2].endswith("(9 of 12; 3 won by a majority)")


@pytest.mark.parametrize(
    ("duration_s", "clause", "text"),
    [
        (1.2, "next leader in 92 ms", "92 ms to replace a lost leader"),
        (
            1.05,
            "the run ended without a single leader",
            "≥40 ms: the run ended before a lost leader was",
        ),
    ],
)
def test_a_lost_leader_shows_the_time_to_fail_over(duration_s, clause, text):
    unplug, settings = 'at_s=1.01, do="unplug", joint="hip"', [f"run.duration_s={duration_s}"]
    short = " ".join(after_events(unplug, settings=settings))
    assert "Faults from 1.01 s hip, the leader, unplugged" in short
    assert short.endswith(clause)
    assert f"Fail-over {text}" in " ".join(after_events(unplug, settings=settings, verbose=True))


@pytest.mark.slow
def test_the_loss_of_one_of_two_leaders_is_not_a_fast_fail_over():
    printed = lines("hotplug", "link.loss=0.2", "run.duration_s=5.1", verbose=True)
    assert "Fail-over none: a leader was lost while another board was also enabled" in printed
    assert "3 to 5 s hip, one of two leaders, unplugged" in printed


def test_only_a_link_fault_gets_the_recovery_of_a_heal_in_the_same_tick():
    during = "at_s=0.15, duration_s=0.1"
    printed = after_events(
        f'{during}, do="cut", link="knee-hip"',
        f'{during}, do="motor", joint="knee", fault="jammed"',
        f'{during}, do="push", segment="trunk", force_n=5',
    )
    assert printed[-6].startswith("Faults 0.15 to 0.25 s knee-hip cut")
    assert printed[-5:-2] == ["all agree 52 ms after the repair", *WAITED.split(", ")]
    assert printed[-2] == "0.151 to 0.251 s knee motor: jammed"
    assert printed[-1].startswith("Disturbance 0.152 to 0.252 s push")


def test_a_shortened_list_retains_the_repair_without_a_recovery():
    starts_s = [*(0.02 + 0.1 * n for n in range(SHOWN_MAX + 1)), 1.15]
    printed = after_events(
        *(f'at_s={at_s:.2f}, do="cut", link="knee-hip", duration_s=0.01' for at_s in starts_s)
    )
    assert printed[-3:] == [
        "1.15 to 1.16 s knee-hip cut; that cut off the leader, hip",
        "no correct election followed",
        "2 more decmesh report shows all",
    ]


def test_a_plug_without_elections_shows_its_first_torque():
    unplug = 'at_s=0.2, do="unplug", joint="hip", duration_s=0.1'
    printed = after_events(unplug, settings=["election.enabled=false"])
    assert printed[-1] == "Faults 0.2 to 0.3 s hip unplugged; first torque 10 ms after its return"


@pytest.mark.parametrize(("one_way", "links"), [("false", "links of"), ("true", "links from")])
def test_a_command_on_a_board_is_one_row(one_way, links):
    printed = after_events(f'at_s=0.15, do="cut", link="knee", duration_s=0.1, one_way={one_way}')
    rows = " ".join(printed).partition("Faults ")[2]
    assert rows.startswith(f"0.15 to 0.251 s {links} knee cut")
    assert rows.endswith(
        "all agree 51 ms after the repair wait for an election 49 ms, agreeing election 2 ms"
    )
    assert rows.count("knee") == 1


def test_a_command_on_a_board_stays_one_fault_after_a_heal_of_one_link():
    events = 'at_s=0.15, do="cut", link="knee"', 'at_s=0.25, do="heal", link="knee-hip"'
    assert after_events(*events)[-3:] == [
        "Faults from 0.15 s links of knee cut, on knee-hip until 0.25 s",
        "that cut off the leader, hip",
        "at 0.25 s knee-hip healed; no correct election followed",
    ]


def test_a_smaller_loss_has_no_recovery():
    smaller = 'at_s=0.5, do="loss", link="knee-hip", loss=0.02'
    printed = " ".join(after_events(smaller, settings=["link.loss=0.05"]))
    assert "from 0.5 s knee-hip: loss 2 %" in printed
    assert "all agree" not in printed


def test_healed_faults_hide_no_permanent_one():
    cuts = '{at_s=0.02, do="cut", link="knee-hip", duration_s=0.01, every_s=0.05, count=20}'
    motor = '{at_s=1.1, do="motor", joint="knee", fault="jammed"}'
    robot = "paper", "run.duration_s=1.2", f"event=[{cuts}, {motor}]"
    for verbose in (False, True):
        assert "from 1.1 s knee motor: jammed" in lines(*robot, verbose=verbose)
    recorded = analyse_recording(recordings.recording(recordings.run(*robot)), "run")
    assert ("from 1.1 s", "knee motor: jammed") in opening(recorded, several=False).faults


@pytest.mark.slow
@pytest.mark.parametrize(("joint", "time_ms"), [("left_ankle", 52), ("right_ankle", 51)])
def test_the_cable_between_two_legs_hides_no_recovery(joint, time_ms):
    pytest.importorskip("mujoco")
    cut = f'event=[{{at_s=0.1, do="cut", link="{joint}", duration_s=0.05}}]'
    rows = " ".join(lines("biped", "run.duration_s=0.3", cut)).partition("Faults ")[2]
    assert rows.startswith(f"0.1 to 0.151 s links of {joint} cut")
    assert f"all agree {time_ms} ms after the repair" in rows


@pytest.mark.slow
@pytest.mark.parametrize(
    ("event", "name"),
    [
        ('do="cut", link="ankle-knee"', "ankle-knee cut"),
        ('do="loss", link="ankle-knee", loss=0.95', "ankle-knee: loss 95 %"),
        ('do="motor", joint="knee", fault="jammed"', "knee motor: jammed"),
    ],
)
def test_harmless_delays_with_a_slower_recovery_hide_no_other_fault(event, name):
    delay = 'do="delay", link="knee-hip", delay_ms=2, duration_s=0.01'
    delays = (f"at_s={0.02 + 0.1 * n:.2f}, {delay}" for n in range(SHOWN_MAX))
    other = f"at_s=0.65, {event}, duration_s=0.34"
    printed = after_events(*delays, other, settings=["election.rounds=8"])
    assert f"0.65 to 0.99 s {name}" in " ".join(printed)
    assert printed[-1].startswith("1 more")


@pytest.mark.slow
def test_each_kind_of_fault_keeps_its_largest_among_many_cuts():
    cuts = 'at_s=0.09, do="cut", link="knee-hip", duration_s=0.05, every_s=0.1, count=7'
    motor, push = 'do="motor", joint="knee", fault="off"', 'do="push", segment="trunk"'
    events = (
        cuts,
        f"at_s=0.8, {motor}, duration_s=0.01",
        f"at_s=0.85, {motor}, duration_s=0.05",
        f"at_s=0.92, {push}, force_n=1, duration_s=0.05",
        f"at_s=1, {push}, force_n=40, duration_s=0.02",
    )
    assert "0.85 to 0.9 s knee motor: off" in after_events(*events)
    tables = ", ".join(f"{{{event}}}" for event in events)
    run = recordings.run("paper", "run.duration_s=1.2", f"event=[{tables}]")
    faults = opening(analyse_recording(recordings.recording(run), "run"), several=False).faults
    assert [time for time, text in faults if "cut" not in text] == ["0.85 to 0.9 s", "1 to 1.02 s"]
