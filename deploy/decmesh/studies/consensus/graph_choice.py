"""Resolve the items of `--graph` to networks. An existing file is read whatever its name."""

import os
from collections.abc import Sequence
from pathlib import Path

from decmesh.option_names import spelled
from decmesh.studies.consensus.graph_files.arc_file import GraphFileOptions, read_arcs
from decmesh.studies.consensus.graphs import GRAPHS, Topology

BOARDS_MIN, BOARDS_MAX = 2, 100_000
FAMILIES = ("line", "ring", "tree", "random")
"""The default graphs. This list always means the families, whatever files exist."""


def split_graphs(text: str) -> list[str]:
    """Split a list at its commas, except for those in the name of an existing file."""
    if text == ",".join(FAMILIES):
        return list(FAMILIES)
    parts, graphs = text.split(","), []
    while parts:
        joined = ((count, ",".join(parts[:count])) for count in range(len(parts), 0, -1))
        files = ((n, name) for n, raw in joined for name in (raw.strip(), raw) if _is_file(name))
        count, graph = next(files, (1, parts[0].strip()))
        graphs.append(graph)
        del parts[:count]
    return graphs


def topologies_by_graph(
    graphs: Sequence[str], sizes: Sequence[int], seed: int, files: GraphFileOptions
) -> dict[str, list[Topology]]:
    """Return a network per size for each family, and one for each file. Raises ValueError."""
    by_graph = {}
    for graph in dict.fromkeys(graphs):
        if graph not in GRAPHS:
            by_graph[graph] = [_read(graph, files)]
        elif namesake := _read_namesake(graph, files, is_default=tuple(graphs) == FAMILIES):
            by_graph[graph] = [namesake]
        else:
            by_graph[graph] = [_family(graph, size, seed) for size in sizes]
    return by_graph


def _is_file(name: str) -> bool:
    return os.path.isfile(name)  # noqa: PTH113 - `Path.is_file` raises for a very long name


def _family(name: str, size: int, seed: int) -> Topology:
    if not BOARDS_MIN <= size <= BOARDS_MAX:
        raise ValueError(
            f"{spelled('--boards', size)} is out of range; use {BOARDS_MIN} to {BOARDS_MAX}"
        )
    return Topology(name, size, seed)


def _read_namesake(family: str, files: GraphFileOptions, *, is_default: bool) -> Topology | None:
    """Read the graph file that has the name of a family, if any, and report which one is used."""
    if not _is_file(family):
        return None
    if is_default:
        files.report(f"{family}: using the built-in graph; for the file, write ./{family}")
        return None
    try:
        topology = _read(family, files)
    except ValueError as error:
        files.report(f"{family}: using the built-in graph, because the file is invalid ({error})")
        return None
    files.report(f"{family}: using the file; rename it to use the built-in graph")
    return topology


def _read(graph: str, files: GraphFileOptions) -> Topology:
    try:
        return read_arcs(Path(graph), files)
    except FileNotFoundError:
        line = f"unknown graph {graph!r}; use {', '.join(GRAPHS)}, or the path of a graph file"
        raise ValueError(line) from None
    except OSError as error:
        line = f"{graph}: {error.strerror}; {spelled('--graph')} takes a graph name or a graph file"
        raise ValueError(line) from None
