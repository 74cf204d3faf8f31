"""An existing graph file is read whatever its name."""

from pathlib import Path

import pytest

from decmesh.studies.consensus.graph_choice import split_graphs
from decmesh.studies.consensus.graph_files.arc_file import GraphFileOptions
from decmesh.studies.consensus.run import grid
from decmesh.studies.consensus.theory import theory_applies


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def cases_and_notes(graph):
    notes = []
    files = GraphFileOptions(report=notes.append)
    options = {"boards": [5], "losses": [0.3], "rounds": 2, "epochs": 1, "seed": 1}
    return grid(graphs=split_graphs(graph), files=files, **options), "\n".join(notes)


@pytest.mark.parametrize("name", ["legs, v2.txt", "a,b,c", "ring", "ring,2", " net "])
def test_a_file_is_read_alone_and_in_a_list(name):
    Path(name).write_text("a -- b")
    assert [case.boards for case in cases_and_notes(name)[0]] == [2]
    assert [case.boards for case in cases_and_notes(f"line,{name}, tree")[0]] == [5, 2, 5]


@pytest.mark.parametrize(("graph", "text"), [("line,ring,tree,random", "a -- b"), ("tree", "oak")])
def test_the_default_and_other_files_keep_the_family_with_a_note(graph, text):
    Path("tree").write_text(text)
    cases, notes = cases_and_notes(graph)
    assert {case.boards for case in cases} == {5}
    assert "tree: using the built-in graph" in notes


@pytest.mark.parametrize(("text", "is_line"), [("a -- b -- c", True), ("a -- b -- c -- a", False)])
def test_the_theory_of_a_line_needs_more_than_the_name(text, is_line):
    Path("line.txt").write_text(text)
    assert theory_applies(cases_and_notes("line.txt")[0][0]) == is_line
