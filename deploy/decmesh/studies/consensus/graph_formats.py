"""Parse a graph file into its edges and the properties that its format declares.

Edge lists are split here, because networkx skips invalid lines and reports no line numbers.
"""

import re
import warnings
from collections.abc import Sequence
from typing import NamedTuple

from decmesh.tabular.table_rows import (
    DELIMITERS,
    SPACES,
    TableRow,
    TextLine,
    cells_of,
    column_key,
    leading,
    lines_of,
    rows_of,
)

ARCS_MAX = 100_000
FORM = "expected RECEIVER SENDER [ROUNDS] on each line, e.g. 'knee hip 1,3-5'"
ROUNDS = "rounds"
_SENDER = re.compile(r"(source|src|from|sender)_?(node)?_?(id)?|u|(node|id|board)_?[1a]")
_RECEIVER = re.compile(
    r"(target|dst|dest|destination|to|receiver)_?(node)?_?(id)?|v|(node|id|board)_?[2b]"
)
_SNAP = re.compile(r"#\s*(Nodes:\s*\d+,?\s+Edges:\s*\d+|FromNodeId\s+ToNodeId)")
_GRAPHML = re.compile(r"\s*<(\?xml|!--|!DOCTYPE|graphml)")
_TUPLE_GAP = re.compile(r"(?<=,) (?=[^()]{0,100}\))")
"""networkx names the nodes of a grid `(0, 1)`."""
_ROUNDS_ATTRIBUTE = re.compile(r"""['"]rounds['"]:\s*(?:['"\[(]([^'"\])]*)|([^,}]*))""")
_PAIR = 2


class ListedEdge(NamedTuple):
    """An edge as the file lists it."""

    line: int | None
    receiver: str
    sender: str
    extra: str = ""
    """Its rounds, or an unnamed third column."""


class EdgeList(NamedTuple):
    """The content of a graph file."""

    edges: list[ListedEdge]
    senders: str
    """The place in the file that names the sender of an arc, for messages."""
    directed: bool | None = None
    """Whether the edges are directed, or None if the file does not declare it."""
    named_rounds: bool = False
    """Whether `extra` is declared to be a schedule."""
    ignored: tuple[str, ...] = ()
    """Names of other columns or attributes."""
    nodes: tuple[str, ...] = ()
    """Nodes that are declared separately from the edges."""
    native: bool = False
    """Whether it has the form RECEIVER SENDER [ROUNDS]."""


class EdgeError(ValueError):
    """An invalid graph file. The message names neither the file nor the line."""

    def __init__(self, problem: str, line: int | None = None) -> None:
        """Store the number of the invalid line, if there is one."""
        super().__init__(problem)
        self.line = line


def parse_edges(text: str) -> EdgeList:
    """Parse GraphML, a table with a header, or a plain edge list. Raises ValueError."""
    if _GRAPHML.match(text):
        return _parse_graphml(text)
    lines = lines_of(text, ARCS_MAX)
    return _parse_with_header(lines) or _parse_plain(lines)


def _parse_graphml(text: str) -> EdgeList:
    import networkx as nx  # noqa: PLC0415 - slow to import, and only needed here

    if "<!ENTITY" in text:
        raise EdgeError("XML entities are not supported; export the graph again without them")
    if text.count("<edge ") > ARCS_MAX or text.count("<") > 10 * ARCS_MAX:
        raise EdgeError(f"the graph exceeds the limit of {ARCS_MAX:,} arcs")
    try:
        with warnings.catch_warnings(action="ignore"):
            graph = nx.parse_graphml(text.lstrip())
    except (nx.NetworkXException, SyntaxError, ValueError, LookupError, TypeError) as error:
        raise EdgeError(f"invalid GraphML: {error}") from error
    except (AttributeError, RecursionError) as error:
        raise EdgeError("invalid GraphML: unsupported nesting; export a flat graph") from error
    listed = list(graph.edges(data=True))
    edges = [
        ListedEdge(None, target, source, str(data.get(ROUNDS, "")))
        for source, target, data in listed
    ]
    ignored = sorted({str(key) for *_, data in listed for key in data} - {ROUNDS, "id"})
    return EdgeList(
        edges,
        "the source",
        graph.is_directed(),
        named_rounds=True,
        ignored=tuple(ignored),
        nodes=tuple(graph),
    )


def _parse_with_header(lines: Sequence[TextLine]) -> EdgeList | None:
    """Parse a table whose header names both ends."""
    for place, line in enumerate(leading(lines)):
        for delimiter in DELIMITERS:
            names = cells_of(line, delimiter)
            keys = list(map(column_key, names))
            sender, receiver = (
                next((i for i, key in enumerate(keys) if end.fullmatch(key)), None)
                for end in (_SENDER, _RECEIVER)
            )
            if sender is None or receiver is None:
                continue
            if _is_header(lines, place, delimiter, (names[sender], names[receiver])):
                return _parse_table(
                    names, list(rows_of(lines[place + 1 :], delimiter)), sender, receiver
                )
            if not line.is_comment:
                return None
    return None


