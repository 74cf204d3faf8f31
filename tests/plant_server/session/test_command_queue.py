"""The command queue executes at most one command per tick, in a predictable order (S15)."""

from hypothesis import given
from hypothesis import strategies as st

from decmesh.scenario.module_file import read_module
from plant_server.session.command_queue import CommandQueue
from protocol.robot import events
from protocol.robot.events import MidwayUnplug, Plug, Push, Ready, Unplug
from protocol.robot.modules import Attach

Entries = list[tuple[int, events.Scheduled]]


def push(number: int) -> Push:
    return Push(0, float(number), 1)


def _number(command: events.Scheduled) -> int:
    assert isinstance(command, Push)
    return int(command.force_n)


def drain(queue: CommandQueue, ticks: range) -> dict[int, events.Scheduled]:
    """Return the commands that are executed, by tick."""
    due = {tick: queue.due(tick) for tick in ticks}
    return {tick: command for tick, command in due.items() if command is not None}


def test_a_command_is_executed_in_its_tick() -> None:
    scheduled: Entries = [(7, push(7)), (2, push(2))]
    assert drain(CommandQueue(scheduled), range(-5, 20)) == {2: push(2), 7: push(7)}


def test_commands_for_one_tick_are_executed_in_insertion_order() -> None:
    """Commands for later ticks are delayed behind them."""
    scheduled: Entries = [(3, push(0)), (3, push(1)), (4, push(2)), (3, push(3)), (9, push(4))]
    commands = drain(CommandQueue(scheduled), range(20))
    assert commands == {3: push(0), 4: push(1), 5: push(3), 6: push(2), 9: push(4)}


@given(st.lists(st.integers(0, 30)))
def test_every_command_is_executed_in_order_in_the_first_free_tick(
    ticks: list[int],
) -> None:
    queue = CommandQueue([(tick, push(number)) for number, tick in enumerate(ticks)])
    executed = {_number(command): tick for tick, command in drain(queue, range(100)).items()}
    assert sorted(executed) == list(range(len(ticks)))
    busy = set(executed.values())
    for number, tick in executed.items():
        assert tick >= ticks[number]
        assert busy.issuperset(range(ticks[number], tick))
    order = sorted(executed, key=executed.__getitem__)
    assert order == sorted(executed, key=lambda number: (ticks[number], number))


@given(st.lists(st.integers(0, 20)), st.lists(st.integers(0, 3), max_size=12))
def test_the_predicted_execution_tick_is_exact(scheduled: list[int], added: list[int]) -> None:
    """The prediction holds for any commands that are queued before or after it."""
    queue = CommandQueue([(tick, push(-1)) for tick in scheduled])
    predicted: dict[int, int] = {}
    executed: dict[int, int] = {}
    for tick in range(60):
        command = queue.due(tick)
        if command is not None and _number(command) >= 0:
            executed[_number(command)] = tick
        for _ in range(added[tick] if tick < len(added) else 0):
            number = len(predicted)
            predicted[number] = queue.execution_tick(tick + 1)
            queue.add(tick + 1, push(number))
    assert executed == predicted


def test_a_plug_is_expected_until_it_is_executed() -> None:
    queue = CommandQueue([(5, Plug(2)), (3, Unplug(1))])
    assert [queue.expects_plug(board) for board in range(3)] == [False, False, True]
    assert queue.due(3) == Unplug(1)
    assert queue.due(5) == Plug(2)
    assert not queue.expects_plug(2)


def test_a_busy_board_keeps_its_commands_in_order_and_delays_no_others() -> None:
    own, other = Push(3, 1.0, 1), push(2)
    queue = CommandQueue([(0, own), (0, Unplug(3)), (0, Plug(3)), (0, own), (0, other)])
    assert [queue.due(tick, {3}) for tick in range(3)] == [own, other, None]
    assert [queue.due(tick) for tick in range(3, 7)] == [Unplug(3), Plug(3), own, None]


def test_only_a_due_midway_unplug_shares_a_tick() -> None:
    queue = CommandQueue([(5, MidwayUnplug(1))])
    assert [queue.continues(tick) for tick in (4, 5, 6)] == [False, True, True]
    assert not CommandQueue([(5, Unplug(1))]).continues(5)


def test_a_long_start_up_is_found_after_a_shorter_one_has_begun() -> None:
    queue = CommandQueue([(30, Ready(0)), (10, Ready(1))])
    assert [queue.expects_plug(board) for board in range(3)] == [True, True, False]


def test_a_scheduled_module_belongs_to_its_socket() -> None:
    head = read_module("head", 1.0)
    queue = CommandQueue([(5, Attach(4, head))])
    assert (queue.next_module(3), queue.next_module(4)) == (None, head)
    assert (queue.expects_plug(3), queue.expects_plug(4)) == (False, True)
