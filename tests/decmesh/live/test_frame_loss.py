"""The loss plot is steady under random loss, and shows a cut at once."""

import numpy as np
import pytest

from decmesh.live.frame_loss import FRAMES_MIN, WINDOW_FRAMES, RunningLoss
from decmesh.live.recorded_run import RecordedRun
from decmesh.recording.reading import read_recording
from tests.decmesh.spools import native_spool
from tests.decmesh.statuses import board_status, link_status, robot_status
from tests.recorded import write_mcap


def playback(folder, *scenario):
    write_mcap(native_spool(*scenario), folder / "run.mcap")
    return RecordedRun("", read_recording(folder / "run.mcap"))


def polled(received, every, cut=()):
    """Return the loss of a link by tick, if the status is polled after `every` ticks."""

    def status(tick):
        boards = [board_status(joint, answered_tick=tick) for joint in ("ankle", "knee")]
        counters = {"consumed": int(received[:tick].sum()), "faults": {"cut": tick in cut}}
        return robot_status(boards=boards, links=[link_status("ankle", "knee", **counters)])

    loss, ticks = RunningLoss(), range(every, len(received), every)
    return {tick: loss.update(status(tick), status(tick - every))[0] for tick in ticks}


@pytest.mark.quick_cases(1, 2)
@pytest.mark.parametrize("every", [1, 33, 400])
def test_steady_loss_is_steady_at_any_pace(every):
    for tick, percent in polled(np.random.default_rng(1).random(600) > 0.2, every).items():
        assert (percent is None) == (tick < FRAMES_MIN)
        assert tick < WINDOW_FRAMES or 10.0 < percent < 30.0


def test_a_cut_and_its_end_show_in_the_next_status():
    cut = range(105, 155)
    loss = polled(~np.isin(np.arange(200), cut), 10, cut)
    assert [loss[tick] for tick in (100, 110, 150, 160, 170)] == [0, 100, 100, 0, 0]


def test_old_losses_leave_the_average():
    loss = polled(np.arange(400) >= 100, 10)
    assert [loss[tick] for tick in (100, 200, 300)] == [100, 50, 0]


@pytest.mark.slow
def test_playback_has_the_same_average_at_any_zoom(tmp_path):
    played = playback(tmp_path, "paper", "run.duration_s=0.8", "link.loss=0.2")
    whole, zoomed = (np.array(played.points(rows))[:, -4:] for rows in (None, slice(500, 520)))
    assert np.abs(whole[WINDOW_FRAMES:] - 20.0).max() < 10.0
    assert np.array_equal(zoomed, whole[500:520])


@pytest.mark.slow
def test_a_cut_of_one_among_many_links_shows_at_once(tmp_path):
    cut = 'event=[{at_s=0.1, do="cut", link="j7-j8"}, {at_s=0.15, do="heal", link="j7-j8"}]'
    played = playback(tmp_path, "chain", "body.modules=12", "run.duration_s=0.2", cut)
    assert len(played.curves[-1].names) == 2
    worst, mean = np.array(played.points())[:, -2:].T
    assert worst[[98, 100, 148, 150]].tolist() == [0, 100, 100, 0]
    assert mean[120] == pytest.approx(100 * 2 / 22, abs=1e-3)
