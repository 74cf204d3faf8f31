"""How wide networks are: against max-plus algebra, taken at its word."""

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from scipy.stats import binom

from decmesh.studies.consensus import diameter
from decmesh.studies.consensus.diameter import UNSEEN, rounds_needed, rounds_to_watch, unheard
from decmesh.studies.consensus.graphs import GRAPHS, Arc, Topology, arc_table
from decmesh.tabular.columns import Floats

pytestmark = pytest.mark.sampling


def tropical_rounds(topology: Topology) -> int | None:
    """How many matrices it takes until no minus infinity is left in their max-plus product."""
    table = arc_table(topology)
    product: Floats = np.full((topology.boards, topology.boards), -np.inf)
    np.fill_diagonal(product, 0.0)
    for rounds in range(1, topology.boards * len(table.there) + 1):
        there = table.in_round(rounds)
        matrix = np.full_like(product, -np.inf)
        np.fill_diagonal(matrix, 0.0)
        matrix[table.listeners[there], table.speakers[there]] = 0.0
        product = (matrix[:, :, None] + product[None, :, :]).max(axis=1)
        if np.isfinite(product).all():
            return rounds
    return None


@pytest.mark.parametrize("graph", GRAPHS)
@pytest.mark.parametrize("boards", [2, 3, 4, 7, 20, 61])
def test_the_tropical_power_is_whole_after_as_many_rounds_as_the_diameter(
    graph: str, boards: int
) -> None:
    topology = Topology(graph, boards, 3)
    assert rounds_needed(topology) == tropical_rounds(topology)
    assert unheard(topology) is None


@st.composite
def networks(draw: st.DrawFn) -> Topology:
    """Any arcs, each always there or in some rounds of three."""
    boards = draw(st.integers(2, 8))
    pairs = [(a, b) for a in range(boards) for b in range(boards) if a != b]
    chosen = draw(st.lists(st.sampled_from(pairs), unique=True, min_size=1))
    rounds = st.sampled_from([(), (), (1,), (2,), (1, 3)])
    return Topology("any", boards, arcs=tuple(Arc(a, b, draw(rounds)) for a, b in chosen))


@given(networks())
@settings(max_examples=300, deadline=None, derandomize=True)
def test_so_it_is_with_directions_and_a_schedule(topology: Topology) -> None:
    """And where it is never whole, somebody is named who is never heard by the boards named."""
    missing = unheard(topology)
    needed = tropical_rounds(topology)
    if missing is None:
        assert rounds_needed(topology) == needed
        return
    assert needed is None
    speaker, boards = missing
    arcs = {arc[:2] for arc in topology.arcs}
    heard, before = {speaker}, set[int]()
    while heard != before:
        before = set(heard)
        heard |= {listener for by, listener in arcs if by in heard}
    assert {*boards.tolist()} == {*range(topology.boards)} - heard != set()


def test_what_searches_leave_open_is_swept_and_large_networks_are_not(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """In a random one nobody stands out; the searches alone are at most two rounds short."""
    for seed in range(5):
        topology = Topology("random", 300, 100 + seed)
        exact = rounds_needed(topology)
        with monkeypatch.context() as patch:
            patch.setattr(diameter, "SWEPT_BOARDS_MAX", 100)
            assert exact - 2 <= rounds_needed.__wrapped__(topology) <= exact


@pytest.mark.parametrize("boards", [2, 3, 50, 1000])
@pytest.mark.parametrize("loss", [0.0, 0.1, 0.5, 0.9])
def test_an_epoch_is_watched_until_agreement_is_all_but_certain(boards: int, loss: float) -> None:
    """Never less than the hops; a binomial tail for each board, by another library."""
    for graph in ("line", "tree"):
        topology = Topology(graph, boards)
        hops = rounds_needed(topology)
        rounds = rounds_to_watch(topology, loss)
        assert rounds >= hops
        assert boards * binom.cdf(hops - 1, rounds, 1.0 - loss) <= UNSEEN
        assert rounds_to_watch(topology, 0.0) == hops
