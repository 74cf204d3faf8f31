"""The recording checker accepts healthy runs and detects a violation of each invariant."""

from collections.abc import Callable
from typing import Any

import pytest

from plant_server.session.record import TickRecord
from protocol.robot.events import Departure
from protocol.wire.frames import TorqueFrame, decode, encode
from tests.decmesh.checker import BrokenRecordingError, check
from tests.decmesh.spools import SHORT, bad_link, spool

TICK = 150
"""A tick within an epoch. The next epoch opens in tick 200 and is latched in tick 202."""


@pytest.mark.parametrize("name", SHORT)
def test_checker_accepts_runs_with_faults(name: str) -> None:
    assert check(spool(name)) >= (3 if name == "paper" else 0)


@pytest.mark.slow
def test_every_epoch_of_a_healthy_run_is_checked() -> None:
    assert check(spool("paper", "run.duration_s=1")) == 10
    assert check(spool("paper", "run.duration_s=1", "election.enabled=false")) == 0


def test_epochs_with_late_frames_are_not_checked() -> None:
    assert check(bad_link(delay_ticks=1.0)) == 0


def with_knee_frame(**values: Any) -> Callable[[TickRecord], TickRecord]:
    def change(record: TickRecord) -> TickRecord:
        ankle, knee, hip = record.answers
        forged = encode(decode(TorqueFrame, knee)._replace(**values))
        return record._replace(answers=(ankle, forged, hip))

    return change


@pytest.mark.parametrize(
    ("tick", "change", "invariant"),
    [
        (TICK, lambda r: r._replace(tick=7), "gap-free"),
        (TICK, with_knee_frame(tick=TICK - 1), "current tick"),
        (TICK, with_knee_frame(incarnation=2), "admitted incarnation"),
        (TICK, lambda r: r._replace(answers=(b"", *r.answers[1:])), "admitted board replies"),
        (TICK, lambda r: r._replace(events=(Departure(1, "died"),)), "admitted incarnation"),
        (TICK, lambda r: r._replace(torques_nm=(1.0, *r.torques_nm[1:])), "commanded or zero"),
        (TICK, lambda r: r._replace(torques_nm=(0.0, *r.torques_nm[1:])), "torque is applied"),
        (-3, lambda r: r._replace(torques_nm=(1.0, 0.0, 0.0)), "commanded or zero"),
        (202, with_knee_frame(enabled=1), "S13"),
    ],
)
def test_checker_rejects_inconsistent_recording(
    tick: int, change: Callable[[TickRecord], TickRecord], invariant: str
) -> None:
    recorded = spool()
    ticks = list(recorded.ticks)
    ticks[tick - ticks[0].tick] = change(ticks[tick - ticks[0].tick])
    with pytest.raises(BrokenRecordingError, match=invariant):
        check(recorded._replace(ticks=ticks))
