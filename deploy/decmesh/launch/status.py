"""Terminal output for the status of a running robot: boards, links, deadlines and faults."""

from collections import Counter
from collections.abc import Iterator
from math import degrees
from typing import TYPE_CHECKING

from rich.table import Table

from protocol.counts import counted
from protocol.robot.event_text import (
    SHIFT_UNITS,
    describe_link_faults,
    describe_shift,
    is_partitioned,
)
from protocol.robot.sensors import SHIFTS
from protocol.robot.states import FaultCode
from protocol.wire.floods import FrameFlood
from protocol.wire.frames import Reason

if TYPE_CHECKING:
    from protocol.wire.status import BoardStatus, DeadlineStatus, RobotStatus, SensorFaultStatus


COUNTER_TEXTS = {
    "held_ticks": "held a missing sample for {} tick{}",
    "extrapolated_ticks": "extrapolated for {} tick{}",
    "reckoned_ticks": "reckoned for {} tick{}",
    "incomplete_epochs": "missed a frame in {} election{}",
    "implausible_samples": "{} implausible sensor sample{}",
    "inconsistent_samples": "{} inconsistent sensor sample{}",
    "stuck_samples": "{} stuck sensor sample{}",
}
"""The description of each counter, with places for the count and a plural ending."""
REJECTED = "refused_"
"""The prefix of the counters of rejected frames, which the reason follows."""
REASON_TEXTS: dict[str, str] = {
    Reason.SIZE: "wrong size",
    Reason.CORRUPT: "wrong checksum",
    Reason.VERSION: "wrong version",
    Reason.MALFORMED: "malformed",
    Reason.RUN: "from another run",
    Reason.INCARNATION: "from a replaced board",
    Reason.EPOCH: "wrong epoch",
    Reason.TICK: "too late or too early",
    Reason.RANGE: "value out of range",
}


def render_status(status: "RobotStatus", *, compact: bool = False) -> Iterator[Table | str]:
    """Yield the plant's status reply as tables and lines of text, the headline first.

    The compact form merges links with equal faults, and has the counters last.
    """
    yield "; ".join(_headline(status))
    yield from status.instructions
    if _is_partitioned(status):
        yield f"partitioned: {' | '.join(', '.join(side) for side in status.sides)}"
    yield _boards(status.boards)
    for board in status.boards:
        for line in _board_notes(board):
            yield f"{board.joint}: {line}"
    if not compact:
        yield from _counter_lines(status.boards)
    yield from _hardware_faults(status)
    yield _links(status, compact=compact)
    if support := status.support:
        tilt_deg, translation_cm = degrees(support.tilt_rad), 100.0 * support.translation_m
        yield f"support: tilt {tilt_deg:+.2f}°, translation {translation_cm:+.2f} cm"
    if status.realtime is not None:
        yield _deadlines(status.realtime, status.tick_s)
    for flood in status.floods:
        yield str(FrameFlood(flood.origin, flood.per_s, Reason(flood.reason)))
    if compact:
        yield from _counter_lines(status.boards)


def _hardware_faults(status: "RobotStatus") -> Iterator[str]:
    for sensor in status.sensor_faults:
        yield f"{sensor.joint}: {sensor.sensor} {_sensor_state(sensor)}"
    for motor in status.motor_faults:
        applied_nm = status.torques_nm[status.joints.index(motor.joint)]
        share = "" if motor.share is None else f" at {100.0 * motor.share:g} % of its limit"
        yield f"{motor.joint}: motor is {motor.fault}{share}; it applies {applied_nm:.2f} N m"


def _sensor_state(sensor: "SensorFaultStatus") -> str:
    """Describe a sensor's fault, with the size of an offset or a drift if the plant reports it."""
    if sensor.amount is None or sensor.fault not in SHIFTS or sensor.sensor not in SHIFT_UNITS:
        return f"is {'drifting' if sensor.fault == 'drift' else sensor.fault}"
    size = describe_shift(sensor.sensor, sensor.fault, sensor.amount)
    return f"is {'drifting' if sensor.fault == 'drift' else 'offset'} by {size}"


def _links(status: "RobotStatus", *, compact: bool) -> Table:
    table = Table("link", "faults", "", box=None)
    rows = {
        (link.sender, link.receiver): (
            _link_faults(link.faults, status.tick_s),
            ", ".join(["spare"] * link.spare + ["not received"] * link.one_way),
        )
        for link in status.links
    }
    if not compact or not rows:
        for (sender, receiver), cells in rows.items():
            table.add_row(f"{sender} to {receiver}", *cells)
        return table
    ((usual, count),) = Counter(rows.values()).most_common(1)
    for (sender, receiver), cells in rows.items():
        if cells == usual:
            continue
        if rows.get((receiver, sender)) != cells:
            table.add_row(f"{sender} to {receiver}", *cells)
        elif status.joints.index(sender) < status.joints.index(receiver):
            table.add_row(f"{sender}-{receiver}", *cells)
    table.add_row("all" if count == len(rows) else "all others", *usual)
    return table


def _link_faults(faults: dict[str, float], tick_s: float) -> str:
    """List all faults, including those that a cut hides."""
    texts = (describe_link_faults({name: value}, tick_s) for name, value in faults.items())
    return ", ".join(texts) or "none"


def _counter_lines(boards: "list[BoardStatus]") -> Iterator[str]:
    """Yield a line for each board that has counted anything since its admission."""
    for board in boards:
        if texts := [_counter_text(name, count) for name, count in board.counters.items() if count]:
            yield f"{board.joint}: {', '.join(texts)}"


def _counter_text(name: str, count: int) -> str:
    """Describe a counter, including one that only a newer plant knows."""
    if name in COUNTER_TEXTS:
        return COUNTER_TEXTS[name].format(f"{count:,}", "" if count == 1 else "s")
    words = name.removeprefix(REJECTED).replace("_", " ")
    if name.startswith(REJECTED):
        return f"rejected {counted(count, 'frame')} ({REASON_TEXTS.get(words, words)})"
    return f"{count:,} {words}"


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
    """Yield a board's module and failures."""
    if board.socket:
        yield "empty socket" if board.module is None else f"module {board.module}"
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
