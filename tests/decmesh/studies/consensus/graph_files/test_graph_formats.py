"""Graph files are read as their authors meant them, or rejected with the cause."""

import json
import random
import re
from functools import partial

import networkx as nx
import pytest

from decmesh.studies.consensus.graph_files.arc_file import GraphFileOptions, read_arcs


def arcs_of(path, **options):
    topology = read_arcs(path, GraphFileOptions(**options))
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


@pytest.mark.quick_cases(0, 5, 10, 15)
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
        is_bare = save in RECEIVER_FIRST and nx.is_directed(graph) and not nx.reciprocity(graph)
        arcs = arcs_of(tmp_path / "net", edges="directed" if is_bare else None)
        assert arcs == set(expected.edges), seed


@pytest.mark.parametrize("names", ["123", ("left hip", "pelvis", "leg 2"), ("hub", "a#1", "a#2")])
@pytest.mark.parametrize("sign", [" -- ", "--", " <-> ", " - ", "↔", "\t", ",", " , ", " | "])
def test_separators_link_two_boards(tmp_path, names, sign):
    a, b, c = names
    (tmp_path / "net").write_text(f"{a}{sign}{b}\n{b}{sign}{c}  # last\n", encoding="utf-8")
    assert arcs_of(tmp_path / "net") == {(a, b), (b, a), (b, c), (c, b)}


@pytest.mark.parametrize(
    "text", ["a->b->c->a", "b <- a;\nb --> c 1-3\nc => a", "b a#x\nc b 1-3\na c"]
)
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


def read_text(tmp_path, text, name="net"):
    """Return the arcs as words of a sender and a receiver, and the notes."""
    notes = []
    (tmp_path / name).write_text(text)
    topology = read_arcs(tmp_path / name, GraphFileOptions(report=notes.append))
    names = topology.labels
    arcs = sorted(names[arc.speaker] + names[arc.listener] for arc in topology.arcs)
    return " ".join(arcs), "\n".join(notes)


ABC = '*Vertices 3\n1 "a" 0.1 0.2\n2 b\n3 "c"\n'


@pytest.mark.parametrize(
    ("text", "arcs"),
    [
        (f"{ABC}*Arcs\n*Edges\n1 2 1\n% cable\n2 3 1 c Blue", "ab ba bc cb"),
        (f"{ABC}*Arcs\n1 2\n2 3\n*Edges\n3 1", "ab ac bc ca"),
        (f'{ABC}*Arcs :1 "x"\n1 2\n*Arcs\n2: 2 3 1 [1-5]\n2: 3 1', "ab bc ca"),
        (f"{ABC}*Arcslist\n1 2 -3\n2 1\n*Edgeslist\n3 2", "ab ac ba bc cb"),
        (f"{ABC}*Matrix\n0 0.5 0\n0 0\n1\n1 0 0", "ab bc ca"),
        ("*Vertices 3 1\n*Matrix\n1 1", "12 13 21 31"),
        ("*Vertices 3\n1 x\n2 x\n3 O'Neil\n*Edges\n1 2\n2 3", "12 21 23 32"),
        (f"*Partition p\n*Vertices 3\n1\n1\n2\n*Network n\n{ABC}*Edgeslist\n1 2 3", "ab ac ba ca"),
    ],
)
def test_pajek_sections(tmp_path, text, arcs):
    assert read_text(tmp_path, text)[0] == arcs


def test_a_second_pajek_network_is_reported(tmp_path):
    arcs, notes = read_text(tmp_path, f"*Vertices 2\n*Edges\n1 2\n*Network b\n{ABC}*Edges\n1 3")
    assert arcs == "12 21"
    assert "first of 2" in notes


@pytest.mark.parametrize(
    ("text", "cause"),
    [
        (f"\n{ABC}*Matrix\n0 1 0", "net:6: .* 3 rows of 3"),
        ("*Vertices 999999999\n*Edges\n1 2", "100,000"),
        (f"{ABC}*Edgse\n1 2", "net:5: .*edgse"),
        ("*Vertices 3\n*Edges\n1 2", "not connected"),
        ('<gexf><graph><edges><edge source="a"/></edges></graph></gexf>', "target"),
        ("source,target\n#1,#2", "no arcs.*comments"),
    ],
)
def test_invalid_documents_name_the_cause(tmp_path, text, cause):
    with pytest.raises(ValueError, match=cause):
        read_text(tmp_path, text)


@pytest.mark.parametrize("namespace", ["", "http://www.gexf.net/1.3", "http://gexf.net/1.2"])
def test_gexf_with_any_namespace_and_mixed_edges(tmp_path, namespace):
    text = f"""<gexf xmlns="{namespace}"><graph defaultedgetype="directed"><edges>
        <edge source="a" target="b" weight="null"/><edge source="b" target="c" type="mutual"/>
        <edge source="c" target="a" type="undirected"/></edges></graph></gexf>"""
    assert read_text(tmp_path, text)[0] == "ab ac bc ca cb"


