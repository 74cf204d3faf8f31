"""The marks of a warning, and not its words, decide how `check` prints it."""

import pickle

import pytest

from decmesh.check.advice import least_stable_leg
from decmesh.check.scenario_warnings import check_warnings
from decmesh.check.text.advice_text import NO_OVERRIDES
from decmesh.scenario.finding import Finding
from decmesh.scenario.load import load
from decmesh.scenario.notes import Note
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import CHECK, Topic
from protocol.robot.scenario import canonical


def warnings_of(name, settings=()):
    prepared = prepare(name, settings, CHECK)
    return check_warnings(name, prepared, least_stable_leg(prepared.scenario), [], as_json=True)


def resolved_warnings(folder, settings):
    file = folder / "robot.json"
    file.write_bytes(canonical(load("paper", settings)))
    return warnings_of(str(file))


def test_a_note_keeps_its_marks_when_it_is_joined_and_sent_to_a_worker():
    line = Finding.of("too few rounds", Finding("use more", has_override=True))
    (note,) = pickle.loads(pickle.dumps([*Note.each_of(Topic.INPUTS, [line])]))  # noqa: S301
    assert note == "too few rounds; use more"
    assert (note.has_override, note.is_detail, note.topic) == (True, False, Topic.INPUTS)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("settings", "has_override"),
    [
        ("election.rounds=2 link.delay_ms=2", True),
        ("bus.kind=can", True),
        ("bus.kind=can-fd bus.every_ticks=8 election.protocol=event-triggered", True),
        ('network.spare_links=["ankle-hip"] election.rounds=1', True),
        ("network.neighbour_timeout_ms=2 link.loss=0.3", True),
        ("network.neighbour_timeout_ms=2 link.delay_ms=20 run.duration_s=0.01", True),
        ("election.timer=free board.knee.clock.skew_ppm=50", True),
        ("election.timer=free election.protocol=quorum board.knee.clock.offset_ms=5", True),
        ("election.timer=gossip board.knee.clock.skew_ppm=5", True),
        ("board.knee.clock.offset_ms=5", False),
    ],
)
def test_exactly_the_warnings_with_an_option_are_marked(settings, has_override, tmp_path):
    warnings = resolved_warnings(tmp_path, settings.split())
    assert (warnings[-1] == NO_OVERRIDES) == has_override
    for warning in set(warnings) - {NO_OVERRIDES}:
        assert warning.has_override == ("--set " in warning), warning


@pytest.mark.slow
@pytest.mark.parametrize("name", ["a: changes within b.csv", "a --set b.csv"])
def test_the_name_of_a_trace_marks_no_warning(name, tmp_path):
    (tmp_path / name).write_text("time_s,delay_ms\n0,0\n0.1,0.5\n0.2,0\n", encoding="utf-8")
    settings = [f"link.trace={tmp_path / name}", "election.rounds=9"]
    warnings = resolved_warnings(tmp_path, settings)
    assert [each.is_detail for each in warnings if name in each] == [False, True]
    assert NO_OVERRIDES not in warnings
