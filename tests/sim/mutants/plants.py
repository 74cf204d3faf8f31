"""Bugs of the plant."""

from typing import Any

from plant_server.session.lockstep import Lockstep
from protocol.robot.sensors import Readings
from protocol.wire.frames import Neighbour, TorqueFrame, receive
from tests.sim.mutants.mutant import Method, around


def torque_of_the_tick_before_is_applied(lockstep: Lockstep) -> None:
    last = [[0.0] * lockstep.plant.size]

    def spoil(torques_nm: Method) -> Method:
        def spoiled(*about: Any) -> list[float]:
            now, last[0] = last[0], torques_nm(*about)
            return now

        return spoiled

    around(lockstep.plant.actuators, "torques_nm", spoil)


def every_board_counts_as_the_first(lockstep: Lockstep) -> None:
    around(lockstep.plant, "admit", lambda admit: lambda board, _incarnation: admit(board, 1))


def answers_of_any_incarnation_count(lockstep: Lockstep) -> None:
    def spoil(read_answer: Method) -> Method:
        def spoiled(board: int, payload: bytes, tick: int | None) -> Any:
            frame, _ = receive(TorqueFrame, payload)
            if frame.tick == tick and frame.incarnation > 0:
                return frame
            return read_answer(board, payload, tick=tick)

        return spoiled

    around(lockstep.plant, "read_answer", spoil)


def brakes_do_not_hold(lockstep: Lockstep) -> None:
    body = lockstep.plant.body

    def spoil(_brake: Method) -> Method:
        def spoiled(joint: int) -> float:
            body.release(joint)
            return 0.0

        return spoiled

    around(body, "brake", spoil)


def ticks_count_as_completed_by_the_dead(lockstep: Lockstep) -> None:
    plant = lockstep.plant

    def spoil(neighbours_of: Method) -> Method:
        def spoiled(board: int) -> list[Neighbour]:
            return [Neighbour(who, plant.tick - 1, waits) for who, _, waits in neighbours_of(board)]

        return spoiled

    around(plant.roster, "neighbours_of", spoil)


def newcomers_are_not_told_of_links(lockstep: Lockstep) -> None:
    roster = lockstep.plant.roster

    def spoil(admit: Method) -> Method:
        def spoiled(board: int, incarnation: int) -> None:
            admit(board, incarnation)
            roster._outboxes[board].clear()

        return spoiled

    around(roster, "admit", spoil)


def sensors_show_the_tick_before(lockstep: Lockstep) -> None:
    last: dict[int, Readings] = {}

    def spoil(read: Method) -> Method:
        def spoiled(body: Any, board: int, tick: int) -> Readings:
            now: Readings = read(body, board, tick)
            shown = last.get(board, now)
            last[board] = now
            return shown

        return spoiled

    around(lockstep.plant.sensors, "read", spoil)


def two_commands_are_obeyed_in_a_tick(lockstep: Lockstep) -> None:
    def spoil(begin: Method) -> Method:
        def spoiled() -> Any:
            return begin() or begin()

        return spoiled

    around(lockstep.plant, "begin", spoil)


def body_is_released_a_tick_early(lockstep: Lockstep) -> None:
    plant = lockstep.plant

    def spoil(start_tick: Method) -> Method:
        def spoiled() -> None:
            start_tick()
            plant.body.locked = plant.tick < -1

        return spoiled

    around(plant, "start_tick", spoil)


def excuses_are_not_told(lockstep: Lockstep) -> None:
    def spoil(excuse: Method) -> Method:
        def spoiled(sender: int, receiver: int) -> Any:
            before = lockstep.observation(receiver)
            excuse(sender, receiver)
            return before

        return spoiled

    around(lockstep, "excuse", spoil)


ALL = (
    torque_of_the_tick_before_is_applied,
    every_board_counts_as_the_first,
    answers_of_any_incarnation_count,
    brakes_do_not_hold,
    ticks_count_as_completed_by_the_dead,
    newcomers_are_not_told_of_links,
    sensors_show_the_tick_before,
    two_commands_are_obeyed_in_a_tick,
    body_is_released_a_tick_early,
    excuses_are_not_told,
)
