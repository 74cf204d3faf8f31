"""Bugs of the torque of a board."""

from typing import Any

from msgspec.structs import replace

from module_agent.firmware.board import Board
from module_agent.firmware.controller import ServoInput
from tests.sim.mutants.mutant import Method, around, say


def torque_is_sent_while_syncing(board: Board) -> None:
    say(board, lambda now: now._replace(torque_nm=now.torque_nm or 1.0))


def integral_starts_over_when_switched(board: Board) -> None:
    was_enabled = [False]

    def spoil(torque_nm: Method) -> Method:
        def spoiled(seen: ServoInput) -> Any:
            if seen.enabled != was_enabled[0]:
                was_enabled[0] = seen.enabled
                _servo(board).integral_rad_s = 0.0
            return torque_nm(seen)

        return spoiled

    around(board.servo, "torque_nm", spoil)


def integral_stops_while_disabled(board: Board) -> None:
    def spoil(torque_nm: Method) -> Method:
        def spoiled(seen: ServoInput) -> Any:
            before = _servo(board).integral_rad_s
            torque = torque_nm(seen)
            if not seen.enabled:
                _servo(board).integral_rad_s = before
            return torque

        return spoiled

    around(board.servo, "torque_nm", spoil)


def integral_winds_up(board: Board) -> None:
    def spoil(torque_nm: Method) -> Method:
        def spoiled(seen: ServoInput) -> Any:
            wound_rad_s = _servo(board).integral_rad_s + seen.error_rad * board.config.tick_s
            torque = torque_nm(seen)
            _servo(board).integral_rad_s = wound_rad_s
            return torque

        return spoiled

    around(board.servo, "torque_nm", spoil)


def limit_is_twice_as_high(board: Board) -> None:
    servo = _servo(board)
    servo.gains = replace(servo.gains, torque_limit_nm=2.0 * servo.gains.torque_limit_nm)


def disabled_board_moves_to_its_reference(board: Board) -> None:
    def spoil(torque_nm: Method) -> Method:
        def spoiled(seen: ServoInput) -> Any:
            return torque_nm(seen._replace(error_rad=seen.controlled.rad - seen.reference_rad))

        return spoiled

    around(board.servo, "torque_nm", spoil)


def first_value_is_held_for_ever(board: Board) -> None:
    first: list[float] = []

    def spoil(drive: Method) -> Method:
        def spoiled(*about: Any) -> Any:
            if first and board.held_rad is None and not board.enabled:
                board.held_rad = first[0]
            torque = drive(*about)
            if not first and board.held_rad is not None:
                first.append(board.held_rad)
            return torque

        return spoiled

    around(board, "_drive", spoil)


def _servo(board: Board) -> Any:
    return board.servo


ALL = (
    torque_is_sent_while_syncing,
    integral_starts_over_when_switched,
    integral_stops_while_disabled,
    integral_winds_up,
    limit_is_twice_as_high,
    disabled_board_moves_to_its_reference,
    first_value_is_held_for_ever,
)
