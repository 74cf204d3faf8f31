"""Terminal output for the status of a running robot: boards, links, deadlines and faults."""

from collections.abc import Iterator
from math import degrees
from typing import TYPE_CHECKING

from rich.table import Table

from protocol.robot.event_text import is_partitioned
from protocol.robot.states import FaultCode
from protocol.wire.floods import FrameFlood
from protocol.wire.frames import Reason

if TYPE_CHECKING:
    from protocol.wire.status import BoardStatus, DeadlineStatus, RobotStatus


def render_status(status: "RobotStatus") -> Iterator[Table | str]:
    """Yield the plant's status reply as tables and lines of text."""
    yield "; ".join(_headline(status))
    yield from status.instructions
    if _is_partitioned(status):
        yield f"partitioned: {' | '.join(', '.join(side) for side in status.sides)}"
    yield _boards(status.boards)
    for board in status.boards:
        for line in _board_notes(board):
            yield f"{board.joint}: {line}"
    for sensor in status.sensor_faults:
        state = {"drift": "drifting"}.get(sensor.fault, sensor.fault)
        yield f"{sensor.joint}: {sensor.sensor} is {state}"
    for motor in status.motor_faults:
        applied_nm = status.torques_nm[status.joints.index(motor.joint)]
        yield f"{motor.joint}: motor is {motor.fault}; it applies {applied_nm:.2f} N m"
    links = Table("link", "faults", "", box=None)
    for link in status.links:
        faults = ", ".join(
            "cut" if name == "cut" else f"{name} {value:g}" for name, value in link.faults.items()
        )
        one_way = "not received" if link.one_way else ""
        links.add_row(f"{link.sender} to {link.receiver}", faults or "none", one_way)
    yield links
    if support := status.support:
        tilt_deg, translation_cm = degrees(support.tilt_rad), 100.0 * support.translation_m
        yield f"support: tilt {tilt_deg:+.2f}°, translation {translation_cm:+.2f} cm"
    if status.realtime is not None:
        yield _deadlines(status.realtime, status.tick_s)
    for flood in status.floods:
        yield str(FrameFlood(flood.origin, flood.per_s, Reason(flood.reason)))


def _is_partitioned(status: "RobotStatus") -> bool:
    if status.biped is None:
        return len(status.sides) > 1
    sides = [[status.joints.index(joint) for joint in side] for side in status.sides]
    return is_partitioned(sides, two_legs=True)


def _headline(status: "RobotStatus") -> Iterator[str]:
    """Yield the tick, the phase of the run, and the boards that are late or missing.

    `waits_for` is not used: it lists every board that is still computing the open tick.
    """
    yield f"tick {status.tick} ({status.tick * status.tick_s:.3f} s)"
    if status.begun is False:
        yield "not started"
    elif status.tick < 0:
        yield "warm-up"
    if awaited := [*status.late, *(status.missing or ())]:
        yield f"waits for {', '.join(awaited)}"
    elif status.unlinked:
        yield f"waits for the links of {', '.join(status.unlinked)}"
    if stale := [board.joint for board in status.realtime or () if board.stale]:
        yield f"no current torque from {', '.join(stale)}"
    if status.paused:
        yield "paused, continue with decmesh resume or decmesh step"


def _boards(boards: "list[BoardStatus]") -> Table:
    columns = ("board", "incarnation", "state", "enabled", "torque (N m)", "fault")
    table = Table(*columns, box=None)
    for board in boards:
        torque = "-" if board.torque_nm is None else f"{board.torque_nm:.2f}"
        enabled = "yes" if board.enabled else "no"
        fault = str(board.fault.code) if board.fault else "-"
        # A board is admitted before its first torque frame reports its state.
        state = "enrolled" if board.state == "enrolling" else board.state
        cells = board.joint, str(board.incarnation or "-"), state
        table.add_row(*cells, enabled, torque, fault)
    return table


def _board_notes(board: "BoardStatus") -> Iterator[str]:
    """Yield a board's module, non-zero counters and failures."""
    if board.socket:
        yield "empty socket" if board.module is None else f"module {board.module}"
    counted = [f"{name} {count}" for name, count in board.counters.items() if count]
    if counted:
        yield ", ".join(counted)
    if board.stuck:
        yield f"stalled {board.stuck} times"
    if board.plug_failure:
        yield f"could not be plugged in: {board.plug_failure}"
    if board.unplug_failure:
        yield f"could not be unplugged: {board.unplug_failure}"
    if board.fault:
        first, *_ = board.fault.text.splitlines()
        yield f"fault {board.fault.code} ({FaultCode(board.fault.code).label}), {first}"


def _deadlines(boards: "list[DeadlineStatus]", tick_s: float) -> Table:
    """Return the table of the boards' deadline statistics in realtime mode."""
    table = Table("board", "rate", "missed", "max wake-up delay (ms)", "torque age (ms)", box=None)
    for board in boards:
        age_ticks = board.torque_age_ticks
        age = "-" if age_ticks is None else f"{age_ticks * tick_s * 1e3:g}"
        missed = f"{board.missed} of {board.periods}"
        late = f"{board.late_ms_max:.1f}"
        table.add_row(board.joint, f"{board.rate_hz:g} Hz", missed, late, age)
    return table
