"""Find the comments and titles of a graph file that could be links, such as `#1,#2`."""

import re
from collections.abc import Sequence

from decmesh.studies.consensus.graph_files.edge_lines import ARROW_SIGNS
from decmesh.studies.consensus.graph_files.edge_list import EdgeList
from decmesh.tabular.table_rows import TextLine

_DELIMITER = re.compile(rf"[,;|\t]|{ARROW_SIGNS}")
_ATTACHED_SIGN = re.compile(r'\s*"?#+[^\s#]')
_FIELDS_MIN, _PLAIN_FIELDS_MAX = 2, 3


def with_skipped_rows(listed: EdgeList, lines: Sequence[TextLine], header: int = 0) -> EdgeList:
    """Add the comments, and the lines above the header's line, that have the form of a link.

    Such a row has as many fields as a link. It also names a board, has no space after its #, or is
    a delimited row among the links. Prose rarely does.
    """
    rows = [line for line in lines if line.number >= header and not line.is_comment]
    skipped = [line for line in lines if line.number < header or line.is_comment]
    if not skipped:
        return listed
    boards = {name for edge in listed.edges for name in (edge.sender, edge.receiver)}
    delimited = any(_DELIMITER.search(row.text) for row in rows)
    widths = (len(fields) for row in rows for fields in _splits(row.text.partition(" # ")[0])[:1])
    fields_max = max([_PLAIN_FIELDS_MAX, *widths])

    def could_be_link(line: TextLine) -> bool:
        among_links = delimited and line.number > rows[0].number and _DELIMITER.search(line.text)
        return any(
            _FIELDS_MIN <= len(fields) <= fields_max
            and (among_links or _ATTACHED_SIGN.match(line.text) or boards.intersection(fields))
            for text in (line.text, line.text.lstrip("#% "))
            for fields in _splits(text)
        )

    suspects = [line for line in skipped if line.number != header and could_be_link(line)]
    return listed._replace(skipped=tuple(suspects))


def skipped_rows_note(skipped: Sequence[TextLine]) -> str:
    """Describe the rows that could be links."""
    number, text = skipped[0]
    return (
        f"ignored comments or titles that could be links: {len(skipped):,}, the first in line"
        f" {number} ({text.strip()[:40]!r}); to use such a row, put it among the links and do not"
        " begin a name with #"
    )


def _splits(text: str) -> list[list[str]]:
    """Split a row without its attributes and comment: at delimiters, and at white space."""
    text = re.split(r"\{|(?<=\w)\s+#\s", text)[0]
    splits = (_DELIMITER.split(text), text.split())
    stripped = ([name for part in parts if (name := part.strip(' "'))] for parts in splits)
    return [fields for fields in stripped if len(fields) >= _FIELDS_MIN]