def _is_header(
    lines: Sequence[TextLine], place: int, delimiter: str, ends: tuple[str, str]
) -> bool:
    """Distinguish a header from a comment, and from an edge such as node1 node2."""
    others = (_uncommented(line).text for i, line in enumerate(lines) if i != place)
    if lines[place].is_comment:
        return delimiter in next((text.split()[0] for text in others if text), "")
    text = "\n".join(others)
    recurs = [re.search(rf"(?<![^\s,;|]){re.escape(end)}(?![^\s,;|])", text) for end in ends]
    if delimiter != SPACES and column_key(ends[0]) in ("source", "sender"):
        return not all(recurs)
    return not any(recurs)


def _parse_table(names: list[str], rows: list[TableRow], sender: int, receiver: int) -> EdgeList:
    keys = list(map(column_key, names))
    rounds = next((i for i, key in enumerate(keys) if key in (ROUNDS, "schedule")), None)
    kind = keys.index("type") if "type" in keys else None  # Gephi's column.
    edges, kinds = [], set()
    for row in rows:
        if len(row.cells) > len(names):
            raise EdgeError(
                f"{len(row.cells)} cells for {len(names)} columns; name every column, and quote"
                " cells that contain the delimiter",
                row.line,
            )
        for end in (sender, receiver):
            if not row.cell(end):
                raise EdgeError(f"column {end + 1} ({names[end]}) is empty; name a board", row.line)
        extra = "" if rounds is None else row.cell(rounds)
        edges.append(ListedEdge(row.line, row.cell(receiver), row.cell(sender), extra))
        kinds.add("" if kind is None else row.cell(kind).lower())
    if kinds >= {"directed", "undirected"}:
        raise EdgeError("directed and undirected edges are mixed; list each direction as an arc")
    directed = True if "directed" in kinds else False if "undirected" in kinds else None
    used = (sender, receiver, rounds, None if directed is None else kind)
    ignored = tuple(name for i, name in enumerate(names) if name and i not in used)
    return EdgeList(edges, f"column {names[sender]}", directed, named_rounds=True, ignored=ignored)


def _parse_plain(lines: Sequence[TextLine]) -> EdgeList:
    """Parse a list without a header. SNAP and networkx name the sender first."""
    comments = [line.text for line in leading(lines) if line.is_comment]
    snap = any(map(_SNAP.match, comments))
    directed = None
    for comment in comments if snap else ():
        if declared := re.match(r"#\s*(un)?directed", comment, re.IGNORECASE):
            directed = not declared[1]
    data = [line for line in map(_uncommented, lines) if line.text]
    attributes = [line.text.partition("{")[2] for line in data]
    networkx = bool(data) and all(text.endswith("}") for text in attributes)
    if networkx:
        data = [TextLine(line.number, line.text.partition("{")[0].strip()) for line in data]
    rows = _split(data)
    if _is_matrix(rows):
        raise EdgeError(
            "the file looks like an adjacency matrix; list one edge per line, e.g. with"
            " networkx.write_edgelist"
        )
    edges = [_edge(row, sender_first=snap or networkx) for row in rows]
    if not networkx:
        senders = "the first column" if snap else "the second column"
        return EdgeList(edges, senders, directed, native=not snap)
    scheduled = [
        edge._replace(extra=match[1] or match[2] or "")
        if (match := _ROUNDS_ATTRIBUTE.search(text))
        else edge
        for edge, text in zip(edges, attributes, strict=False)
    ]
    keys = {key for text in attributes for key in re.findall(r"""['"](\w+)['"]:""", text)}
    ignored = tuple(sorted(keys - {ROUNDS}))
    return EdgeList(scheduled, "the first column", directed, named_rounds=True, ignored=ignored)


def _is_matrix(rows: Sequence[TableRow]) -> bool:
    """Return whether rows form a square of numbers that are all 0 or 1, or 0 on the diagonal."""
    if len(rows) <= _PAIR or any(len(row.cells) != len(rows) for row in rows):
        return False
    try:
        values = [list(map(float, row.cells)) for row in rows]
    except ValueError:
        return False
    binary = all(set(row) <= {0.0, 1.0} for row in values)
    return binary or not any(row[i] for i, row in enumerate(values))


def _uncommented(line: TextLine) -> TextLine:
    """Strip a comment, but not at a # within an attribute dictionary."""
    text = "" if line.is_comment else line.text.partition("#")[0]
    if "{" in text and "}" not in text:
        text = line.text[: line.text.rfind("}") + 1] or text
    return TextLine(line.number, text.strip())


def _split(lines: Sequence[TextLine]) -> list[TableRow]:
    """Split at white space, unless the first line has a delimiter in place of it."""
    rows = [
        TableRow(number, (_TUPLE_GAP.sub("", text) if "(" in text else text).split())
        for number, text in lines
    ]
    for first in rows[:1]:
        for delimiter in ";|,":
            cell = first.cells[0]
            if cell.endswith(delimiter) or (delimiter in cell and len(first.cells) == 1):
                return list(rows_of(lines, delimiter))
    return rows


def _edge(row: TableRow, *, sender_first: bool) -> ListedEdge:
    if not (row.cell(0) and row.cell(1)):
        raise EdgeError(f"no sender or no receiver given; {FORM}", row.line)
    if len(row.cells) > _PAIR + 1:
        raise EdgeError(
            f"too many fields ({len(row.cells)}); {FORM}, or a header row with source and target",
            row.line,
        )
    receiver, sender = row.cells[1::-1] if sender_first else row.cells[:_PAIR]
    return ListedEdge(row.line, receiver, sender, row.cell(_PAIR))
