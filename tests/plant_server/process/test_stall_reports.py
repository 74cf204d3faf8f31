"""The plant's answer to a board that reports a missing link frame."""

from unittest.mock import MagicMock

import pytest

from plant_server.process.lockstep_loop import PlantLockstepLoop
from protocol.wire.frames import StallReport

KNEE, HIP = range(2)


def stalled_knee(*, hip_is_built_in, waiting_for=(KNEE,)):
    lockstep = MagicMock(waiting_for=list(waiting_for), take_rejections=dict)
    lockstep.plant.configure_mock(run_id=7, tick=5)
    lockstep.plant.roster.configure_mock(incarnations=[1, 1], adjacency=[[HIP], [KNEE]])
    boards = MagicMock(joints=["knee", "hip"], built_in={KNEE: True, HIP: hip_is_built_in})
    boards.network.gatherer = None
    boards.decode_stall.return_value = StallReport(7, 1, 5, HIP)
    boards.board_of.return_value = KNEE
    boards.holders.contested.return_value = False
    boards.plugs.unplug_queued = set()
    return PlantLockstepLoop(lockstep, boards, timeout_s=None, pace=MagicMock())


def report(loop):
    """Deliver one stall report, and return the boards whose observation is then repeated."""
    observe = loop.boards.network.observe
    observe.reset_mock()
    loop._handle_stall(MagicMock())
    loop._request_retransmissions()
    return [call.args[0] for call in observe.call_args_list]


@pytest.mark.parametrize(("is_built_in", "numbers"), [(True, [1, 2, 4, 8]), (False, [])])
def test_only_a_built_in_sender_gets_its_observation_again(is_built_in, numbers):
    loop = stalled_knee(hip_is_built_in=is_built_in)
    assert [number for number in range(1, 10) if report(loop) == [HIP]] == numbers


def test_the_repetition_waits_for_the_answer_of_the_sender():
    loop = stalled_knee(hip_is_built_in=True, waiting_for=(KNEE, HIP))
    assert report(loop) == []
    loop.lockstep.waiting_for.remove(HIP)
    loop._request_retransmissions()
    assert loop.boards.network.observe.call_args.args[0] == HIP


@pytest.mark.parametrize("has_reported", [True, False])
def test_only_a_missing_link_frame_names_a_subscriber_as_a_possible_cause(has_reported):
    loop = stalled_knee(hip_is_built_in=False)
    if has_reported:
        report(loop)
    loop._handle_late_boards(loop._silence.opened_s + 10.0)
    (line,) = loop.boards.console.log.call_args.args
    assert ("subscriber" in line, "of hip" in line) == (has_reported, has_reported)
    assert len(loop.boards.watch.rejections) == has_reported
