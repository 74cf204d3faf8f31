"""Events that change nothing are reported: by `check` before the run, and as warnings after it."""

import json
from dataclasses import replace

import pytest
from msgspec import structs

from decmesh.cli.check import check
from decmesh.metrics.injected.lost_events import event_warnings, ignored_events
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from decmesh.scenario.reading import available
from decmesh.verdict.analysis import RunAnalysis
from protocol.robot.body_changes import Load
from protocol.robot.events import Admission, Departure, Plug, Unplug
from protocol.robot.scenario import ScenarioEvent
from tests.decmesh import recordings
from tests.decmesh.standing import verify_standing


def settings(*events):
    return "run.duration_s=0.2", f"event=[{', '.join(events)}]"


def push(at_s, force_n=5, for_s=0.001):
    return f'{{at_s={at_s}, do="push", segment="trunk", force_n={force_n}, duration_s={for_s}}}'


def knee(do, at_s):
    return f'{{at_s={at_s}, do="{do}", joint="knee"}}'


def cut(duration_s):
    return f'{{at_s=0.1, do="cut", link="all", duration_s={duration_s}}}'


def messages(run, kind="lost-event"):
    return [verdict.message for verdict in RunAnalysis(run).verdicts if verdict.kind == kind]


@pytest.mark.parametrize(
    ("events", "expected"),
    [
        ((push(0.198), push(0.198)), []),
        ((push(0.198), push(0.198), push(0.199, 7)), [("0.199 s", "+7 N", "one command per")]),
        ((knee("unplug", 0.05), knee("plug", 0.1), knee("unplug", 0.15)), []),
        ((knee("plug", 0.1),), [("0.1 s", "knee", "already plugged in")]),
        ((knee("unplug", 0.05), knee("unplug", 0.1)), [("0.1 s", "knee", "not plugged in")]),
        ((cut(0.1),), []),
        ((push(0.1, for_s=0.1),), []),
        ((push(0.15, for_s=0.1),), []),
    ],
)
def test_check_predicts_the_lost_events_of_the_run(events, expected):
    run = recordings.run("paper", *settings(*events))
    for lines in (messages(run), list(event_warnings(run.scenario))):
        assert len(lines) == len(expected)
        for line, parts in zip(lines, expected, strict=True):
            assert all(part in line for part in parts), line


def test_a_fault_that_outlasts_the_run_is_only_a_note_before_it():
    run = recordings.run("paper", *settings(cut(5.0)))
    (note,) = event_warnings(run.scenario)
    assert "5.1 s" in note
    assert messages(run) == []


def test_a_resolved_scenario_may_have_late_and_invalid_events():
    scenario = load("paper", list(settings(push(0.1))))
    events = (
        ScenarioEvent(50, Load(2, -100.0, 0.2, 0.0)),
        ScenarioEvent(200, Load(2, 1.0, 0.2, 0.0)),
    )
    rejected, late = messages(simulated(structs.replace(scenario, events=events)))
    assert "0.05 s" in rejected
    assert "no effect" in rejected
    assert "0.2 s" in late
    assert late.endswith("increase run.duration_s (or --duration, if given) to 1.2")


def test_a_plug_counts_while_the_unplugged_process_is_still_exiting():
    run = recordings.run("paper", *settings(knee("unplug", 0.05), knee("plug", 0.1)))
    events = [(50, Unplug(1)), (100, Plug(1)), (104, Departure(1, "unplugged"))]
    assert messages(replace(run, events=events)) == []


@pytest.mark.parametrize(
    ("later", "abandoned_tick", "is_lost"),
    [
        ([], 100, True),
        ([], 130, True),  # After a start-up time.
        ([], 200, False),  # In the added time of a test.
        ([(150, Admission(1, 2))], 100, False),
        ([(150, Plug(1)), (150, Admission(1, 2))], 100, True),
        ([(100, Admission(1, 2)), (120, Departure(1, "died")), (150, Plug(1))], 150, False),
    ],
)
def test_an_abandoned_scheduled_plug_is_lost_unless_its_board_joins(later, abandoned_tick, is_lost):
    run = recordings.run("paper", *settings(knee("unplug", 0.05), knee("plug", 0.1)))
    events = [(50, Unplug(1)), (50, Departure(1, "unplugged")), (100, Plug(1)), *later]
    lines = messages(replace(run, events=events, abandoned_plugs=((abandoned_tick, "knee"),)))
    assert ["0.1 s" in line and "never joined" in line for line in lines] == [True] * is_lost


