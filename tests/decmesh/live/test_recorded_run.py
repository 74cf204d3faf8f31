"""A recording on the page says what the recording says, at every tick."""

import json

import msgspec
import numpy as np
import pytest

from decmesh.live.page_sources import RecordedSource
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.server import Request
from protocol.robot.states import State
from tests.decmesh.recordings import recording, run

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def storm() -> RecordedRun:
    """Links fail, and a board is pulled and put back."""
    return RecordedRun("storm", recording(run("storm")))


def test_each_tick_is_shown_as_it_was_recorded(storm: RecordedRun) -> None:
    told = storm.run
    for tick in range(0, told.ticks, 97):
        shown = storm.at(tick)
        assert [board.enabled for board in shown.boards] == (told.enabled[tick] > 0).tolist()
        states = [0 if one.state == "absent" else State[one.state.upper()] for one in shown.boards]
        assert states == told.state[tick].tolist()
        orientations_rad = told.orientations_rad[tick]
        for segment, orientation_rad in zip(shown.segments, orientations_rad, strict=True):
            forward_m, up_m = np.subtract(segment.end_m, segment.start_m)
            assert np.arctan2(forward_m, up_m) == pytest.approx(orientation_rad)


def test_links_stand_on_those_that_carry_them() -> None:
    run_of_arms = RecordedRun("arms", recording(run("two-arms", "run.duration_s=0.05")))
    _, _, trunk, left_arm, _, right_arm, _ = run_of_arms.at(40).segments
    assert trunk.end_m == left_arm.start_m == right_arm.start_m
    assert left_arm.end_m != right_arm.end_m


def test_rounds_are_those_of_the_epoch(storm: RecordedRun) -> None:
    """The first is the board's own error; none is of another election."""
    epochs, joints = storm.recording.epochs, storm.run.joints
    assert epochs is not None
    for place in range(0, len(epochs.number), 7):
        for board, shown in enumerate(storm.at(int(epochs.latch_tick[place])).boards):
            if epochs.members[place, board]:
                assert [one.round for one in shown.rounds] == list(range(9))
                assert shown.rounds[0].joint == joints[board]
                w_deg = np.degrees(epochs.w_rad[place, board])
                assert shown.rounds[0].error_deg == pytest.approx(w_deg)


def test_wrong_elections_can_be_jumped_to(storm: RecordedRun) -> None:
    epochs = storm.recording.epochs
    assert epochs is not None
    wrong = epochs.latch_tick[
        (epochs.enabled_boards != 1) | (epochs.rounds_to_agreement < 0)
    ].tolist()
    assert [event.tick for event in storm.events() if event.kind == "election"] == wrong
    assert wrong


def test_links_look_as_bad_as_they_are(storm: RecordedRun) -> None:
    looks = {link.look for tick in range(0, storm.run.ticks, 50) for link in storm.at(tick).links}
    assert looks == {"lossy", "cut"}


def test_two_runs_are_in_step_by_their_time(storm: RecordedRun) -> None:
    other = RecordedRun("slower", recording(run("paper", "run.tick_ms=2", "run.duration_s=0.5")))
    exhibit = RecordedSource([storm, other])
    for tick in (0, 100, 499):
        shown = exhibit.now({"tick": tick})["robots"]
        assert shown[1].time_s == pytest.approx(shown[0].time_s, abs=other.run.tick_s / 2 + 1e-9)
    about = json.loads(msgspec.json.encode(exhibit.about()))  # What is no number is null by now.
    for one in about["robots"]:
        lines = sum(len(curves["names"]) for curves in one["curves"])
        points = exhibit.routes["GET range"](Request({"robot": one["index"]}))["points"]
        assert {len(point) for point in points} == {1 + lines}
