"""Hot-plug timing: from each plug to the board's first torque, first and correct election.

Times are simulated. In lockstep the body waits while a process starts, so they do not depend on the
host; in realtime they include the start of the process.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

import numpy as np

from decmesh.metrics.injected.boots import Boot
from decmesh.metrics.injected.history import fault_history
from decmesh.metrics.injected.intervals import NEVER, overlapping
from decmesh.metrics.injected.lost_events import LostEvent
from decmesh.metrics.network.election_latency import decision_tick
from decmesh.metrics.network.heals import decided_before, delay_text, timed_recovery
from decmesh.metrics.network.recovery_parts import RecoveryParts
from decmesh.recording.epochs import Epochs
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import BLOCK_ROWS, take
from protocol.robot.events import Admission, PartCommand, Plug, Unplug
from protocol.robot.modules import Attach, ModuleRejection, decode_module
from protocol.robot.states import DRIVING

SHOWN_MAX = 8

SLOW_START = "a board needs time to start in realtime"


class PlugTiming(NamedTuple):
    """One board or module that was plugged in during a run."""

    joint: str
    """The joint or socket."""
    module: str | None
    """Name of the module; None for an ordinary board."""
    tick: int
    """Tick of the plug command or, for a board that came without one, of its admission."""
    first_torque_s: float | None = None
    """Time until the board first drove its joint; None if it never did."""
    first_election_s: float | None = None
    """Time until the decision of its first election; None if it took part in none."""
    rejected: str | None = None
    """Why a scheduled module could not be attached; otherwise None."""
    correct_election_s: float | None = None
    """Time until the decision of its first election with agreement and exactly one winner, which is
    not a stale leader; None if the joint took part in none. A further outage prolongs it."""
    recovery_parts_ms: RecoveryParts | None = None
    """The [parts](elections.md#recovery) of that time: `boot`, `wait`, `failed_elections` and
    `agreeing_election`. Parts of 0 are omitted. None without a correct election."""


def plug_timings(run: Trajectory, epochs: Epochs | None) -> list[PlugTiming]:
    """Return the plugs of a run in chronological order, excluding its initial boards."""
    timings = []
    for board, plug, ticks in _plugs(run):
        is_starting = plug.rejected is None and plug.tick < run.start_tick < ticks.start
        if is_starting or run.start_tick <= plug.tick < run.end_tick:
            torque = _first_torque(run, board, ticks)
            election = _first_vote(run, epochs, board, ticks)
            # As after a heal, a further outage prolongs the recovery. A module can be replaced.
            until = range(ticks.start, run.end_tick) if plug.module is None else ticks
            correct_s, parts = timed_recovery(run, epochs, plug.tick, until, board)
            timings.append(
                plug._replace(
                    first_torque_s=_since_s(run, plug, torque),
                    first_election_s=_since_s(run, plug, election),
                    correct_election_s=correct_s,
                    recovery_parts_ms=parts,
                )
            )
    return sorted(timings, key=lambda plug: plug.tick)


def skipped_boot_text(run: Trajectory, plug: PlugTiming) -> str:
    """Return a clause if a plug's times omit the boot, which only a command simulates; else ""."""
    board = run.joints.index(plug.joint)
    clock, boots = run.scenario.boards[board].clock, fault_history(run).boots[board]
    near = boots[overlapping(boots, plug.tick - 1, plug.tick + 1)]  # A boot can have no length.
    is_commanded = any(boot.command for boot in near if boot.first_tick == plug.tick)
    if is_commanded or not (clock.start_up_ticks or clock.start_up_jitter_ticks):
        return ""
    return "a restart by hand skips the boot time (clock.start_up_ms)"


def plug_lines(plugs: list[dict[str, Any]], run: Trajectory) -> Iterator[str]:
    """Describe a summary's `plugs`, at most `SHOWN_MAX` of them."""
    for plug in (PlugTiming(**entry) for entry in plugs[:SHOWN_MAX]):
        times = {"torque": plug.first_torque_s, "election": plug.first_election_s}
        result = ", ".join(
            f"no {milestone}" if time_s is None else f"first {milestone} after {1e3 * time_s:g} ms"
            for milestone, time_s in times.items()
        )
        if plug.first_election_s is not None:
            result += f", {delay_text(plug.correct_election_s)}"
        result = "; ".join(filter(None, [result, skipped_boot_text(run, plug)]))
        if plug.rejected is not None:
            result = f"rejected: {plug.rejected}"
        yield f"{_name(plug)} at {plug.tick * run.tick_s:.3f} s: {result}"
    if len(plugs) > SHOWN_MAX:
        yield f"{len(plugs) - SHOWN_MAX} more; see summary.json"


def late_plug_warnings(plugs: list[PlugTiming], tick_s: float) -> Iterator[LostEvent]:
    """Yield a warning for each accepted plug whose board never drove."""
    for plug in plugs:
        if plug.first_torque_s is None and plug.rejected is None:
            message = (
                f"{_name(plug)} was plugged in at {plug.tick * tick_s:.3f} s, but its board never"
                " drove the joint"
            )
            fix = "plug it in earlier or leave it in for longer (run.duration_s)"
            yield LostEvent(message, joint=plug.joint, advice=f"{SLOW_START}, so {fix}")


def early_fault_warnings(run: Trajectory, plugs: list[PlugTiming]) -> Iterator[LostEvent]:
    """Yield a warning for each timed fault that began while its module started."""
    for plug in plugs:
        if plug.module is None or plug.first_torque_s is None:
            continue
        for tick, event in run.events:
            if (
                isinstance(event, PartCommand)
                and event.ticks
                and run.joints[event.board] == plug.joint
                and 0.0 <= (tick - plug.tick) * run.tick_s < plug.first_torque_s
            ):
                message = (
                    f"the fault of {_name(plug)} at {tick * run.tick_s:.3f} s began before its"
                    " board drove the joint"
                )
                fix = f"leave more than {plug.first_torque_s:.3f} s after the plug"
                yield LostEvent(message, joint=plug.joint, advice=f"{SLOW_START}, so {fix}")


def _name(plug: PlugTiming) -> str:
    return plug.joint if plug.module is None else f"{plug.joint} ({plug.module})"


def _plugs(run: Trajectory) -> Iterator[tuple[int, PlugTiming, range]]:
    """Yield each plug with its board index and the ticks in which that board was present."""
    for board, boots in enumerate(fault_history(run).boots):
        attached = None  # A plug without a module repeats the last one.
        for boot in boots:
            command, result = boot.command, boot.result
            module = decode_module(command.module).name if isinstance(command, Attach) else attached
            rejected = result.text if isinstance(result, ModuleRejection) else None
            attached = module if rejected is None else attached
            # The times of a module that arrives during warm-up count from the release.
            tick = max(boot.first_tick, 0) if board in run.scenario.sockets else boot.first_tick
            plug = PlugTiming(run.joints[board], module, tick, rejected=rejected)
            yield board, plug, _present_ticks(run, boot)


def _present_ticks(run: Trajectory, boot: Boot) -> range:
    """Return the ticks with a boot's board. Without an admission, they are empty."""
    if isinstance(boot.result, Admission):
        has_left = boot.departure_tick < NEVER
        return range(boot.end_tick, boot.departure_tick if has_left else run.end_tick)
    tick = boot.end_tick if isinstance(boot.result, Plug | Unplug) else run.end_tick
    return range(tick, tick)


def _first_torque(run: Trajectory, board: int, ticks: range) -> int | None:
    start = run.start_tick
    for first in range(max(ticks.start, start), ticks.stop, BLOCK_ROWS):
        states = run.state[first - start : min(first + BLOCK_ROWS, ticks.stop) - start, board]
        if len(rows := np.flatnonzero(np.isin(states, DRIVING))):
            return first + int(rows[0])
    return None


def _first_vote(run: Trajectory, epochs: Epochs | None, board: int, ticks: range) -> int | None:
    if epochs is None:
        return None
    first = np.searchsorted(epochs.first_tick, ticks.start)
    rows = np.flatnonzero(epochs.members[first : decided_before(run, epochs, ticks.stop), board])
    if run.scenario.election.has_own_timers:  # A member may still wait for its timer to start.
        latches = epochs.latch_tick[first + rows] - run.start_tick
        rows = rows[take(run.epoch[:, board], latches) >= 0]
    return decision_tick(run, epochs, int(first + rows[0])) if len(rows) else None


def _since_s(run: Trajectory, plug: PlugTiming, tick: int | None) -> float | None:
    return None if tick is None else round((tick - plug.tick) * run.tick_s, 9)
