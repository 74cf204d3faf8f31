"""Parsing of graph files, and their one-line error messages."""

import random
from pathlib import Path

import networkx as nx
import pytest

from decmesh.studies.consensus.graph_files.arc_file import GraphFileOptions, read_arcs
from decmesh.studies.consensus.graphs import Arc
from decmesh.studies.consensus.run import grid

LEG = "ankle knee  # ankle receives from knee\nknee hip 1,3-4\n\nhip ankle\n"


def write(folder: Path, text: str) -> Path:
    path = folder / "leg.arcs"
    path.write_text(text, encoding="utf-8")
    return path


def test_a_line_defines_receiver_sender_and_rounds(tmp_path: Path) -> None:
    topology = read_arcs(write(tmp_path, LEG))
    assert topology[:2] == ("leg", 3)
    labels = topology.labels
    assert sorted(labels) == ["ankle", "hip", "knee"]
    ankle, knee, hip = map(labels.index, ("ankle", "knee", "hip"))
    assert set(topology.arcs) == {Arc(knee, ankle), Arc(hip, knee, (1, 3, 4)), Arc(ankle, hip)}


@pytest.mark.parametrize(
    ("text", "error"),
    [
        ("", "leg.arcs: no arcs"),
        ("ankle\n", "leg.arcs:1: no sender"),
        ("# leg\nankle ankle\n", "leg.arcs: no arcs"),
        ("a b\nb a\n\na b 2\n", "leg.arcs:4: duplicate arc"),
        ("source,target\na,b\n\n,a\n", "leg.arcs:4: column 1"),
        ("parent,child\na,b\nb,c\nc,d\n", "leg.arcs:1: .*source and target"),
        ("V1,V2,length\na,b,0.4\nb,c,0.5\n", "leg.arcs:1: .*source and target"),
        ("<graphml><graph", "leg.arcs: invalid GraphML"),
        ('<!DOCTYPE a [<!ENTITY b "c">]><graphml/>', "entities"),
        pytest.param("a b\n" * 300_000, "limit", id="oversized"),
        ("0 1 0\n1 0 1\n0 1 0\n", "adjacency matrix"),
        ("% weights\n0,2.5,0\n2.5,0,3\n0,3,0\n", "adjacency matrix"),
        ("a b 9\nb a 9\n", "--third-column"),
        ("a;b;1,5\nb;c;\n", "'1,5'.*--third-column"),
        ("board_a,board_b\na,b\nb,c\nc,a\nb,a\n", "--edges"),
        ("from,to\nhip,neck\nNeck,head\n", "leg.arcs:3: 'neck' and 'Neck'"),
        ("hip neck\nneck. head\n", "one spelling"),
        ("Robot 2\n1 2\n2 3\n", "leg.arcs:1: only this line names Robot"),
        ("4 3\n4 1\n1 2\n2 3\n", "leg.arcs:1: 4 and 3 .* counts"),
        ("# chain\n4,3\n0,1,0.5\n1,2,0.5\n2,3,0.5\n", "leg.arcs:2: .* counts"),
        ("3 4\n4 1\n1 2\n2 3\n", "counts"),
        ("5 3\n4 1\n1 2\n2 3\n", "counts"),
        ("3 2\n3 1\n1 3\n1 2\n2 1\n", "counts"),
        ("from,to,direction\na,b,two-way\nb,c,\n", "leg.arcs:3: invalid direction ''"),
        ("from,to,direction\na,b,reverse\n", "'reverse' in column 3.*one-way or two-way"),
        ("from,to,bidirectional\na,b,yes\n", "invalid direction 'yes'"),
        ("hub n1\nhub n01\n", "one spelling"),
        ("a b 1 2\n", "leg.arcs:1: too many fields"),
        ("a b often\n", "leg.arcs:1: invalid rounds 'often'"),
        ("a b 3-1\n", "invalid rounds"),
        ("a b 0\nb a\n", "invalid rounds"),
        ("a b 1-2000\n", "1 to 1,000"),
        (
            "ankle knee\nknee ankle\nhip knee\n",
            "hip to ankle, knee; add an arc such as 'ankle hip'",
        ),
        ("b a\nc a\nd a\ne a\nf a\na b\n", "c to b, a, d, 2 more"),
    ],
)
def test_invalid_file_gives_a_one_line_error(text: str, error: str, tmp_path: Path) -> None:
    with pytest.raises(ValueError, match=error) as caught:
        read_arcs(write(tmp_path, text))
    assert len(str(caught.value).splitlines()) == 1


