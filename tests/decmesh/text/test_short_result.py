"""The result of a run in its short form, and the faults that no form may omit."""

import pytest
from rich.console import Console

from decmesh.metrics.analysis import RunAnalysis
from decmesh.report.opening import opening
from decmesh.report.runs import analyse_recording
from decmesh.text.fault_rows import SHOWN_MAX
from decmesh.text.overview import overview
from tests.decmesh import recordings


def lines(name, *settings, width=200, verbose=False):
    run = recordings.run(name, *settings)
    console = Console(width=width, color_system=None)
    with console.capture() as captured:
        console.print(overview(RunAnalysis(run).summary, run, verbose=verbose))
    found = (" ".join(line.split()) for line in captured.get().splitlines())
    return [line for line in found if not line.startswith("Speed")]


def after_events(*events, settings=()):
    tables = ", ".join(f"{{{event}}}" for event in events)
    return lines("paper", "run.duration_s=1.2", f"event=[{tables}]", *settings)


def test_a_healthy_run_prints_each_constant_once():
    assert lines("paper", "run.duration_s=0.5")[1:] == [
        "Consensus 5 of 5 elections reached agreement",
        "Rounds at most 2 to reach agreement (5 elections)",
        "Latency at most 2 ms to agreement (simulated, 5 elections)",
    ]


@pytest.mark.slow
def test_the_tour_fits_a_dozen_lines_and_shows_its_failed_elections():
    printed = lines("tour", width=80)
    causes = [line for line in printed if " caused by " in line]  # Each has a line of its own.
    assert len(causes) == 2
    assert len(printed) - len(causes) <= 11
    assert printed[1].startswith("Warning 5 of 40 elections failed")
    assert printed[-7:] == [
        "Rounds at most 2 to reach agreement (35 of 40 elections)",
        "Latency at most 2 ms to agreement (simulated, 35 of 40 elections)",
        "Leader median 2 ms, max 302 ms to elect one, over all elections",
        "Fail-over 52 ms to replace a lost leader",
        "Heal knee-hip: loss 30 % (0.5 s to 1.45 s): time to leader 52 ms",
        "Heal ankle-knee cut (1.85 s to 2.15 s): time to leader 52 ms",
        "Plug hip unplugged (2.65 s to 3.15 s): time to leader 52 ms",
    ]


def test_a_lasting_cut_gives_a_lower_bound_and_no_recovery():
    assert after_events('at_s=1, do="cut", link="all"')[-2:] == [
        "Leader median 2 ms, max ≥200 ms to elect one; the run ended first",
        "Fault all links cut (from 1 s)",
    ]


@pytest.mark.parametrize(
    ("duration_s", "text"),
    [
        (1.2, "92 ms to replace a lost leader"),
        (1.05, "≥40 ms: the run ended before a lost leader was replaced"),
    ],
)
def test_a_lost_leader_shows_the_time_to_fail_over(duration_s, text):
    unplug = 'at_s=1.01, do="unplug", joint="hip"'
    assert f"Fail-over {text}" in after_events(unplug, settings=[f"run.duration_s={duration_s}"])


@pytest.mark.slow
def test_the_loss_of_one_of_two_leaders_is_not_a_fast_fail_over():
    printed = lines("hotplug", "link.loss=0.2", "run.duration_s=5.1")
    assert "Fail-over none: a leader was lost while another board was also enabled" in printed


def test_only_a_link_fault_gets_the_recovery_of_a_heal_in_the_same_tick():
    during = "at_s=0.15, duration_s=0.1"
    printed = after_events(
        f'{during}, do="cut", link="knee-hip"',
        f'{during}, do="motor", joint="knee", fault="jammed"',
        f'{during}, do="push", segment="trunk", force_n=5',
    )
    recovered = {line.split()[0]: line.endswith("leader 52 ms") for line in printed[-3:]}
    assert recovered == {"Heal": True, "Fault": False, "Disturbance": False}


def test_a_shortened_list_retains_the_repair_without_a_recovery():
    starts_s = [*(0.02 + 0.1 * n for n in range(SHOWN_MAX + 1)), 1.15]
    printed = after_events(
        *(f'at_s={at_s:.2f}, do="cut", link="knee-hip", duration_s=0.01' for at_s in starts_s)
    )
    assert printed[-2:] == [
        "Heal knee-hip cut (1.15 s to 1.16 s): no correct election followed",
        "2 more; decmesh report shows all",
    ]


def test_a_plug_without_elections_shows_its_first_torque():
    unplug = 'at_s=0.2, do="unplug", joint="hip", duration_s=0.1'
    printed = after_events(unplug, settings=["election.enabled=false"])
    assert printed[-1] == "Plug hip unplugged (0.2 s to 0.3 s): first torque 10 ms later"


@pytest.mark.parametrize(("one_way", "links"), [("false", "links of"), ("true", "links from")])
def test_a_command_on_a_board_is_one_row(one_way, links):
    printed = after_events(f'at_s=0.15, do="cut", link="knee", duration_s=0.1, one_way={one_way}')
    assert [line for line in printed if line.startswith(("Heal", "Fault"))] == [
        f"Heal {links} knee cut (0.15 s to 0.251 s): time to leader 51 ms"
    ]


def test_a_command_on_a_board_stays_one_fault_after_a_heal_of_one_link():
    events = 'at_s=0.15, do="cut", link="knee"', 'at_s=0.25, do="heal", link="knee-hip"'
    assert after_events(*events)[-2:] == [
        "Fault links of knee cut (from 0.15 s, on knee-hip until 0.25 s)",
        "Heal knee-hip at 0.25 s: no correct election followed",
    ]


def test_a_smaller_loss_is_only_an_improvement():
    smaller = 'at_s=0.5, do="loss", link="knee-hip", loss=0.02'
    printed = after_events(smaller, settings=["link.loss=0.05"])
    assert printed[-1].startswith("Heal knee-hip improved at 0.5 s")


def test_healed_faults_hide_no_permanent_one():
    cuts = '{at_s=0.02, do="cut", link="knee-hip", duration_s=0.01, every_s=0.05, count=20}'
    motor = '{at_s=1.1, do="motor", joint="knee", fault="jammed"}'
    robot = "paper", "run.duration_s=1.2", f"event=[{cuts}, {motor}]"
    jammed = "knee motor: jammed (from 1.1 s)"
    assert f"Fault {jammed}" in lines(*robot)
    assert f"Fault {jammed}" in lines(*robot, verbose=True)
    recorded = analyse_recording(recordings.recording(recordings.run(*robot)), "run")
    assert opening(recorded, several=False).faults.startswith(jammed)


@pytest.mark.slow
@pytest.mark.parametrize(("joint", "time_ms"), [("left_ankle", 52), ("right_ankle", 51)])
def test_the_cable_between_two_legs_hides_no_recovery(joint, time_ms):
    pytest.importorskip("mujoco")
    cut = f'event=[{{at_s=0.1, do="cut", link="{joint}", duration_s=0.05}}]'
    row = f"Heal links of {joint} cut (0.1 s to 0.151 s): time to leader {time_ms} ms"
    assert row in lines("biped", "run.duration_s=0.3", cut)
