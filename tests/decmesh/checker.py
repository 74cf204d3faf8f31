"""Invariants that every recording must satisfy, checked from the recorded data alone.

Nothing is replayed, so the checks also apply to runs with external boards or from other machines.
"""

from collections.abc import Iterator, Sequence
from itertools import pairwise
from math import copysign, fabs, isfinite

from plant_server.session.record import TickRecord
from plant_server.spool.spool import Spool
from protocol.robot.events import Admission, Departure, MidwayDeparture
from protocol.robot.scenario import ElectionSettings
from protocol.robot.states import DRIVING
from protocol.wire.frames import TorqueFrame, decode

TickFrames = list[TorqueFrame | None]
"""Each board's torque frame in one tick; None if the board was absent or sent none."""


class BrokenRecordingError(Exception):
    """A recording violates an invariant."""


def check(spool: Spool) -> int:
    """Check a recording, and return the number of epochs to which S13 applied.

    Raises `BrokenRecordingError`.
    """
    for before, after in pairwise(spool.ticks):
        _require(after.tick == before.tick + 1, "ticks are gap-free", after.tick)
    frames = list(_torque_frames(spool.ticks))
    for board, entry in enumerate(spool.scenario.boards):
        motor, limit_nm = entry.actuator, entry.servo.torque_limit_nm
        if motor.ideal and entry.foot is None:
            _check_torques(board, spool.ticks, frames, limit_nm, motor.hold_ticks)
    return _check_elections(spool.scenario.election, spool.ticks, frames)


def _torque_frames(ticks: Sequence[TickRecord]) -> Iterator[TickFrames]:
    """Yield each tick's frames, checking that exactly the admitted boards replied for that tick."""
    roster = [0] * len(ticks[0].answers)
    for record in ticks:
        for event in record.events:
            match event:
                case Admission(board, incarnation):
                    roster[board] = incarnation
                case Departure(board, _) | MidwayDeparture(board, _):
                    roster[board] = 0
        frames: TickFrames = [
            decode(TorqueFrame, answer) if answer else None for answer in record.answers
        ]
        for board, frame in enumerate(frames):
            if frame is None:
                _require(roster[board] == 0, "an admitted board replies", (record.tick, board))
                continue
            _require(frame.tick == record.tick, "a frame has the current tick", frame)
            _require(
                frame.incarnation == roster[board], "a frame has the admitted incarnation", frame
            )
        yield frames


def _check_torques(
    board: int,
    ticks: Sequence[TickRecord],
    frames: list[TickFrames],
    limit_nm: float,
    hold_ticks: int,
) -> None:
    """Check that an ideal motor applies its board's torque, within its limit, or else none."""
    held_nm, invalid_ticks = 0.0, 0
    for record, answers in zip(ticks, frames, strict=True):
        frame = answers[board]
        if frame is None:
            held_nm, invalid_ticks = 0.0, 0
        elif isfinite(frame.torque_nm):
            held_nm, invalid_ticks = (
                copysign(min(fabs(frame.torque_nm), limit_nm), frame.torque_nm),
                0,
            )
        else:
            invalid_ticks += 1
            held_nm = held_nm if invalid_ticks <= hold_ticks else 0.0
        applied = record.torques_nm[board]
        allowed = (0.0, held_nm) if record.tick >= 0 else (0.0,)
        _require(applied in allowed, "a torque is commanded or zero", (record.tick, board))
        driven = frame is not None and frame.state in DRIVING and record.tick >= 0
        _require(
            not driven or applied == held_nm, "a driving torque is applied", (record.tick, board)
        )


def _check_elections(
    election: ElectionSettings, ticks: Sequence[TickRecord], frames: list[TickFrames]
) -> int:
    """Check S13 in the epochs in which all boards drove and consumed every frame on time."""
    period_ticks, rounds = election.period_ticks, election.rounds
    first = ticks[0].tick
    if not election.enabled or rounds < len(ticks[0].answers) - 1:
        return 0
    checked = 0
    for start in range(0, ticks[-1].tick - rounds + 1, period_ticks):
        window = frames[start - first : start - first + rounds + 1]
        if start < first or not _is_fault_free(window):
            continue
        checked += 1
        enabled = [board for board, frame in enumerate(window[-1]) if frame and frame.enabled]
        _require(len(enabled) == 1, "S13 exactly one is enabled", (start, enabled))
    return checked


def _is_fault_free(window: list[TickFrames]) -> bool:
    present = [[frame for frame in tick_frames if frame] for tick_frames in window]
    if {len(frames) for frames in present} != {len(window[0])}:
        return False
    members = {tuple(frame.incarnation for frame in frames) for frames in present}
    driving = all(frame.state in DRIVING for frames in present for frame in frames)
    on_time = all(
        use.heard_mask & 1 for frames in present[1:] for frame in frames for use in frame.links
    )
    return len(members) == 1 and driving and on_time


def _require(holds: object, name: str, detail: object) -> None:
    if not holds:
        raise BrokenRecordingError(f"{name}: {detail}")
