"""The limits of a block follow the duration of ticks, and never postpone a timeout."""

from queue import Empty
from types import SimpleNamespace
from unittest.mock import MagicMock

import pytest

from plant_server.process import lockstep_loop, native_ticks
from plant_server.process.block_limits import RECENT_TICKS, BlockLimits


@pytest.mark.parametrize(
    ("ticks_ms", "check_every_s", "expected_s"),
    [
        ([], 1.0, (0.05, 0.02)),
        ([0.5] * 20, 1.0, (0.05, 0.02)),
        ([0.5] * 20 + [5000], 1.0, (0.05, 0.02)),
        ([3] * 20, 1.0, (0.192, 0.024)),
        ([100] * 20, 1.0, (0.25, 0.25)),
        ([100] * 20, 0.2, (0.25, 0.05)),
        ([100] * 20 + [0.5] * 5, 1.0, (0.05, 0.02)),
    ],
)
def test_limits_follow_the_typical_tick_within_bounds(ticks_ms, check_every_s, expected_s):
    limits = BlockLimits(check_every_s)
    for tick_ms in ticks_ms:
        limits.add_tick(round(1e6 * tick_ms))
    assert limits.current == pytest.approx(expected_s)


@pytest.mark.parametrize("suspended_s", [0.0, 60.0])
def test_the_wait_in_c_counts_towards_the_timeout_but_a_suspension_does_not(
    suspended_s, monkeypatch
):
    waits_s = []

    def run_block(_stop_tick, limits):
        waits_s.append(limits.wait_s + suspended_s)
        return [], (0, (0,), 0)

    def get(timeout_s):
        waits_s.append(timeout_s)
        raise Empty

    clock = SimpleNamespace(monotonic=lambda: sum(waits_s), monotonic_ns=lambda: 1e9 * sum(waits_s))
    monkeypatch.setattr(lockstep_loop, "time", clock)
    monkeypatch.setattr(native_ticks, "time", clock)
    monkeypatch.setattr(native_ticks, "RemoteLoop", lambda *_: MagicMock(run=run_block))
    lockstep = MagicMock(waiting=True, waiting_for=[0], take_rejections=dict)
    lockstep.remove.side_effect = lambda *_: lockstep.configure_mock(waiting=False)
    boards = MagicMock(joints=["knee"], is_launcher_suspended=lambda: False)
    boards.network.events.get = get
    loop = lockstep_loop.PlantLockstepLoop(lockstep, boards, timeout_s=1.0, pace=MagicMock())
    for _ in range(RECENT_TICKS):
        loop._limits.add_tick(10**8)

    loop._finish_tick(*loop._native.run(100, None))

    lockstep.remove.assert_called_once_with(0, "silent")
    assert waits_s == [0.25 + suspended_s, 0.75]