def read(path, **options):
    """Return the arcs as (sender, receiver) with their rounds, and the printed lines."""
    notes = []
    topology = read_arcs(path, GraphFileOptions(**options, report=notes.append))
    arcs = {
        (topology.labels[sender], topology.labels[receiver]): rounds
        for sender, receiver, rounds in topology.arcs
    }
    return arcs, "\n".join(notes)


@pytest.mark.parametrize("name", ["net.txt", "net.gz"])
@pytest.mark.parametrize("graph", [nx.cycle_graph(4, nx.DiGraph), nx.grid_2d_graph(2, 3)])
@pytest.mark.parametrize("save", [nx.write_edgelist, nx.write_graphml])
def test_networkx_files_keep_their_arcs(tmp_path, save, graph, name):
    nx.set_edge_attributes(graph, 3, "weight")
    nx.set_edge_attributes(graph, "#fff", "colour")
    save(graph, tmp_path / name)
    arcs, notes = read(tmp_path / name)
    assert {tuple(end.replace(" ", "") for end in arc): rounds for arc, rounds in arcs.items()} == {
        tuple(str(end).replace(" ", "") for end in arc): () for arc in graph.to_directed().edges
    }
    assert ("undirected," in notes or "; undirected" in notes) != graph.is_directed()
    assert "weight" in notes


@pytest.mark.parametrize(
    "text",
    [
        "\ufeffb a\r\nc b\r\na c\r\n",
        "# sender, receiver\nb a\nc b\na c\n",
        "# source,target\na,b\nb,c\nc,a\n",
        "b,a\nc,b\na,c\n",
        "b a 0.5\nc b 2\na c 1\n",
        "# Directed graph\n# Nodes: 3 Edges: 5\na\tb\nb\tc\nc\ta\na\ta\na\tb\n",
        "# FromNodeId\tToNodeId\tSign\na\tb\t1\nb\tc\t2\nc\ta\t1\n",
        "Cables\n\n;Target;Source;Weight\n0;b;a;1\n1;c;b;2\n2;a;c;3\n;;;\n",
        "receiver sender\nb a\nc b\na c\n",
    ],
)
def test_all_forms_of_a_directed_ring_are_equal(tmp_path, text):
    edges = None
    if not any(word in text for word in ("ource", "Node", "receiver sender")):
        with pytest.raises(ValueError, match="--edges directed or undirected"):
            read(write(tmp_path, text))
        edges = "directed"
    arcs, notes = read(write(tmp_path, text), edges=edges)
    assert arcs == {("a", "b"): (), ("b", "c"): (), ("c", "a"): ()}
    assert "; directed" in notes


def test_direction_can_be_declared_or_set(tmp_path):
    ring = "a b\nb c\nc a\n"
    assert len(read(write(tmp_path, ring), edges="undirected")[0]) == 6
    assert len(read(write(tmp_path, f"# Undirected graph\n# Nodes: 3 Edges: 3\n{ring}"))[0]) == 6
    with pytest.raises(ValueError, match="not strongly connected"):
        read(write(tmp_path, "a b\nb c\n"), edges="directed")


@pytest.mark.parametrize(
    ("column", "cells", "arcs"),
    [
        ("direction", "two-way;two-way;two-way", "ab ac ba bc ca cb"),
        ("Link direction", "both;Both;both", "ab ac ba bc ca cb"),
        ("mode", "Two way;bidirectional;undirected", "ab ac ba bc ca cb"),
        ("direction", "one-way;one-way;one-way", "ab bc ca"),
        ("Type", "Directed;Undirected;Directed", "ab bc ca cb"),
        ("type", "CAN;USB;both", "ab bc ca"),
    ],
)
def test_a_column_declares_the_direction_of_each_link(tmp_path, column, cells, arcs):
    rows = map(",".join, zip("abc", "bca", cells.split(";"), strict=True))
    found, _ = read(write(tmp_path, "\n".join([f"from,to,{column}", *rows])))
    assert sorted(map("".join, found)) == arcs.split()


