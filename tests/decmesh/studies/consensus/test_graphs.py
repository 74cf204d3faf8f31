"""The links of the graph families on which consensus is measured."""

import numpy as np
import pytest
from scipy.sparse import csr_array
from scipy.sparse.csgraph import connected_components

from decmesh.studies.consensus.draws import draws, link_roots, uniform
from decmesh.studies.consensus.graphs import GRAPHS, Topology, arc_table
from protocol.robot.random_hash import draw

SIZES = (2, 3, 4, 7, 20, 61)
RANDOM = ("random", "small-world")


def adjacency(graph: str, boards: int, seed: int) -> tuple[tuple[int, ...], ...]:
    """Return the senders from which each board receives."""
    table = arc_table(Topology(graph, boards, seed))
    return tuple(tuple(table.senders[table.receivers == board].tolist()) for board in range(boards))


def test_vectorised_draws_match_the_scalar_hash() -> None:
    senders, receivers, ticks = (
        np.array(values) for values in ([0, 7, 9999], [1, 7, 3], [5, -1, 0])
    )
    for seed in (0, 1, 2**63 + 5):
        actual = draws(link_roots(seed, senders, receivers), ticks, 4).tolist()
        expected = [
            draw(seed, *arguments, 4)
            for arguments in zip(senders.tolist(), receivers.tolist(), ticks.tolist(), strict=True)
        ]
        assert actual == expected
        uniforms = uniform(link_roots(seed, senders, receivers), ticks, 4)
        assert uniforms.tolist() == [(bits >> 11) * 2.0**-53 for bits in expected]


@pytest.mark.parametrize("graph", GRAPHS)
@pytest.mark.parametrize("boards", SIZES)
def test_graphs_are_bidirectional_and_connected(graph: str, boards: int) -> None:
    table = arc_table(Topology(graph, boards, 3))
    arcs = csr_array((np.ones(len(table.senders)), (table.senders, table.receivers)))
    assert arcs.shape == (boards, boards)
    assert arcs.max() == 1.0, "no duplicate arcs"
    assert arcs.diagonal().sum() == 0.0, "no self-loops"
    assert abs(arcs - arcs.T).max() == 0.0
    assert connected_components(arcs)[0] == 1


def test_each_family_has_its_defining_links() -> None:
    assert adjacency("line", 4, 1) == ((1,), (0, 2), (1, 3), (2,))
    assert adjacency("ring", 4, 1) == ((1, 3), (0, 2), (1, 3), (0, 2))
    assert adjacency("tree", 6, 1) == ((1, 2), (0, 3, 4), (0, 5), (1,), (1,), (2,))
    small_world = adjacency("small-world", 40, 1)
    assert all({(i + n) % 40 for n in (-2, -1, 1, 2)} <= {*small_world[i]} for i in range(40))


def test_only_random_families_depend_on_the_seed() -> None:
    for graph in GRAPHS:
        drawn = {adjacency(graph, 30, seed) for seed in range(5)}
        assert len(drawn) == (5 if graph in RANDOM else 1)


@pytest.mark.parametrize(
    ("graph", "minimum", "mean"), [("random", 49, 97), ("small-world", 100, 110)]
)
def test_random_networks_have_the_expected_number_of_links(
    graph: str, minimum: int, mean: int
) -> None:
    """Some random links are duplicates or self-loops, and are dropped."""
    links = [len(arc_table(Topology(graph, 50, seed)).senders) / 2 for seed in range(40)]
    assert min(links) >= minimum
    assert abs(np.mean(links) - mean) < 3
