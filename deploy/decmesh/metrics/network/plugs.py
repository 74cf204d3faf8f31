"""Hot-plug timing: from each plug to the board's first torque, first and correct election.

Times are simulated. In lockstep the body waits while a process starts, so they do not depend on the
host; in realtime they include the start of the process.
"""

from collections.abc import Iterator
from functools import partial
from typing import Any, NamedTuple

import numpy as np

from decmesh.metrics.injected.lost_events import LostEvent
from decmesh.metrics.injected.unplugs import abandoned_unplugs
from decmesh.metrics.network.election_latency import decision_tick
from decmesh.metrics.network.heals import decided_before, delay_text, timed_recovery
from decmesh.metrics.network.recovery_parts import RecoveryParts
from decmesh.recording.epochs import Epochs
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import BLOCK_ROWS, take
from protocol.robot.body_changes import Refit
from protocol.robot.events import (
    Admission,
    AnyDeparture,
    Event,
    PartCommand,
    Plug,
    Unplug,
    is_initial_admission,
)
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
    clock = run.scenario.boards[board].clock
    if not (clock.start_up_ticks or clock.start_up_jitter_ticks) or any(
        tick == plug.tick and isinstance(event, Plug | Attach) and event.board == board
        for tick, event in run.events
    ):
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
    modules: dict[int, str | None] = {}
    waiting: dict[int, PlugTiming] = {}
    present: dict[int, tuple[PlugTiming, int]] = {}
    plug_at, never = partial(_plug_at, run, modules), range(run.end_tick, run.end_tick)
    for tick, event in _plug_events(run):
        if isinstance(event, Attach):
            name = decode_module(event.module).name
            waiting[event.board] = plug_at(tick, event.board)._replace(module=name)
        elif isinstance(event, Refit) and event.link in waiting:
            modules[event.link] = waiting[event.link].module
        elif isinstance(event, ModuleRejection):
            plug = waiting.pop(event.board, plug_at(tick, event.board))
            yield event.board, plug._replace(rejected=event.text), never
        elif isinstance(event, Plug | Unplug):
            if event.board in waiting:  # The previously plugged board was never admitted.
                yield event.board, waiting.pop(event.board), range(tick, tick)
            if isinstance(event, Plug):
                waiting[event.board] = plug_at(tick, event.board)
        elif isinstance(event, Admission):
            plug = waiting.pop(event.board, plug_at(tick, event.board))
            present[event.board] = plug, tick
        elif isinstance(event, AnyDeparture) and event.board in present:
            plug, since = present.pop(event.board)
            yield event.board, plug, range(since, tick)
    yield from ((board, plug, never) for board, plug in waiting.items())
    yield from ((i, plug, range(since, run.end_tick)) for i, (plug, since) in present.items())


def _plug_events(run: Trajectory) -> Iterator[tuple[int, Event]]:
    """Yield the events, except plugs of occupied joints and the initial boards.

    In realtime, a plug can follow an unplug before the previous board has departed.
    """
    occupied, abandoned = set[int](), abandoned_unplugs(run.scenario, run.events)
    for position, (tick, event) in enumerate(run.events):
        if position in abandoned:
            continue
        if isinstance(event, Admission):
            occupied.add(event.board)
            if is_initial_admission(tick, event) and event.board not in run.scenario.sockets:
                continue
        elif isinstance(event, Unplug | AnyDeparture):
            occupied.discard(event.board)
        if not (isinstance(event, Plug) and event.board in occupied):
            yield tick, event


def _plug_at(run: Trajectory, modules: dict[int, str | None], tick: int, board: int) -> PlugTiming:
    """Start a timing. For a module that arrives during warm-up, it starts at the release."""
    start_tick = max(tick, 0) if board in run.scenario.sockets else tick
    return PlugTiming(run.joints[board], modules.get(board), start_tick)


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
