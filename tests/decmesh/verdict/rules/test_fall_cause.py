"""The faults of a run, and the cause of a fall in every output."""

from dataclasses import replace

import pytest

from decmesh.live.finished_runs import outcome_view
from decmesh.metrics.injected.fault_log import faults_in_range, listed_faults
from decmesh.metrics.posture.collapse import Collapse
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.reading import read_recording
from decmesh.report.opening import opening
from decmesh.report.runs import analyse_recording
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.rules.detection import fall_warnings
from decmesh.verdict.rules.fall_cause import collapse_cause, fall_cause
from protocol.robot.events import Admission, Departure, LinkChange, Plug, Push, ReferenceChange
from tests.commands import decmesh
from tests.decmesh.recordings import run

KNEE_HIP = ((1, 2), (2, 1))


def with_events(*events, scenario="paper", ending="fell"):
    return replace(
        run(scenario, "run.duration_s=4", "event=[]"), events=list(events), ending=ending
    )


def descriptions(trajectory):
    return [fault.describe(trajectory) for fault in faults_in_range(trajectory)]


@pytest.mark.slow
def test_terminal_banner_and_report_name_the_same_cause(tmp_path):
    """Unplugging the knee also partitions the network, which is the later event."""
    unplug = 'event=[{at_s=0.1, do="unplug", joint="knee"}]'
    result = decmesh("run", "hotplug-limp", "--twin", "--set", unplug, "--out", str(tmp_path / "r"))
    cause = "knee had had no board since 0.10 s and was limp"
    recording = read_recording(tmp_path / "r")
    assert cause in result.stderr
    assert cause in " ".join(result.stdout.split())
    assert outcome_view(RunAnalysis(recording)).cause == cause
    assert cause in opening(analyse_recording(recording, "r"), several=False).warnings[0]


def test_a_fall_names_the_latest_faults_but_no_old_ones_or_commands():
    fell = with_events(
        (100, Push(2, 10.0, 100)),
        (2000, Departure(1, "unplugged")),
        (2500, Admission(1, 2)),
        (3000, LinkChange(KNEE_HIP, {"cut": 1.0})),
        (3500, ReferenceChange(2, 0.1)),
    )
    assert fall_cause(fell) == "preceded by knee-hip cut (from 3 s), knee unplugged (2 s to 2.5 s)"
    assert fall_cause(replace(fell, ending="complete")) == fall_cause(with_events()) == ""


def test_further_faults_before_a_fall_are_counted():
    fell = with_events(*((3000 + 100 * i, Push(2, 10.0, 50)) for i in range(5)))
    assert fall_cause(fell).startswith("preceded by push on trunk +10 N (3.4 s to 3.45 s), ")
    assert fall_cause(fell).endswith(" and 2 more")


def test_a_cut_does_not_split_a_constant_loss():
    cut, healed = (LinkChange(KNEE_HIP, {"cut": value}) for value in (1.0, 0.0))
    assert descriptions(with_events((1000, cut), (1500, healed), scenario="lossy")) == [
        "all links: loss 20 % (from the start)",
        "knee-hip cut (1 s to 1.5 s)",
    ]


def test_a_time_range_keeps_the_start_of_an_earlier_fault():
    whole = with_events((100, Push(2, 10.0, 100)), (500, Departure(2, "died")))
    assert descriptions(whole.rows(slice(1000, 2000))) == ["hip died (from 0.5 s)"]


@pytest.mark.parametrize(
    ("why", "expected"), [("unplugged", []), ("silent", ["neck timed out (from 1 s)"])]
)
def test_detaching_a_module_is_not_a_fault(why, expected):
    assert descriptions(with_events((1000, Departure(3, why)), scenario="add-module")) == expected


@pytest.mark.slow
@pytest.mark.parametrize("how", ["limp", "passive"])
@pytest.mark.parametrize("at_s", [0.1, 4.0], ids=["moving", "standing"])
@pytest.mark.parametrize("joint", ["knee", "hip"], ids=["fall", "collapse"])
def test_each_kind_of_fall_names_the_joint_without_a_board(joint, at_s, how):
    unplug = f'event=[{{at_s={at_s}, do="unplug", joint="{joint}"}}]'
    (fall, *_) = fall_warnings(RunMetrics(run("paper", unplug, f"unattended.how={how}")))
    assert f"{joint} had had no board since {at_s:.2f} s and was {how}" in fall.message
    assert "preceded by" not in fall.message


def test_a_collapse_after_the_return_of_a_board_names_only_the_outage():
    outage = with_events((2000, Departure(2, "unplugged")), (2500, Admission(2, 2)))
    during, after = (
        collapse_cause(outage, Collapse("hip", "trunk", tick, "hanging", 90.0))
        for tick in (2499, 2500)
    )
    assert during.endswith("; hip had had no board since 2.00 s and was limp")
    assert after.endswith("reference; preceded by hip unplugged (2 s to 2.5 s)")


@pytest.mark.slow
def test_a_fall_in_the_follow_up_names_the_joint_without_a_board(tmp_path):
    unplug = '--set=event=[{at_s=1, do="unplug", joint="hip"}]'
    result = decmesh("test", "paper", "--set=run.duration_s=1.2", unplug, cwd=tmp_path)
    assert "when the run ended, hip had had no board since 1.00 s and was limp" in result.stdout


def test_a_boot_is_no_time_in_which_the_board_was_unplugged():
    plugged = (2000, Departure(2, "unplugged")), (2300, Plug(2))
    starting, back = with_events(*plugged), with_events(*plugged, (2700, Admission(2, 2)))
    assert descriptions(starting) == ["hip unplugged (2 s to 2.3 s)", "hip starting (from 2.3 s)"]
    (outage,) = listed_faults(starting)
    assert outage.describe(starting) == "hip unplugged (2 s to 2.3 s, then starting)"
    assert fall_cause(back).endswith("hip unplugged (2 s to 2.3 s, then starting until 2.7 s)")
