"""Split the lines of an edge list without a header into names, at arrows, delimiters or spaces."""

import re
from collections import Counter
from collections.abc import Sequence

from decmesh.studies.consensus.graph_files.edge_list import (
    ARCS_MAX,
    EdgeError,
    EdgeList,
    ListedEdge,
)
from decmesh.studies.consensus.graph_files.graph_documents import without_tuple_spaces
from decmesh.tabular.table_rows import SPACES, TableRow, TextLine, rows_of

ARROW_SIGNS = r"<[-=]{1,3}>?|[-=]{1,3}>|---?|[→←↔\u2013\u2014]|(?<=\s)-(?=\s)"
_ARROW = re.compile(f"({ARROW_SIGNS})")
_NUMBERS = re.compile(r"[-+.]?\d[-+.,\deE]*")
_SYMBOLS = re.compile(r"[!-/:-@\[-`{-~\u2010-\u2015\u2190-\u22ff\u2500-\u257f\u27f0-\u27ff]+")
_STRAY = re.compile(r"[,;|\t{}()\[\]]|^[:<>=]|[:<>=]$")
_BRACKETED = re.compile(r"\([^()]*\)|(?<=\w)\[\w*\]|<\w+>")
_QUOTED = re.compile(r'(?<![^\s,;|])"[^"]*"')
_COMMENT = re.compile(r"(?<!\S)#|#(?!\S)")
_CELL_COMMENT = re.compile(r"(?<!\S)#(?!\d)|#(?!\S)")
_PAIR = 2


def uncommented(line: TextLine) -> TextLine:
    """Strip a comment, but not at a # within a name, quotes or an attribute dictionary."""
    start = "" if line.is_comment else line.text.partition("#")[0]
    if start in ("", line.text):
        return TextLine(line.number, start.strip())
    in_cell = re.search(r"[;|\t]|,(?!\d)", start) or len(start.split()) == 1
    closer = "}" if start.count("{") > start.count("}") else '"' if start.count('"') % 2 else "\0"
    comment = (_CELL_COMMENT if in_cell else _COMMENT).search(
        line.text, line.text.rfind(closer) + 1
    )
    return TextLine(line.number, line.text[: comment.start() if comment else None].strip())


def without_attached_comments(lines: Sequence[TextLine]) -> list[TextLine]:
    """Strip `#text` after rounds, or after a name that also occurs without it, as in `a b#text`."""
    words = Counter(word for line in lines for word in line.text.split())

    def stripped(line: TextLine) -> TextLine:
        start, sign, _ = line.text.partition("#")
        before = start.split()
        if not sign or len(before) < _PAIR or start[-1].isspace():
            return line
        known = before[-1] in words and words[line.text.split()[len(before) - 1]] == 1
        rounds = len(before) > _PAIR and _NUMBERS.fullmatch(before[-1])
        return TextLine(line.number, start) if known or rounds else line

    return list(map(stripped, lines))


def split_fields(lines: Sequence[TextLine]) -> list[TableRow]:
    """Split at white space if that gives distinct edges, else at the first line's delimiter."""
    rows = [TableRow(number, without_tuple_spaces(text).split()) for number, text in lines]
    if not rows:
        return rows
    first = _BRACKETED.sub("", _QUOTED.sub("_", lines[0].text)).split()
    names = " ".join(first[:_PAIR] if _is_edge(first) else first)
    for delimiter in ";|,":
        if _is_within_names(delimiter, rows):
            continue
        if delimiter in names.rstrip(delimiter) and "\t" not in lines[0].text:
            return list(rows_of(lines, delimiter))
        if first and (first[0].endswith(delimiter) or first[1:2] == [delimiter]):
            return list(rows_of(lines, delimiter))
    distinct = len({tuple(row.cells[:_PAIR]) for row in rows}) == len({line.text for line in lines})
    plain = distinct and all(_is_edge(row.cells) for row in rows)
    if not plain and all("\t" in line.text for line in lines):
        rows = [TableRow(n, list(filter(None, cells))) for n, cells in rows_of(lines, "\t")]
    elif any('"' in line.text for line in lines):
        rows = list(rows_of(lines, SPACES))
    return rows


