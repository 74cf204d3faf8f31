"""Read the first network of a Pajek file or project (`.net`, `.mat`, `.paj`).

    *Vertices 4         the count; a second number is the size of the first mode
    1 "hip"             labels are optional
    *Arcs               one-way links: sender, receiver, weight, attributes
    *Edgeslist          two-way links: a vertex and all its neighbours
    *Matrix             a row for each sender

Link sections can repeat and mix. networkx reads only one, and merges vertices with equal labels.
"""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from decmesh.studies.consensus.graph_files.edge_list import (
    ARCS_MAX,
    DeclaredGraph,
    DeclaredLink,
    EdgeError,
)
from decmesh.tabular.number_table import is_number
from decmesh.tabular.table_rows import TableRow

VERTEX_DATA = ("partition", "vector", "permutation", "cluster", "hierarchy")
"""Parts of a project that are not networks, although they have a `*Vertices` line."""
_LINK_SECTIONS = ("arcs", "edges", "arcslist", "edgeslist", "matrix")
_WORD = re.compile(r""""([^"]*)"|'([^']*)'(?!\S)|(\S+)""")
_HEADING = re.compile(r"\*\s*([A-Za-z]+)(.*)")
_RELATION = re.compile(r"^\d+\s*:\s*")
_INTERVALS = re.compile(r"\s\[[-\d\s,*]*\]")
_PAIR = 2


class _Section(NamedTuple):
    kind: str
    line: int
    arguments: list[str]
    rows: list[TableRow]


def read_pajek(text: str) -> DeclaredGraph:
    """Return the first network. Raises `EdgeError`."""
    networks = _networks(text)
    if not networks:
        raise EdgeError("the Pajek file has no links; add *Edges or *Arcs after *Vertices")
    vertices, *sections = networks[0]
    labels = _labels(vertices)
    by_label = {label: number for number, label in labels.items()}
    links = []
    for section in sections:
        for link in _links(section, vertices):
            source, target = (_vertex(end, labels, by_label) for end in link.ends)
            links.append(link._replace(source=source, target=target))
            if len(links) > ARCS_MAX:
                raise EdgeError(f"the graph exceeds the limit of {ARCS_MAX:,} arcs")
    notes = []
    if networks[1:]:
        notes.append(f"read the first of {len(networks)} networks; save another in its own file")
    if undeclared := [end for link in links for end in link.ends if end not in labels]:
        notes.append(f"added boards that *Vertices does not list, such as {undeclared[0][:40]!r}")
    pairs = (row for part in sections if part.kind in ("arcs", "edges") for row in part.rows)
    if short := [row.line for row in pairs if len(row.cells) < _PAIR]:
        notes.append(f"ignored links with one end: {len(short):,}, the first in line {short[0]}")
    return DeclaredGraph(labels | {end: end for end in undeclared}, links, notes)


def _sections(text: str) -> list[_Section]:
    sections: list[_Section] = []
    for number, line in enumerate(map(str.strip, text.split("\n")), 1):
        if heading := _HEADING.match(line):
            sections.append(_Section(heading[1].lower(), number, heading[2].split(), []))
        elif sections and line and not line.startswith(("%", "#", "//")):
            untimed = _INTERVALS.sub("", _RELATION.sub("", line))
            words = ["".join(groups) for groups in _WORD.findall(untimed)]
            sections[-1].rows.append(TableRow(number, words))
    return sections


def _networks(text: str) -> list[list[_Section]]:
    """Return each network that has a link section: its `*Vertices`, and then those sections."""
    networks: list[list[_Section]] = []
    for section in _sections(text):
        if section.kind == "vertices":
            networks.append([section])
        elif section.kind in _LINK_SECTIONS and networks:
            networks[-1].append(section)
        elif section.kind not in ("network", *VERTEX_DATA) and section.rows:
            raise EdgeError(
                f"unexpected Pajek section *{section.kind:.40}; expected *Vertices and then *Arcs,"
                " *Edges, *Arcslist, *Edgeslist or *Matrix",
                section.line,
            )
    return [network for network in networks if network[1:]]


def _counts(vertices: _Section) -> tuple[int, int]:
    """Return the number of vertices, and that of the first mode, which is 0 for one mode."""
    counts = re.match(r"(\d{1,9})(?!\S)(?: (\d{1,9})(?!\S))?", " ".join(vertices.arguments))
    if not counts or not int(counts[2] or 0) <= int(counts[1]) <= ARCS_MAX:
        raise EdgeError(
            f"invalid number of vertices {' '.join(vertices.arguments)[:40]!r}; write e.g."
            f" *Vertices 4, with at most {ARCS_MAX:,}",
            vertices.line,
        )
    return int(counts[1]), int(counts[2] or 0)


def _labels(vertices: _Section) -> dict[str, str]:
    """Return the label of each vertex by its number."""
    count, _ = _counts(vertices)
    listed = {_number(row.cell(0)): row.cell(1) or row.cell(0) for row in vertices.rows}
    if len(listed) >= count:
        return listed
    return {str(number): str(number) for number in range(1, count + 1)} | listed


def _number(word: str) -> str:
    """Drop leading zeros, and the sign with which a list marks a negative weight."""
    return re.sub(r"^-?0*(?=\d+$)", "", word)


def _vertex(word: str, labels: dict[str, str], by_label: dict[str, str]) -> str:
    """Return the number of the vertex that a link names by its number or label."""
    if word in labels:
        return word
    return _number(word) if _number(word) in labels else by_label.get(word, word)


def _links(section: _Section, vertices: _Section) -> Iterator[DeclaredLink]:
    directed = section.kind.startswith("arcs")
    if section.kind == "matrix":
        yield from _matrix_links(section, *_counts(vertices))
    elif section.kind.endswith("list"):
        for _, (source, *targets) in section.rows:
            yield from (DeclaredLink(source, target, directed, {}) for target in targets)
    else:
        for _, words in section.rows:
            if len(words) >= _PAIR:
                yield DeclaredLink(words[0], words[1], directed, _attributes(words[_PAIR:]))


def _attributes(words: Sequence[str]) -> dict[str, str]:
    """Parse an optional weight, followed by pairs of a name and a value."""
    weight = {"weight": words[0]} if words and (len(words) % 2 or is_number(words[0])) else {}
    pairs = words[len(weight) :]
    return weight | dict(zip(pairs[::2], pairs[1::2], strict=False))


def _matrix_links(section: _Section, count: int, first_mode: int) -> Iterator[DeclaredLink]:
    """Yield a link per non-zero entry. With two modes, the columns are the second mode."""
    rows, columns = first_mode or count, count - first_mode
    entries = [(row.line, word) for row in section.rows for word in row.cells]
    if len(entries) != rows * columns:
        raise EdgeError(
            f"*Matrix has {len(entries):,} entries; expected {rows:,} rows of {columns:,}",
            section.line,
        )
    for place, (line, word) in enumerate(entries):
        try:
            weight = float(word)
        except ValueError:
            raise EdgeError(f"invalid entry {word[:40]!r}; expected a number", line) from None
        if weight:
            row, column = divmod(place, columns)
            data = {} if weight == 1 else {"weight": word}
            yield DeclaredLink(str(row + 1), str(first_mode + column + 1), not first_mode, data)
