"""Playback in the live page matches the recording at every tick."""

import json

import msgspec
import numpy as np
import pytest

from decmesh.live.page_sources import RecordedSource
from decmesh.live.recorded_run import RecordedRun
from decmesh.live.server import Request
from decmesh.live.view import CONDITIONS, STATES
from protocol.robot.states import State
from tests.decmesh.recordings import recording, run


@pytest.fixture(scope="module")
def faulty_run() -> RecordedRun:
    """A run in which links fail and a board is unplugged and plugged in again."""
    return RecordedRun("storm", recording(run("storm")))


@pytest.mark.slow
def test_each_tick_is_shown_as_it_was_recorded(faulty_run: RecordedRun) -> None:
    trajectory = faulty_run.run
    for tick in range(0, trajectory.ticks, 97):
        view = faulty_run.at(tick)
        assert [board.enabled for board in view.boards] == (trajectory.enabled[tick] > 0).tolist()
        states = [
            0 if board.state == "absent" else State[board.state.upper()] for board in view.boards
        ]
        assert states == trajectory.state[tick].tolist()
        orientations_rad = trajectory.orientations_rad[tick]
        for segment, orientation_rad in zip(view.segments, orientations_rad, strict=True):
            forward_m, up_m = np.subtract(segment.end_m, segment.start_m)
            assert np.arctan2(forward_m, up_m) == pytest.approx(orientation_rad)


@pytest.mark.slow
def test_segments_start_at_the_end_of_their_parent() -> None:
    two_arms = RecordedRun("arms", recording(run("two-arms", "run.duration_s=0.05")))
    _, _, trunk, left_arm, _, right_arm, _ = two_arms.at(40).segments
    assert trunk.end_m == left_arm.start_m == right_arm.start_m
    assert left_arm.end_m != right_arm.end_m


@pytest.mark.slow
@pytest.mark.parametrize("rows", [slice(1900, 2200), slice(4900, 5100), slice(7000, 7100)])
def test_a_socket_has_an_angle_only_with_a_module(rows: slice) -> None:
    ticks_with_module = [*range(2050, 5000), *range(7050, 7100)]
    modules = RecordedRun("modules", recording(run("add-module", "run.duration_s=7.1")))
    angles_deg = np.array(modules.points(rows))[:, 1:5]
    assert np.isfinite(angles_deg[:, :3]).all()
    expected = np.isin(np.arange(rows.start, rows.stop), ticks_with_module)
    assert np.isfinite(angles_deg[:, 3]).tolist() == expected.tolist()


def test_the_page_has_a_condition_for_every_board_state() -> None:
    assert set(CONDITIONS) == set(STATES)


@pytest.mark.slow
def test_rounds_belong_to_the_current_epoch(faulty_run: RecordedRun) -> None:
    """The first round has the board's own error, and no round belongs to another election."""
    epochs, joints = faulty_run.recording.epochs, faulty_run.run.joints
    assert epochs is not None
    for row in range(0, len(epochs.number), 7):
        for board, view in enumerate(faulty_run.at(int(epochs.latch_tick[row])).boards):
            if epochs.members[row, board]:
                assert [entry.round for entry in view.rounds] == list(range(9))
                assert view.rounds[0].joint == joints[board]
                w_deg = np.degrees(epochs.w_rad[row, board])
                assert view.rounds[0].error_deg == pytest.approx(w_deg)


@pytest.mark.slow
def test_failed_elections_are_listed_as_events(faulty_run: RecordedRun) -> None:
    epochs = faulty_run.recording.epochs
    assert epochs is not None
    failed_ticks = epochs.latch_tick[
        (epochs.enabled_boards != 1) | (epochs.rounds_to_agreement < 0)
    ].tolist()
    assert [event.tick for event in faulty_run.events() if event.kind == "election"] == failed_ticks
    assert failed_ticks


@pytest.mark.slow
def test_link_style_reflects_its_faults(faulty_run: RecordedRun) -> None:
    looks = {
        link.look
        for tick in range(0, faulty_run.run.ticks, 50)
        for link in faulty_run.at(tick).links
    }
    assert looks == {"lossy", "cut"}


@pytest.mark.slow
def test_two_runs_are_synchronised_by_simulated_time(faulty_run: RecordedRun) -> None:
    other = RecordedRun("slower", recording(run("paper", "run.tick_ms=2", "run.duration_s=0.5")))
    source = RecordedSource([faulty_run, other])
    for tick in (0, 100, 499):
        view = source.poll({"tick": tick})["robots"]
        assert view[1].time_s == pytest.approx(view[0].time_s, abs=other.run.tick_s / 2 + 1e-9)
    description = json.loads(
        msgspec.json.encode(source.describe())
    )  # JSON encoding turns NaN into null.
    for robot in description["robots"]:
        lines = sum(len(curves["names"]) for curves in robot["curves"])
        points = source.routes["GET range"](Request({"robot": robot["index"]}))["points"]
        assert {len(point) for point in points} == {1 + lines}
