"""The note on faults whose start waits in the command queue."""

import warnings
from random import Random

import pytest

import decmesh
from decmesh.scenario.execution_order import execution_order
from decmesh.scenario.messages import shortened_faults
from decmesh.scenario.prepare import Draft, prepare
from decmesh.scenario.reading import available, read_scenario
from decmesh.scenario.uses import CHECK, STUDY
from protocol.robot.events import Admission, LinkChange, Plug, Scheduled, Unplug

PUSH = {"at_s": 0.01, "do": "push", "segment": "trunk", "force_n": 1.0, "duration_s": 0.01}
CUT = {"at_s": 0.01, "do": "cut", "link": "ankle-knee", "duration_s": 0.02}
UNPLUG = {"at_s": 0.01, "do": "unplug", "joint": "hip", "duration_s": 0.02}


def prepared(events, use=CHECK):
    written = read_scenario("paper")
    written.tree["event"], written.tree["run"]["duration_s"] = events, 0.2
    return prepare(Draft(written), [], use)


def notes(source):
    return [note for note in source.notes if "one command per tick" in note]


@pytest.mark.parametrize(
    ("fault", "name"),
    [(CUT, "ankle-knee"), (UNPLUG, "hip"), (UNPLUG | {"joint": "leader"}, "leader")],
)
def test_the_note_names_the_fault_and_its_fix_works(fault, name):
    (note,) = notes(prepared([PUSH, PUSH, fault]))
    assert all(part in note for part in (name, "0.01 s", "18 ms instead of 20 ms", "2 ms later"))
    assert not notes(prepared([PUSH, PUSH, fault | {"at_s": 0.012}]))


def test_a_series_gets_one_note():
    series = {"every_s": 0.05, "count": 3}
    (note,) = notes(prepared([PUSH | series, CUT | series]))
    assert "3 faults" in note


@pytest.mark.parametrize(
    "events",
    [
        [CUT, PUSH],
        [CUT, UNPLUG],
        [PUSH, CUT | {"link": "knee"}],
        [PUSH, UNPLUG | {"joint": "all"}],
        [PUSH, CUT | {"link": "knee", "every_s": 0.05, "count": 2}, UNPLUG | {"joint": "leader"}],
        [PUSH, CUT, {"at_s": 0.02, "do": "heal"}],
        [PUSH, CUT | {"duration_s": 1.0}],
    ],
)
def test_no_note_if_the_queue_shortens_nothing(events):
    assert not notes(prepared(events))


def test_a_study_does_not_search_for_such_faults(monkeypatch):
    monkeypatch.delattr(shortened_faults, "shortened_faults")
    assert not notes(prepared([PUSH, CUT], STUDY))


@pytest.mark.parametrize(("header", "count"), [("", 1), (shortened_faults.FINDING_HEADER, 0)])
def test_a_finding_of_stress_gets_no_note(tmp_path, header, count):
    cut = '{{at_s = 1, do = "cut", link = "{}", duration_s = {}}}'.format
    text = f'extends = "paper"\nevent = [{cut("ankle-knee", 0.1)}, {cut("knee-hip", 0.2)}]'
    (file := tmp_path / "a.toml").write_text(f"{header}\n{text}")
    assert len(notes(prepare(str(file), [], CHECK))) == count


@pytest.mark.slow
def test_no_built_in_scenario_has_the_note():
    assert not [name for name in available() if notes(prepare(name, [], CHECK))]


def random_events(random):
    """Return faults of distinct parts and pushes, which crowd into a few ticks."""
    faults = [CUT, CUT | {"link": "knee-hip"}, UNPLUG, UNPLUG | {"joint": "ankle"}, PUSH, PUSH]
    return [
        each | {"at_s": random.randint(10, 14) / 1e3, "duration_s": random.randint(1, 8) / 1e3}
        for each in random.sample(faults, random.randint(2, 6))
    ]


def part_of(command):
    return frozenset(command.pairs[0]) if isinstance(command, LinkChange) else command.board


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_the_faults_are_those_that_the_recording_shows_too_short(seed):
    events = random_events(Random(seed))
    start_up = {"board.*.clock.start_up_ms": seed % 3}
    robot = decmesh.Robot("paper", set={"run.duration_s": 0.2, "event": events} | start_up)
    robot.step(50)
    ticks, trajectory = {}, robot.result()._analysis.trajectory
    for tick, event in trajectory.events:
        if isinstance(event, LinkChange | Unplug | Plug):
            ticks.setdefault(part_of(event), []).append(tick)
    parts = {"ankle-knee": frozenset({0, 1}), "knee-hip": frozenset({1, 2}), "ankle": 0, "hip": 2}
    stated = {
        parts[each.get("link") or each["joint"]]: round(1e3 * each["duration_s"])
        for each in events
        if each["do"] != "push"
    }
    short = {part: span for part, span in ticks.items() if span[1] - span[0] < stated[part]}
    found = shortened_faults.shortened_faults(trajectory.scenario, events)
    assert {part_of(start.command): [start.tick, end.tick] for start, end, _ in found} == short


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
def test_the_predicted_ticks_of_groups_and_start_ups_are_those_of_the_recording(seed):
    random = Random(seed)
    group = random.choice([UNPLUG | {"joint": "all"}, CUT | {"link": "knee"}])
    keys = {
        "run.duration_s": 0.2,
        "event": [group | {"at_s": 0.005, "duration_s": 0.004}, *random_events(random)],
        "board.*.clock.start_up_ms": 1 + seed % 3,
        "board.hip.clock.start_up_jitter_ms": seed % 4,
    }
    with warnings.catch_warnings(action="ignore"):
        run = decmesh.run("paper", set=keys).ticks
    predicted = list(execution_order(run.scenario))
    commands = [entry for entry in run.events if isinstance(entry[1], Scheduled)]
    assert [(each.tick, each.command) for each in predicted] == commands
    admitted = [(tick, each.board) for tick, each in run.events if isinstance(each, Admission)]
    assert [
        (each.tick, each.admitted) for each in predicted if each.admitted is not None
    ] == admitted[3:]


def test_a_group_gets_the_note_if_start_ups_shorten_a_fault():
    written = read_scenario("paper")
    written.tree["event"] = [UNPLUG | {"joint": "all"}, CUT | {"at_s": 0.033, "duration_s": 0.005}]
    (note,) = notes(prepare(Draft(written), ["board.*.clock.start_up_ms=1"], CHECK))
    assert "3 ms instead of 5 ms" in note
