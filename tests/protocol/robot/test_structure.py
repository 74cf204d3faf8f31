"""The body's tree and the neighbour relations that follow from it."""

from hypothesis import given, settings
from hypothesis import strategies as st

from protocol.robot.structure import GROUND, Structure, in_line


@st.composite
def trees(draw: st.DrawFn) -> Structure:
    """Draw a tree of up to twelve joints."""
    size = draw(st.integers(1, 12))
    return Structure((GROUND, *(draw(st.integers(0, i - 1)) for i in range(1, size))))


@settings(max_examples=100, deadline=None, derandomize=True)
@given(trees())
def test_neighbours_are_the_parent_and_the_children(body: Structure) -> None:
    for joint, neighbours in enumerate(body.adjacency):
        assert neighbours == tuple(sorted(neighbours))
        assert all(joint in body.adjacency[other] for other in neighbours)
        assert all(body.parents[child] == joint for child in body.children[joint])
        below = [body.parents[joint]] if joint else []
        assert list(neighbours) == [*below, *body.children[joint]]
    assert sum(map(len, body.adjacency)) == 2 * (len(body.parents) - 1), "a tree has n - 1 edges"


def test_adjacency_of_a_chain() -> None:
    assert in_line(3).adjacency == ((1,), (0, 2), (1,))
    assert in_line(1).adjacency == ((),)


def test_within_lists_the_boards_up_to_a_hop_count() -> None:
    for boards in (1, 2, 5):
        line = in_line(boards)
        assert line.within(1) == line.adjacency
        for hops in (2, 3, 255):
            assert line.within(hops) == tuple(
                tuple(other for other in range(boards) if 0 < abs(other - board) <= hops)
                for board in range(boards)
            )
