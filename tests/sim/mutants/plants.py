"""Mutants of the plant."""

from typing import Any

from plant_server.session.lockstep import Lockstep
from protocol.robot.sensors import Readings
from protocol.wire.frames import Neighbour, TorqueFrame, receive
from tests.sim.mutants.mutant import Method, wrap_method


def torque_of_the_tick_before_is_applied(lockstep: Lockstep) -> None:
    last = [[0.0] * lockstep.plant.size]

    def wrap(torques_nm: Method) -> Method:
        def mutated(*args: Any) -> list[float]:
            previous, last[0] = last[0], torques_nm(*args)
            return previous

        return mutated

    wrap_method(lockstep.plant.actuators, "torques_nm", wrap)


def every_board_counts_as_the_first(lockstep: Lockstep) -> None:
    wrap_method(lockstep.plant, "admit", lambda admit: lambda board, _incarnation: admit(board, 1))


def answers_of_any_incarnation_count(lockstep: Lockstep) -> None:
    def wrap(decode_torque: Method) -> Method:
        def mutated(board: int, payload: bytes, tick: int | None) -> Any:
            frame, _ = receive(TorqueFrame, payload)
            if frame.tick == tick and frame.incarnation > 0:
                return frame
            return decode_torque(board, payload, tick=tick)

        return mutated

    wrap_method(lockstep.plant, "decode_torque", wrap)


def brakes_do_not_hold(lockstep: Lockstep) -> None:
    body = lockstep.plant.body

    def wrap(_brake: Method) -> Method:
        def mutated(joint: int) -> float:
            body.release(joint)
            return 0.0

        return mutated

    wrap_method(body, "brake", wrap)


def ticks_count_as_completed_by_the_dead(lockstep: Lockstep) -> None:
    plant = lockstep.plant

    def wrap(neighbours_of: Method) -> Method:
        def mutated(board: int) -> list[Neighbour]:
            return [
                Neighbour(incarnation, plant.tick - 1, waits)
                for incarnation, _, waits in neighbours_of(board)
            ]

        return mutated

    wrap_method(plant.roster, "neighbours_of", wrap)


def new_boards_get_no_link_faults(lockstep: Lockstep) -> None:
    roster = lockstep.plant.roster

    def wrap(admit: Method) -> Method:
        def mutated(board: int, incarnation: int) -> None:
            admit(board, incarnation)
            roster._outboxes[board].clear()

        return mutated

    wrap_method(roster, "admit", wrap)


def sensors_show_the_tick_before(lockstep: Lockstep) -> None:
    last: dict[int, Readings] = {}

    def wrap(read: Method) -> Method:
        def mutated(body: Any, board: int, tick: int) -> Readings:
            readings: Readings = read(body, board, tick)
            shown = last.get(board, readings)
            last[board] = readings
            return shown

        return mutated

    wrap_method(lockstep.plant.sensors, "read", wrap)


def two_commands_are_obeyed_in_a_tick(lockstep: Lockstep) -> None:
    def wrap(begin: Method) -> Method:
        def mutated() -> Any:
            return begin() or begin()

        return mutated

    wrap_method(lockstep.plant, "begin", wrap)


def body_is_released_a_tick_early(lockstep: Lockstep) -> None:
    plant = lockstep.plant

    def wrap(start_tick: Method) -> Method:
        def mutated() -> None:
            start_tick()
            plant.body.locked = plant.tick < -1

        return mutated

    wrap_method(plant, "start_tick", wrap)


def waived_frames_are_not_announced(lockstep: Lockstep) -> None:
    def wrap(waive: Method) -> Method:
        def mutated(sender: int, receiver: int) -> Any:
            before = lockstep.observation(receiver)
            waive(sender, receiver)
            return before

        return mutated

    wrap_method(lockstep, "waive_frame", wrap)


ALL = (
    torque_of_the_tick_before_is_applied,
    every_board_counts_as_the_first,
    answers_of_any_incarnation_count,
    brakes_do_not_hold,
    ticks_count_as_completed_by_the_dead,
    new_boards_get_no_link_faults,
    sensors_show_the_tick_before,
    two_commands_are_obeyed_in_a_tick,
    body_is_released_a_tick_early,
    waived_frames_are_not_announced,
)
