"""The roster sends each board the state of its neighbours, its links and its reference."""

import pytest

from plant_server.session.roster import Roster
from protocol.robot.biped import LEGS
from protocol.robot.body_changes import SegmentOrder
from protocol.robot.events import (
    ANY,
    PERFECT,
    BoardCommand,
    LinkChange,
    LinkOrder,
    LinkParameters,
    LinkRepair,
    Pairs,
    ReferenceChange,
    ReferenceOrder,
    decode_board_command,
    encode_board_command,
)
from protocol.robot.hardware import Segment
from protocol.robot.structure import in_line
from protocol.wire.frames import NO_TICK, Neighbour

ANKLE, KNEE, HIP = range(3)
LOSSY = LinkParameters(loss=0.2)
SEGMENT = Segment(10.0, 0.5, 0.25, 0.2)
CUT = LinkParameters(cut=1.0)


def roster(
    link_faults: dict[tuple[int, int], LinkParameters] | None = None, *, size: int = 3
) -> Roster:
    """Return a roster in which all boards have been present for a tick."""
    members = Roster(in_line(size).adjacency, link_faults or {}, [0.0] * size, [SEGMENT] * size)
    for board in range(size):
        members.admit(board, 1)
    members.just_admitted.clear()
    return members


def drain_commands(members: Roster, board: int) -> list[BoardCommand]:
    """Remove and return all commands that are queued for a board."""
    commands = []
    while payload := members.command_for(board):
        command = decode_board_command(payload)
        assert command is not None
        commands.append(command)
    return commands


def test_a_board_gets_orders_only_for_its_incoming_links() -> None:
    members = roster()
    members.change(LinkChange(((ANKLE, KNEE), (KNEE, ANKLE)), {"cut": 1.0}))
    assert drain_commands(members, ANKLE) == [LinkOrder(KNEE, CUT)]
    assert drain_commands(members, KNEE) == [LinkOrder(ANKLE, CUT)]
    assert drain_commands(members, HIP) == []


def test_s15_a_change_of_all_links_takes_one_tick() -> None:
    """The middle board has two links, but an observation carries only one command."""
    members = roster()
    members.change(LinkChange((), {"loss": 0.2}))
    assert (
        drain_commands(members, ANKLE) == drain_commands(members, HIP) == [LinkOrder(KNEE, LOSSY)]
    )
    assert drain_commands(members, KNEE) == [LinkOrder(ANY, LOSSY)]
    members.change(LinkRepair(()))
    assert [len(drain_commands(members, board)) for board in range(3)] == [1, 1, 1]


def test_s15_links_that_differ_take_a_tick_each() -> None:
    """Queued commands are sent in order, one per observation."""
    members = roster({(HIP, KNEE): LinkParameters(delay_ticks=3.0)})
    members.change(LinkChange((), {"loss": 0.2}))
    assert drain_commands(members, KNEE) == [
        LinkOrder(ANKLE, LOSSY),
        LinkOrder(HIP, LOSSY._replace(delay_ticks=3.0)),
    ]
    members.change(LinkChange(((ANKLE, KNEE),), {"cut": 1.0}))
    members.set_reference(ReferenceChange(KNEE, 0.1))
    members.change(LinkChange(((ANKLE, KNEE),), {"cut": 0.0}))
    assert drain_commands(members, KNEE) == [
        LinkOrder(ANKLE, LOSSY._replace(cut=1.0)),
        ReferenceOrder(0.1),
        LinkOrder(ANKLE, LOSSY),
    ]


def test_changes_accumulate_and_healing_removes_them() -> None:
    """Healing also removes the scenario's initial faults."""
    members = roster({(ANKLE, KNEE): LOSSY})
    members.change(LinkChange(((ANKLE, KNEE),), {"delay_ticks": 2}))
    assert members.links[ANKLE, KNEE] == LOSSY._replace(delay_ticks=2.0)
    members.change(LinkRepair(((ANKLE, KNEE),)))
    assert members.links[ANKLE, KNEE] == PERFECT
    assert drain_commands(members, KNEE)[-1] == LinkOrder(ANKLE, PERFECT)


def test_a_new_board_gets_the_changes_since_the_run_began() -> None:
    """The board knows the scenario's values, and its predecessor's queue is discarded."""
    members = roster({(HIP, KNEE): LOSSY})
    members.change(LinkChange(((ANKLE, KNEE),), {"cut": 1.0}))
    members.remove(KNEE)
    members.change(LinkChange(((ANKLE, KNEE),), {"loss": 0.2}))
    members.set_reference(ReferenceChange(KNEE, 0.25))
    assert drain_commands(members, KNEE) == []
    members.admit(KNEE, 2)
    assert drain_commands(members, KNEE) == [
        LinkOrder(ANKLE, CUT._replace(loss=0.2)),
        ReferenceOrder(0.25),
    ]


