"""The content of a graph file, whatever its format."""

from typing import NamedTuple

from decmesh.tabular.table_rows import TextLine

ARCS_MAX = 100_000
FORM = "expected RECEIVER SENDER [ROUNDS] on each line, e.g. 'knee hip 1,3-5'"
ROUNDS = "rounds"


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
    names_sender: bool = False
    """Whether the header or format calls one end the sender, as `source` does and `node_1` not."""
    notes: tuple[str, ...] = ()
    skipped: tuple[TextLine, ...] = ()
    """Comments and titles that could be links."""


class DeclaredLink(NamedTuple):
    """A link of a format in which each link has its own direction."""

    source: str
    target: str
    directed: bool
    data: dict[str, str]

    @property
    def ends(self) -> tuple[str, str]:
        """The source and the target."""
        return self.source, self.target


class DeclaredGraph(NamedTuple):
    """The content of such a file."""

    labels: dict[str, str]
    """The label of each node, by the identifier that links use. Labels may repeat."""
    links: list[DeclaredLink]
    notes: list[str]


class EdgeError(ValueError):
    """An invalid graph file. The message names neither the file nor the line."""

    def __init__(self, problem: str, line: int | None = None) -> None:
        """Store the number of the invalid line, if there is one."""
        super().__init__(problem)
        self.line = line