@pytest.mark.parametrize(
    "text",
    [
        "n n0\nn n1\nn0 n00\nn0 n01\nn1 n10\nn1 n11",
        "A a\na b\nb B",
        "IMU torso\ntorso hip\nhip knee",
        "imu Torso\nTorso Hip\nHip Knee",
        "3d_camera head\nhead neck\nneck torso",
        "4 3\n3 2\n2 1",
        "4 1\n4 3\n1 2\n2 3",
    ],
)
def test_every_line_of_a_plain_list_is_a_link(tmp_path, text):
    links = [tuple(line.split()) for line in text.splitlines()]
    arcs, _ = read(write(tmp_path, text), edges="undirected")
    assert set(arcs) == {*links, *(link[::-1] for link in links)}


def test_boards_may_be_named_like_a_header(tmp_path):
    assert set(read(write(tmp_path, "u v\nv u\n"))[0]) == {("u", "v"), ("v", "u")}
    assert len(read(write(tmp_path, "node1 node2\nnode2 node3\n"))[0]) == 4
    assert len(read(write(tmp_path, "source,target\nsource,sink\n"))[0]) == 2


@pytest.mark.parametrize(
    ("text", "choice", "rounds", "stated"),
    [
        ("a b 9\nb a 9\n", "rounds", (9,), "as a schedule"),
        ("a b 9\nb a 9\n", "weight", (), "as weights"),
        ("a b 0.9\n", None, (), "as weights"),
        ("a;b;0,9\n", None, (), "as weights"),
        ("a b 8-9\n", None, (8, 9), "as a schedule"),
        ("a b 9\n", "rounds", (9,), "as a schedule"),
        ('from,to,rounds\na,b,"1,3"\n', None, (1, 3), "as a schedule"),
        ("a b {'rounds': [1, 3]}\n", None, (1, 3), "as a schedule"),
    ],
)
def test_the_meaning_of_a_third_column_is_stated(tmp_path, text, choice, rounds, stated):
    arcs, notes = read(write(tmp_path, text), third_column=choice)
    assert arcs == {("a", "b"): rounds, ("b", "a"): rounds}
    assert stated in notes


@pytest.mark.parametrize("seed", range(5))
def test_a_cable_list_gives_its_cables_or_is_rejected(tmp_path, seed):
    rng, accepted = random.Random(seed), 0
    for _ in range(40):
        names = rng.sample(["ankle", "knee", "hip", "neck", "arm_1", "arm_2"], rng.randint(4, 6))
        cables = list(zip(names, [*names[1:], names[0]], strict=True))
        rows = [list(cable) for cable in cables]
        if rng.random() < 0.7:
            rng.choice(rows).reverse()
        if rng.random() < 0.2:
            rows[-1][0] = rng.choice([rows[-1][0].title(), rows[-1][0].replace("_", "_0")])
        lengths = rng.choice([[], [], ["1,5", "2,25"], ["1.5", "2"], ["0,4", "3"], ["20", "35"]])
        rows = [row + rng.sample(lengths, bool(lengths)) for row in rows]
        first = rng.choice([[], [], [["board_a", "board_b", "length"]], [["Cables", "v2"]]])
        sign, end = rng.choice(";\t "), rng.choice(["\n", "\r\n"])
        try:
            arcs, _ = read(write(tmp_path, end.join(map(sign.join, first + rows))))
        except ValueError:
            continue
        accepted += 1
        assert arcs == {arc: () for cable in cables for arc in (cable, cable[::-1])}
    assert accepted >= 5


def test_graphs_with_one_name_stay_distinct(tmp_path):
    paths = [tmp_path / name for name in ("net.txt", "net.csv", "line.txt", "other.txt")]
    for path in paths:
        path.write_text("a b\nb a\n")
    graphs = ["line", *map(str, paths)]
    cases = grid(boards=[3], graphs=graphs, losses=[0.0], rounds=None, epochs=1, seed=1)
    assert [case.network for case in cases] == [*graphs[:-1], "other"]
