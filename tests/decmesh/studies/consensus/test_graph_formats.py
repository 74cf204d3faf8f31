"""Graph files are read as their authors meant them, or rejected with the cause."""

import json
import random
from functools import partial

import networkx as nx
import pytest

from decmesh.studies.consensus.arc_file import read_arcs


def arcs_of(path):
    topology = read_arcs(path)
    return {(topology.labels[arc.speaker], topology.labels[arc.listener]) for arc in topology.arcs}


def write_json(graph, path, key):
    path.write_text(json.dumps(nx.node_link_data(graph, edges=key)))


RECEIVER_FIRST = [
    nx.write_weighted_edgelist,
    *(partial(nx.write_edgelist, data=False, delimiter=sign) for sign in " ,\t;"),
]
SENDER_FIRST = [
    nx.write_adjlist,
    nx.write_multiline_adjlist,
    nx.write_gml,
    nx.write_graphml,
    nx.write_gexf,
    nx.write_pajek,
    *(partial(nx.write_edgelist, delimiter=sign) for sign in " ,\t"),
    *(partial(write_json, key=key) for key in ("links", "edges")),
]


@pytest.mark.parametrize("save", RECEIVER_FIRST + SENDER_FIRST)
def test_random_graphs_survive_a_round_trip(tmp_path, save):
    for seed in range(20):
        rng = random.Random(seed)
        form = rng.choice(["{}", "leg#{}", "hüfte-{}", "n_{}.x"])
        names = [form.format(i) for i in rng.sample(range(20), rng.randint(2, 9))]
        graph = nx.cycle_graph(names, nx.DiGraph) if seed % 2 else nx.path_graph(names)
        graph.add_edges_from(rng.sample(names, 2) for _ in range(rng.randrange(6)))
        nx.set_edge_attributes(graph, rng.random(), "weight")
        save(graph, tmp_path / "net")
        expected = graph.to_directed().reverse() if save in RECEIVER_FIRST else graph.to_directed()
        assert arcs_of(tmp_path / "net") == set(expected.edges), seed


@pytest.mark.parametrize("names", ["123", ("left hip", "pelvis", "leg 2"), ("hub", "a#1", "a#2")])
@pytest.mark.parametrize("sign", [" -- ", "--", " <-> ", " - ", "↔", "\t", ",", " , ", " | "])
def test_separators_link_two_boards(tmp_path, names, sign):
    a, b, c = names
    (tmp_path / "net").write_text(f"{a}{sign}{b}\n{b}{sign}{c}  # last\n", encoding="utf-8")
    assert arcs_of(tmp_path / "net") == {(a, b), (b, a), (b, c), (c, b)}


@pytest.mark.parametrize("text", ["a->b->c->a", "b <- a;\nb --> c 1,3\nc => a", "b a#x\nc b\na c"])
def test_one_way_arcs_keep_their_direction(tmp_path, text):
    (tmp_path / "net").write_text(text)
    assert arcs_of(tmp_path / "net") == {("a", "b"), ("b", "c"), ("c", "a")}


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        *((f"1{sign}2\n2{sign}3", "separator") for sign in (" ~ ", ": ", " to ", " > ", " = ")),
        ("(1, 2)\n(2, 3)", "no sender"),
        ("1 -- 2\n2 3", "net:2: .* arrow"),
        ("left hip knee {}", "spaces"),
        ("graph {\n a -- b\n}", "DOT"),
        ("[[1, 2]]", "node_link_data"),
        ('{"nodes": [], "links": [{}]}', "source"),
        ("graph [ node [", "GML"),
        ('// net\n{"nodes": []}', "JSON"),
    ],
)
def test_rejection_names_the_cause(tmp_path, text, cause):
    (tmp_path / "net").write_text(text)
    with pytest.raises(ValueError, match=cause):
        read_arcs(tmp_path / "net")


def test_names_that_look_equal_are_one_board(tmp_path):
    (tmp_path / "net").write_text("a,\xe9 b\ne\u0301\xa0b,a\n", encoding="utf-8")
    assert arcs_of(tmp_path / "net") == {("a", "é b"), ("é b", "a")}
