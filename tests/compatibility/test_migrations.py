"""Stored follow-ups and link faults are read in the current form."""

import json
from pathlib import Path

import pytest
from msgspec import UNSET

from decmesh.metrics.injected.fault_log import listed_faults
from decmesh.recording.as_scenario import same_motion, saved_scenario
from decmesh.recording.reading import read_recording
from decmesh.recording.recorded_events import recorded_tables
from decmesh.scenario.inverse_events import event_tables
from decmesh.upgrade.follow_ups import upgrade_judging
from decmesh.upgrade.link_faults import with_link_durations
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.follow_up import ObstacleKind, StoredJudging, stored_judging
from decmesh.verdict.rules.late_faults import FILE_LIMIT
from tests.commands import decmesh

STORED = Path(__file__).parent / "recordings"


def test_withdrawn_messages_become_their_faults():
    warnings = [("weak", [("motor", 0, 5), ("motor", 1, 5)]), ("cut", [("cut", None, 9)])]
    stored = {"strict": True, "follow_up": {"withdrawn": ["weak"]}}
    assert upgrade_judging(stored, warnings) == {
        "strict": True,
        "follow_up": {"acted_later": [("motor", 0, 5), ("motor", 1, 5)]},
    }
    assert stored["follow_up"] == {"withdrawn": ["weak"]}


def test_final_stretches_become_open_measures():
    stretches = [[1.0, 6.0, "several", "left", False], [1.0, 6.0, "varying", "right", False]]
    facts = {"judging": {"follow_up": {"simulated_s": 5.0, "leaderless": stretches}}}
    assert stored_judging(facts).follow_up.open_measures == ("left_overlap_ms", "overlap_ms")


@pytest.mark.parametrize(
    ("obstacle", "kind"),
    [
        (
            (
                "the command was stopped before its verdict; repeat the run or, with built-in"
                " boards, use decmesh recover"
            ),
            ObstacleKind.INTERRUPTED,
        ),
        ("an in-process run did not repeat the motion", ObstacleKind.UNREPEATED),
        (
            "custom code cannot write log.csv: No space left on device; free some disk space",
            ObstacleKind.FULL_DISK,
        ),
        ("an in-process run did not repeat the motion; this was seen only in a repeat", UNSET),
        ("cannot write a file: No space left on device; free some disk space", UNSET),
        (None, UNSET),
    ],
)
def test_the_sentence_of_an_obstacle_gives_its_kind(obstacle, kind):
    facts = {"judging": {"follow_up": {"simulated_s": 0.0, "obstacle": obstacle}}}
    assert stored_judging(facts).follow_up.obstacle_kind is kind


def test_the_note_on_a_run_of_its_own_becomes_a_key():
    note = (
        "the follow-up did not repeat the motion, so it was judged as a run of its own; seed the"
        " randomness of custom code to follow this very run"
    )
    for notes, expected in ((["other", note], True), (["other"], UNSET)):
        facts = {"judging": {"follow_up": {"simulated_s": 20.0, "notes": notes}}}
        assert stored_judging(facts).follow_up.is_own_run is expected


def test_a_stored_obstacle_keeps_its_advice():
    """Only an obstacle of this kind adds the advice on files to the warning."""
    folder = STORED / "1de145b/unrepeated"
    analysis = RunAnalysis(read_recording(folder))
    stored = json.loads((folder / "summary.json").read_bytes())
    assert analysis.follow_up.obstacle_kind is ObstacleKind.UNREPEATED
    assert FILE_LIMIT in stored["reasons"][0]["advice"]
    assert analysis.summary["reasons"] == stored["reasons"]


@pytest.mark.parametrize(
    "follow_up",
    [1, {"obstacle": 1, "notes": 1}, {"withdrawn": 1}, {"leaderless": [1, [0, 0, [], 0]]}],
)
def test_a_damaged_follow_up_is_ignored(follow_up):
    assert stored_judging({"judging": {"follow_up": follow_up}}) == StoredJudging()


@pytest.mark.slow
def test_the_two_events_of_a_timed_link_fault_are_joined():
    recording = read_recording(STORED / "b96ceff/lockstep")
    scenario = recording.trajectory.scenario
    apart = recorded_tables(recording, scenario.run.ticks)["event"]
    joined = with_link_durations(apart, scenario, event_tables)
    assert [table for table in joined if table not in apart] == [
        {"at_s": 0.07, "do": "cut", "link": "knee-hip", "duration_s": 0.05}
    ]
    assert len(joined) == len(apart) - 1


@pytest.mark.slow
@pytest.mark.parametrize("name", ["1de145b/scripted-faults", "link-requests"])
def test_the_timed_faults_of_a_script_are_listed_with_or_without_recorded_requests(name):
    recording = read_recording(STORED / name)
    assert [(f.first_tick, f.end_tick, f.name) for f in listed_faults(recording.trajectory)] == [
        (0, 60, "all links: loss 10 %"),
        (10, 30, "all links: loss 50 %"),
        (40, 60, "knee-hip: delay 2 ms"),
    ]
    assert [table["duration_s"] for table in recorded_tables(recording, 60)["event"]] == [0.02, 0.1]
    assert same_motion(saved_scenario(STORED / name), lambda _: None)
    assert decmesh("replay", STORED / name).returncode == 0