def _is_within_names(sign: str, rows: Sequence[TableRow]) -> bool:
    """Distinguish `0,1 0,2` from delimited names with spaces, such as `hub,left knee,2`.

    `rows` are split at white space. Their words are names if one with the sign occurs at both ends
    of edges, or if they look like coordinates.
    """
    if not all(_is_edge(row.cells) for row in rows):
        return False
    left, right = ({row.cells[end] for row in rows if sign in row.cells[end]} for end in (0, 1))
    names = [name.split(sign) for name in left | right]
    if not names or not all(map(all, names)):
        return False
    prefix = int(all(sign in name for row in rows for name in row.cells[:_PAIR]))  # As in `leg,1`.
    numbered = all(_NUMBERS.fullmatch(part.strip("[]")) for name in names for part in name[prefix:])
    return numbered or not left.isdisjoint(right)


def _is_edge(words: Sequence[str]) -> bool:
    return len(words) == _PAIR or bool(_NUMBERS.fullmatch(" ".join(words[_PAIR:])))


def check_names(edges: Sequence[ListedEdge], lines: Sequence[TextLine]) -> None:
    """Raise `EdgeError` if a separator was taken for a name or for a part of one."""
    texts = {line.number: line.text for line in lines}
    middle = {edge.sender for edge in edges}
    is_word = (  # As in `1 to 2`.
        len(middle) == 1
        and edges[0].sender.isalpha()
        and all(edge.extra for edge in edges)
        and (edges[0].sender == "to" or {e.extra for e in edges} & {e.receiver for e in edges})
    )
    for edge in edges:
        for name in (edge.sender, edge.receiver):
            stray = _SYMBOLS.fullmatch(name) or _STRAY.search(_BRACKETED.sub("_", name))
            if (is_word or stray) and f'"{name}"' not in texts[edge.line or 0]:
                raise EdgeError(
                    f"{name[:40]!r} is or contains a separator; write all lines as 'a b', 'a,b' or"
                    " 'a -- b', or put the name in double quotes",
                    edge.line,
                )


def parse_arrows(lines: Sequence[TextLine]) -> EdgeList | None:
    """Parse lines such as `a -- b` and `a -> b -> c`; None if the file has no arrows."""
    if not any(_has_arrow(line.text) for line in lines):
        return None
    chains = [
        [part.strip() for part in _ARROW.split(line.text.rstrip(";,"), ARCS_MAX + 1)]
        for line in lines
    ]
    if sum(len(chain) // 2 for chain in chains) > ARCS_MAX:
        raise EdgeError(f"the graph exceeds the limit of {ARCS_MAX:,} arcs")
    names = {name for chain in chains for name in chain[::2]}
    ends = [_name_and_extra(chain[-1]) for chain in chains]
    has_extras = any(extra and name in names for name, extra in ends)
    directed = any(len(_steps(arrow)) == 1 for chain in chains for arrow in chain[1::2])
    edges = []
    for line, chain, end in zip(lines, chains, ends, strict=True):
        if len(chain) == 1 or not all(chain):
            raise EdgeError(f"{line.text[:40]!r} needs an arrow between two names", line.number)
        chain[-1], extra = end if has_extras else (chain[-1], "")
        for left, arrow, right in zip(chain[::2], chain[1::2], chain[2::2], strict=False):
            if " " in right and right.split()[0] in names:
                raise EdgeError(
                    f"{right[:40]!r} begins with another board; remove the rest or its spaces",
                    line.number,
                )
            for step in _steps(arrow) if directed else (1,):
                sender, receiver = (left.strip('"'), right.strip('"'))[::step]
                edges.append(ListedEdge(line.number, receiver, sender, extra))
    check_names(edges, lines)
    return EdgeList(edges, "the tail of each arrow", directed)


def _has_arrow(text: str) -> bool:
    """Distinguish an arrow from dashes within a name, as in `leg--1 hub`."""
    text = re.sub(r'"[^"]*"', "_", text)
    if not _ARROW.search(text):
        return False
    words = re.split(r"[\s,;|]+", _name_and_extra(text.rstrip(";,"))[0])
    return len(words) != _PAIR or any(
        word == "-" or ">" in word or not all(_ARROW.split(word)) for word in words
    )


def _name_and_extra(text: str) -> tuple[str, str]:
    words = text.rsplit(None, 1)
    return (words[0], words[1]) if words[1:] and _NUMBERS.fullmatch(words[1]) else (text, "")


def _steps(arrow: str) -> tuple[int, ...]:
    """Return the directions of an arrow: 1 to the right, -1 to the left."""
    left, right = arrow[0] in "<←", arrow[-1] in ">→"
    return (1, -1) if left == right else (1,) if right else (-1,)
