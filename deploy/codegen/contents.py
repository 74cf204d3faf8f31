"""The contents list of a Markdown document, made from its headings."""

import re
from collections import Counter
from collections.abc import Iterator
from typing import NamedTuple

FENCE = re.compile(r"^```.*?^```$", re.MULTILINE | re.DOTALL)
HEADING = re.compile(r"^(#{1,6}) (.+)$", re.MULTILINE)
SECTION, SUBSECTION = 2, 3


class Heading(NamedTuple):
    """A heading, and the anchor that GitHub generates for it."""

    level: int
    title: str
    anchor: str


def headings(text: str) -> Iterator[Heading]:
    """Yield the headings outside fenced blocks. Repeated anchors are numbered, as on GitHub."""
    seen: Counter[str] = Counter()
    for marks, title in HEADING.findall(FENCE.sub("", text)):
        anchor = re.sub(r"[^\w\- ]", "", title.lower()).replace(" ", "-")
        yield Heading(len(marks), title, f"{anchor}-{seen[anchor]}" if seen[anchor] else anchor)
        seen[anchor] += 1


def contents(text: str) -> str:
    """Return a list with one item per section, which also links to its subsections."""
    sections: list[tuple[str, list[str]]] = []
    for level, title, anchor in headings(text):
        if level == SECTION:
            sections.append((f"[{title}](#{anchor})", []))
        elif level == SUBSECTION and sections:
            sections[-1][1].append(f"[{title}](#{anchor})")
    items = [f"- {link}: {' · '.join(parts)}" if parts else f"- {link}" for link, parts in sections]
    return "\n".join(["**Contents**", "", *items])
