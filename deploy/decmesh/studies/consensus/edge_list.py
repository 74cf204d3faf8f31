"""The content of a graph file, whatever its format."""

from typing import NamedTuple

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
    notes: tuple[str, ...] = ()


class EdgeError(ValueError):
    """An invalid graph file. The message names neither the file nor the line."""

    def __init__(self, problem: str, line: int | None = None) -> None:
        """Store the number of the invalid line, if there is one."""
        super().__init__(problem)
        self.line = line