def test_a_new_board_gets_no_orders_for_unchanged_values() -> None:
    members = roster({(HIP, KNEE): LOSSY})
    members.change(LinkChange(((HIP, KNEE),), {"cut": 1.0}))
    members.change(LinkChange(((HIP, KNEE),), {"cut": 0.0}))
    members.remove(KNEE)
    members.admit(KNEE, 2)
    assert drain_commands(members, KNEE) == []


def test_a_board_gets_the_state_of_its_neighbours_only() -> None:
    """The ends of the chain have one neighbour, and an absent board has incarnation 0."""
    members = roster()
    members.completed_ticks = [7, 8, 9]
    assert members.neighbours_of(ANKLE) == [Neighbour(1, 8, 1)]
    assert members.neighbours_of(KNEE) == [Neighbour(1, 7, 1), Neighbour(1, 9, 1)]
    members.remove(HIP)
    assert members.neighbours_of(KNEE) == [Neighbour(1, 7, 1), Neighbour(0, 9, 1)]
    members.admit(HIP, 2)
    assert members.neighbours_of(KNEE) == [Neighbour(1, 7, 1), Neighbour(2, NO_TICK, 1)]
    assert members.neighbours_of(HIP) == [Neighbour(1, NO_TICK, 1)]


@pytest.mark.parametrize(
    ("cut", "sides"),
    [
        ((), [[0, 1, 2, 3]]),
        (((1, 2),), [[0, 1, 2, 3]]),  # A one-way cut does not partition the network.
        (((1, 2), (2, 1)), [[0, 1], [2, 3]]),
        (((0, 1), (1, 0), (2, 3), (3, 2)), [[0], [1, 2], [3]]),
    ],
)
def test_sides_are_the_connected_components(cut: Pairs, sides: list[list[int]]) -> None:
    members = roster(size=4)
    if cut:
        members.change(LinkChange(cut, {"cut": 1.0}))
    assert members.sides() == sides


@pytest.mark.parametrize(
    ("absent", "sides"),
    [([0], [[1, 2, 3]]), ([1], [[0], [2, 3]]), ([1, 2], [[0], [3]]), ([0, 1, 2, 3], [])],
)
def test_absent_boards_split_the_sides(absent: list[int], sides: list[list[int]]) -> None:
    members = roster(size=4)
    for board in absent:
        members.remove(board)
    assert members.sides() == sides


def test_sides_of_a_network_that_branches() -> None:
    """In a trunk with a leg and two arms, a cut at a shoulder separates only that arm."""
    leg, trunk, left, elbow, right = range(5)
    adjacency = (trunk,), (leg, left, right), (trunk, elbow), (left,), (trunk,)
    members = Roster(adjacency, {}, [0.0] * 5, [SEGMENT] * 5)
    for board in range(5):
        members.admit(board, 1)
    assert members.sides() == [[leg, trunk, left, elbow, right]]
    members.change(LinkChange(((trunk, left), (left, trunk)), {"cut": 1.0}))
    assert members.sides() == [[leg, trunk, right], [left, elbow]]
    members.remove(trunk)
    assert members.sides() == [[leg], [left, elbow], [right]]


def test_a_new_board_gets_a_changed_segment_unless_it_boots_with_it() -> None:
    members, heavier = roster(), Segment(12.0, 0.5, 0.25, 0.2)
    members.refit(KNEE, heavier)
    members.install(HIP, heavier, 0.1)
    members.admit(KNEE, 2)
    members.admit(HIP, 2)
    assert drain_commands(members, KNEE) == [SegmentOrder(12.0, 0.5, 0.25, 0.2)]
    assert drain_commands(members, HIP) == []


def test_a_broadcast_connects_the_boards_on_both_sides_of_an_absent_one() -> None:
    members = Roster(
        in_line(3).adjacency, {}, [0.0] * 3, [SEGMENT] * 3, passes_absent=frozenset({KNEE})
    )
    assert members.sides() == []
    members.admit(ANKLE, 1)
    members.admit(HIP, 1)
    assert members.sides() == [[ANKLE, HIP]]


def test_a_change_of_two_links_out_of_three_takes_two_orders() -> None:
    members = Roster(((1, 2, 3), (0,), (0,), (0,)), {}, [0.0] * 4, [SEGMENT] * 4)
    members.admit(0, 1)
    members.change(LinkChange(((1, 0), (3, 0)), {"cut": 1.0}))
    assert drain_commands(members, 0) == [LinkOrder(1, CUT), LinkOrder(3, CUT)]


def test_a_command_that_does_not_fit_stays_queued() -> None:
    members, order = roster(), encode_board_command(ReferenceOrder(0.1))
    members.set_reference(ReferenceChange(KNEE, 0.1))
    assert members.command_for(KNEE, len(order) - 1) == b""
    assert not members.is_quiet
    assert members.command_for(KNEE, len(order)) == order
    assert members.is_quiet


def test_each_leg_is_a_side_of_its_own_and_a_holder_is_in_none() -> None:
    members = Roster(in_line(7).adjacency, {}, [0.0] * 7, [SEGMENT] * 7, LEGS)
    for board in range(7):
        members.admit(board, 1)
    assert members.sides() == [[0, 1, 2], [3, 4, 5]]
