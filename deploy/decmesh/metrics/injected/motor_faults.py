"""The injected motor faults of a run, each for the ticks in which it applied."""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

import numpy as np

from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.column_statistics import parts
from decmesh.tabular.columns import Flags, Floats, Integers
from protocol.robot.body_changes import Refit
from protocol.robot.events import Event, MotorFault, MotorFaultKind
from protocol.robot.hardware import DEFAULT_TORQUE_LIMIT_NM
from protocol.robot.modules import PLACEHOLDER, Attach, decode_module
from protocol.robot.motor_stack import MotorStack
from protocol.robot.scenario import Scenario


class MotorInterval(NamedTuple):
    """The ticks from `first_tick` to before `end_tick`, in which a command's fault applied."""

    first_tick: int
    end_tick: int
    command: MotorFault


def motor_intervals(run: Trajectory, board: int) -> list[MotorInterval]:
    """Return the intervals of one motor in order, including those before the time range."""
    intervals: list[MotorInterval] = []
    previous = None
    for tick, fault in _applying(run, board):
        if fault == previous:
            continue
        if previous is not None:
            intervals[-1] = intervals[-1]._replace(end_tick=max(tick, 0))
        if fault is not None:
            intervals.append(MotorInterval(max(tick, 0), run.end_tick, fault))
        previous = fault
    return [interval for interval in intervals if interval.first_tick < interval.end_tick]


def faulty_motors(run: Trajectory) -> list[int]:
    """Return the joints whose motor had a fault within the time range."""
    boards = {event.board for _, event in run.events if isinstance(event, MotorFault)}
    return [
        board
        for board in sorted(boards)
        if any(interval.end_tick > run.start_tick for interval in motor_intervals(run, board))
    ]


def has_fault(run: Trajectory, board: int, rows: Integers, *kinds: MotorFaultKind) -> Flags:
    """Return whether a motor had one of these faults in each of some ascending rows."""
    flags = np.zeros(len(rows), np.bool_)
    for within, command in _slices(run, board, rows):
        flags[within] = command.fault in kinds
    return flags


def limit_shares(run: Trajectory, board: int, rows: Integers) -> Floats:
    """Return the share of its torque limit that a motor had in ascending rows; 1 unless weak."""
    shares = np.ones(len(rows))
    for within, command in _slices(run, board, rows):
        if command.fault == "weak":
            shares[within] = command.share
    return shares


def default_limit_nm(scenario: Scenario, board: int, events: Iterable[Event]) -> float | None:
    """Return a joint's torque limit if it is the default, which is not that of a real motor.

    Each of two legs has half the default. A socket has the limits of the modules in `events`.
    """
    servos = [scenario.boards[board].servo]
    if board in scenario.sockets:
        attached = (event for event in events if isinstance(event, Attach) and event.board == board)
        servos = [decode_module(event.module).servo for event in attached]
    defaults_nm = (
        DEFAULT_TORQUE_LIMIT_NM,
        DEFAULT_TORQUE_LIMIT_NM / (2 if scenario.has_two_legs else 1),
    )
    limits_nm = (servo.torque_limit_nm for servo in servos)
    return next((limit_nm for limit_nm in limits_nm if limit_nm in defaults_nm), None)


def limit_key(scenario: Scenario, board: int) -> str:
    """Name the place where a joint's torque limit is set."""
    if board in scenario.sockets:
        return "servo.torque_limit_nm in its module"
    return f"board.{scenario.joints[board]}.servo.torque_limit_nm"


def unreached_limit_lines(run: Trajectory) -> Iterator[tuple[str, str]]:
    """Yield a joint and a line if its weak motor had no effect for lack of a real torque limit."""
    for board in faulty_motors(run):
        joint = run.joints[board]
        limit_nm = default_limit_nm(run.scenario, board, (event for _, event in run.events))
        weak = [each for each in motor_intervals(run, board) if each.command.fault == "weak"]
        if not weak or limit_nm is None:
            continue
        if any(each.first_tick < run.start_tick for each in weak):
            continue  # Its effect may lie before the time range.
        if not any(_exceeds(run, each, each.command.share * limit_nm) for each in weak):
            line = (
                f"the weak motor of {joint} had no effect: no command exceeded its share of the"
                f" default limit of {limit_nm:,g} N m; set {limit_key(run.scenario, board)}"
            )
            yield joint, line


def _exceeds(run: Trajectory, interval: MotorInterval, limit_nm: float) -> bool:
    rows = slice(interval.first_tick - run.start_tick, interval.end_tick - run.start_tick)
    commands_nm = run.asked_nm[rows, interval.command.board]
    return any((np.abs(part) > limit_nm).any() for part in parts(commands_nm))


def _slices(run: Trajectory, board: int, rows: Integers) -> Iterator[tuple[slice, MotorFault]]:
    for first_tick, end_tick, command in motor_intervals(run, board):
        bounds = np.searchsorted(rows, [first_tick - run.start_tick, end_tick - run.start_tick])
        yield slice(*bounds), command


def _applying(run: Trajectory, board: int) -> Iterator[tuple[int, MotorFault | None]]:
    """Follow the plant: yield the fault that applies from each tick in which it may change."""
    changes = defaultdict[int, list[MotorFault | Refit]](list)
    for tick, event in run.events:
        if isinstance(event, MotorFault) and event.board == board:
            changes[tick].append(event)
            changes.setdefault(tick + event.ticks, [])
        elif isinstance(event, Refit) and event.link == board and board in run.scenario.sockets:
            changes[tick].append(event)
    stack, is_empty = MotorStack[MotorFault](), board in run.scenario.sockets
    for tick in sorted(tick for tick in changes if tick < run.end_tick):
        for change in changes[tick]:
            if isinstance(change, Refit):
                is_empty = change.spec == PLACEHOLDER
            else:
                stack.apply(tick, change, change)
            if is_empty:
                stack.replace_part(board)
        faults = stack.active(tick).get(board)
        yield tick, faults[-1] if faults else None
