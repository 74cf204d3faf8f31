"""How a running robot is, for a terminal: boards, links, deadlines, and what is wrong."""

from collections.abc import Iterator
from math import degrees
from typing import Any

from rich.table import Table

from protocol.wire.floods import FrameFlood
from protocol.wire.frames import Reason


def status_shown(now: dict[str, Any]) -> Iterator[Table | str]:
    """What the plant says of its robot, as tables and lines."""
    yield "; ".join(_headline(now))
    yield from now["to_do"]
    if len(now["sides"]) > 1:
        yield f"partitioned: {' | '.join(', '.join(side) for side in now['sides'])}"
    yield _boards(now["boards"])
    for board in now["boards"]:
        for line in _troubles(board):
            yield f"{board['joint']}: {line}"
    for broken in now["sensor_faults"]:
        yield f"{broken['joint']}: {broken['sensor']} is {broken['fault']}"
    links = Table("link", "faults", "", box=None)
    for link in now["links"]:
        faults = ", ".join(
            "cut" if name == "cut" else f"{name} {value:g}"
            for name, value in link["faults"].items()
        )
        one_way = "not received" if link["one_way"] else ""
        links.add_row(f"{link['from']} to {link['to']}", faults or "none", one_way)
    yield links
    if "support" in now:
        tilt_deg, way_cm = (
            degrees(now["support"]["tilt_rad"]),
            100.0 * now["support"]["translation_m"],
        )
        yield f"support: tilt {tilt_deg:+.2f}°, translation {way_cm:+.2f} cm"
    if "realtime" in now:
        yield _deadlines(now["realtime"], now["tick_s"])
    for storm in now["storms"]:
        yield str(FrameFlood(storm["origin"], storm["per_s"], Reason(storm["reason"])))


def _headline(now: dict[str, Any]) -> Iterator[str]:
    """Yield the tick, the phase of the run, and the boards that are late or missing.

    `waits_for` is not used: it lists every board that is still computing the open tick.
    """
    yield f"tick {now['tick']} ({now['tick'] * now['tick_s']:.3f} s)"
    if not now.get("begun", True):
        yield "not started"
    elif now["tick"] < 0:
        yield "warm-up"
    if awaited := [*now.get("late", ()), *now.get("missing", ())]:
        yield f"waits for {', '.join(awaited)}"
    elif now.get("unlinked"):
        yield f"waits for the links of {', '.join(now['unlinked'])}"
    if stale := [board["joint"] for board in now.get("realtime", ()) if board.get("stale")]:
        yield f"no current torque from {', '.join(stale)}"
    if now.get("held"):
        yield "paused, continue with decmesh resume or decmesh step"


def _boards(boards: list[dict[str, Any]]) -> Table:
    columns = ("board", "incarnation", "state", "enabled", "torque (N m)", "fault")
    table = Table(*columns, box=None)
    for board in boards:
        torque = f"{board['torque_nm']:.2f}" if "torque_nm" in board else "-"
        enabled = "yes" if board["enabled"] else "no"
        fault = str(board["fault"]["code"]) if board["fault"] else "-"
        # The plant learns of a board by admitting it, and of its state by its first torque frame.
        state = "enrolled" if board["state"] == "enrolling" else board["state"]
        about = board["joint"], str(board["incarnation"] or "-"), state
        table.add_row(*about, enabled, torque, fault)
    return table


def _troubles(board: dict[str, Any]) -> Iterator[str]:
    """What a board counts that is not 0, and what has failed on it."""
    if board.get("socket"):
        yield "empty socket" if board["module"] is None else f"module {board['module']}"
    counted = [f"{name} {count}" for name, count in board["counters"].items() if count]
    if counted:
        yield ", ".join(counted)
    if board["stuck"]:
        yield f"stalled {board['stuck']} times"
    if board["plug_failure"]:
        yield f"could not be plugged in: {board['plug_failure']}"
    if board["unplug_failure"]:
        yield f"could not be unplugged: {board['unplug_failure']}"
    if board["fault"]:
        first, *_ = board["fault"]["text"].splitlines()
        yield f"fault {board['fault']['code']} ({board['fault']['name']}), {first}"


def _deadlines(boards: list[dict[str, Any]], tick_s: float) -> Table:
    """How boards in realtime keep their time."""
    table = Table("board", "rate", "missed", "max wake-up delay (ms)", "torque age (ms)", box=None)
    for board in boards:
        age_ticks = board["torque_age_ticks"]
        age = "-" if age_ticks is None else f"{age_ticks * tick_s * 1e3:g}"
        missed = f"{board['missed']} of {board['periods']}"
        late = f"{board['late_ms_max']:.1f}"
        table.add_row(board["joint"], f"{board['rate_hz']:g} Hz", missed, late, age)
    return table