@pytest.mark.parametrize("save", [nx.write_gexf, nx.write_graphml, nx.write_pajek])
def test_documents_keep_their_schedule(tmp_path, save):
    graph = nx.DiGraph([("a", "b", {"rounds": "1,3"}), ("b", "a")])
    graph.graph["edge_default"] = {"rounds": "2"}
    save(graph, tmp_path / "net")
    default = () if save is nx.write_pajek else (2,)
    assert [arc.rounds for arc in read_arcs(tmp_path / "net").arcs] == [(1, 3), default]


def test_parallel_gml_edges_are_merged(tmp_path):
    edge = "edge [ source 0 target 1 key 0 ]"
    arcs, notes = read_text(tmp_path, f"graph [ node [ id 0 ] node [ id 1 ] {edge} {edge} ]")
    assert arcs == "01 10"
    assert "repeated edges: 1" in notes


@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("source,target\nhub,#1\n#1,#2", 3),
        ('source,target\nhub,a\n"# 1","# 2"', 3),
        ("colour,source,target,km\nred,a,b,1\n#f00,b,c,2", 3),
        ("x,a\nsource,target\na,b", 1),
        ("#1 #2\na b", 1),
        ("a -- b\n#1 -- #2", 2),
        ("a b {}\n#1 b {'weight': 2}", 2),
        ("a b\n# b c 1-3", 2),
        ("#net.py\n# GMT Mon\n# \na b #1\nb", 4),
        ("#net.py\n# GMT Mon\n# \na b\nb", None),
        ("# left leg\n# a receives from b\na b  # cable\n####\n# the end", None),
        ("# source,target\na,b", None),
        ("Cables\nsource,target\na,b\n# spare cables", None),
    ],
)
def test_comments_that_could_be_links_are_reported(tmp_path, text, line):
    found = re.search(r"could be links: 1, the first in line (\d+)", read_text(tmp_path, text)[1])
    assert (found and int(found[1])) == line


@pytest.mark.parametrize(
    "text",
    ["0,1 0,2", "0;1 0;2", "a,x a,y\na,y a,z", "leg,1 leg,2\nleg,1 leg,3", "0,1 hub\n0,2 hub"],
)
def test_unquoted_names_with_a_delimiter_are_rejected(tmp_path, text):
    (tmp_path / "net").write_text(text)
    with pytest.raises(ValueError, match="put the name in double quotes"):
        read_arcs(tmp_path / "net")


@pytest.mark.parametrize(
    ("text", "names"),
    [
        ('"0,1" "0,2"\n"0,2" "0,3"', {"0,1", "0,2", "0,3"}),
        ('"0,1","0,2"', {"0,1", "0,2"}),
        ("0, 1\n1, 2", {"0", "1", "2"}),
        ("leg 1,leg 2\nleg 2,leg 3", {"leg 1", "leg 2", "leg 3"}),
        ("hub,left knee\nhub,right knee", {"hub", "left knee", "right knee"}),
        ("hub,leg 1,0.5\nhub,leg 2,1", {"hub", "leg 1", "leg 2"}),
    ],
)
def test_names_keep_their_spaces_and_quoted_commas(tmp_path, text, names):
    (tmp_path / "net").write_text(text)
    assert set(read_arcs(tmp_path / "net").labels) == names


@pytest.mark.parametrize("first", [0, 1])
@pytest.mark.parametrize("sign", [" ", "\t", ",", ";"])
@pytest.mark.parametrize("has_header", [False, True])
def test_quoted_names_are_not_taken_for_a_header(tmp_path, first, sign, has_header):
    edges = [(f"board {i}", f"board {i + 1}") for i in range(first, first + 4)]
    rows = [("source", "target")] * has_header + edges
    (tmp_path / "net").write_text("".join(f'"{a}"{sign}"{b}"\n' for a, b in rows))
    assert arcs_of(tmp_path / "net") == {*edges, *((b, a) for a, b in edges)}


def test_a_missing_arc_between_quoted_names_is_described_in_words(tmp_path):
    (tmp_path / "net").write_text('"left hip" "left knee"\n"right hip" "right knee"\n')
    with pytest.raises(ValueError, match=r"add an arc from left \w+ to right \w+, or"):
        read_arcs(tmp_path / "net")


@pytest.mark.parametrize(
    ("text", "boards"),
    [
        ('"src","dst"\n"src","relay"\n"relay","sink"\n', 3),
        ('"sender","receiver"\n"sender 1","hub"\n"sender 2","hub"\n"hub","receiver 1"\n', 4),
        ('from,to,cable\nankle,knee,"from the foot, 0.3 m"\nknee,hip,0.4 m\n', 3),
        ('"board 1" "board 2"\n"board 2" "board 3"\n"board 3" "board 4"\n', 4),
        ("src,dst\ndst,relay\nrelay,sink\n", 4),
    ],
)
def test_a_quoted_cell_does_not_turn_a_header_into_an_edge(tmp_path, text, boards):
    (tmp_path / "net").write_text(text)
    assert len(read_arcs(tmp_path / "net").labels) == boards