def test_an_early_ending_explains_the_events_after_it():
    run = recordings.run("paper", *settings(push(0.15), push(0.16)))
    early = replace(run.rows(slice(0, 100)), events=[])
    assert messages(replace(early, ending="stopped")) == []
    assert messages(replace(early, ending="fell")) == []
    (fall,) = messages(replace(early, ending="fell"), "fall")
    assert "0.15 s" in fall
    assert "1 more" in fall


def test_check_lists_a_lost_event_among_its_warnings(capsys):
    overrides = list(settings(knee("plug", 0.1)))
    check("paper", overrides, as_json=True)
    assert any(
        "already plugged" in warning for warning in json.loads(capsys.readouterr().out)["warnings"]
    )


def test_a_shortened_verification_loses_no_events():
    verdict = verify_standing(load("paper", [f"event=[{push(5.0)}]"]), 0.5)
    assert not any("event" in line for line in (*verdict.problems, *verdict.notes))


@pytest.mark.slow
@pytest.mark.parametrize("name", available())
def test_built_in_scenarios_lose_no_events(name):
    assert list(event_warnings(load(name))) == []


UNPLUGGED = Departure(1, "unplugged")


@pytest.mark.parametrize(
    ("timeline", "lost_s"),
    [
        ({50: [Unplug(1)]}, [0.05]),
        ({50: [Unplug(1)], 53: [UNPLUGGED]}, []),
        ({50: [Unplug(1)], 70: [Departure(1, "died")]}, [0.05]),
        ({10: [Departure(1, "died")], 20: [Admission(1, 2)], 50: [Unplug(1)]}, [0.05]),
        ({20: [Unplug(1)], 50: [Unplug(1), UNPLUGGED]}, [0.02]),
        ({10: [Unplug(1), UNPLUGGED], 20: [Plug(1), Admission(1, 2)], 50: [Unplug(1)]}, [0.05]),
    ],
)
def test_an_unplug_is_lost_if_its_board_keeps_running(timeline, lost_s):
    events = [(tick, event) for tick, at_tick in timeline.items() for event in at_tick]
    unplugs = [knee("unplug", tick / 1000) for tick, event in events if isinstance(event, Unplug)]
    lost = ignored_events(load("paper", list(settings(*unplugs))), events, complete=True)
    assert [each.message for each in lost] == [
        f"the event at {at_s} s (knee: unplug requested) had no effect: the board kept running"
        for at_s in lost_s
    ]


@pytest.mark.parametrize(
    ("departed", "plugged", "admitted", "reason"),
    [
        (1000, 3000, 3000, None),
        (1050, 3000, 3600, None),
        (1500, None, None, None),
        (1501, None, None, "took effect only at 1.501 s"),
        (2000, 3000, 5000, "took effect only at 2 s"),
        (1300, 3000, 3000, "took effect only at 1.3 s"),
        (1400, 1200, 2000, None),
        (1000, None, 1500, "lasted only until 1.5 s"),
    ],
)
def test_an_outage_must_begin_in_time_and_last_as_requested(departed, plugged, admitted, reason):
    later = (departed, UNPLUGGED), (plugged, Plug(1)), (admitted, Admission(1, 2))
    timeline = [(1000, Unplug(1)), *sorted((e for e in later if e[0]), key=lambda e: e[0])]
    scenario = load("paper", [f"event=[{knee('unplug', 1.0)}]"])
    lines = [each.message for each in ignored_events(scenario, timeline, complete=True)]
    assert [reason in line for line in lines] == ([True] if reason else [])
    assert not list(ignored_events(load("paper"), timeline, complete=True)), "a live command"


def test_a_plug_after_an_abandoned_unplug_is_not_timed():
    run = simulated(load("paper", ["run.duration_s=0.2"]))
    run = replace(run, events=[*run.events, (50, Unplug(1)), (100, Plug(1))])
    assert RunAnalysis(run).plugs == []


@pytest.mark.parametrize("departs", [False, True])
def test_a_module_that_stays_after_its_unplug_is_a_lost_event(departs):
    events = '{at_s=0.02,do="plug",joint="neck",module="head"},{at_s=0.1,do="unplug",joint="neck"}'
    run = simulated(load("add-module", ["run.duration_s=0.2", f"event=[{events}]"]))
    kept = [entry for entry in run.events if departs or not isinstance(entry[1], Departure)]
    assert ["unplug" in line for line in messages(replace(run, events=kept))] == [True] * (
        not departs
    )
