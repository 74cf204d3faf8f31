"""Mutants of a board's servo."""

from typing import Any

from msgspec.structs import replace

from module_agent.firmware.board import Board
from module_agent.firmware.controller import ServoInput
from tests.sim.mutants.mutant import Method, modify_statement, wrap_method


def torque_is_sent_while_syncing(board: Board) -> None:
    modify_statement(board, lambda now: now._replace(torque_nm=now.torque_nm or 1.0))


def integral_starts_over_when_switched(board: Board) -> None:
    was_enabled = [False]

    def wrap(torque_nm: Method) -> Method:
        def mutated(servo_input: ServoInput) -> Any:
            if servo_input.enabled != was_enabled[0]:
                was_enabled[0] = servo_input.enabled
                _servo(board).integral_rad_s = 0.0
            return torque_nm(servo_input)

        return mutated

    wrap_method(board.servo, "torque_nm", wrap)


def integral_stops_while_disabled(board: Board) -> None:
    def wrap(torque_nm: Method) -> Method:
        def mutated(servo_input: ServoInput) -> Any:
            before = _servo(board).integral_rad_s
            torque = torque_nm(servo_input)
            if not servo_input.enabled:
                _servo(board).integral_rad_s = before
            return torque

        return mutated

    wrap_method(board.servo, "torque_nm", wrap)


def integral_winds_up(board: Board) -> None:
    def wrap(torque_nm: Method) -> Method:
        def mutated(servo_input: ServoInput) -> Any:
            wound_rad_s = _servo(board).integral_rad_s + servo_input.error_rad * board.config.tick_s
            torque = torque_nm(servo_input)
            _servo(board).integral_rad_s = wound_rad_s
            return torque

        return mutated

    wrap_method(board.servo, "torque_nm", wrap)


def limit_is_twice_as_high(board: Board) -> None:
    servo = _servo(board)
    servo.gains = replace(servo.gains, torque_limit_nm=2.0 * servo.gains.torque_limit_nm)


def disabled_board_moves_to_its_reference(board: Board) -> None:
    def wrap(torque_nm: Method) -> Method:
        def mutated(servo_input: ServoInput) -> Any:
            return torque_nm(
                servo_input._replace(
                    error_rad=servo_input.controlled.rad - servo_input.reference_rad
                )
            )

        return mutated

    wrap_method(board.servo, "torque_nm", wrap)


def first_value_is_held_for_ever(board: Board) -> None:
    first: list[float] = []
    switch: Any = board.error_source

    def wrap(drive: Method) -> Method:
        def mutated(*args: Any) -> Any:
            if first and switch.held_rad is None and not board.enabled:
                switch.held_rad = first[0]
            torque = drive(*args)
            if not first and switch.held_rad is not None:
                first.append(switch.held_rad)
            return torque

        return mutated

    wrap_method(board, "_control", wrap)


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
