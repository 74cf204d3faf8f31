"""Helpers that split the README and the manual into fenced blocks and sections."""

import re
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).parents[2]
CHAPTERS = ROOT / "deploy" / "docs"
DOCUMENTS = [ROOT / "README.md", *sorted(CHAPTERS.rglob("*.md"))]
GUIDE_PAGES = [page for page in sorted(CHAPTERS.glob("*.md")) if page.name != "README.md"]

FENCE = re.compile(r"^```(?P<kind>\w*)\n(?P<text>.*?)^```$", re.MULTILINE | re.DOTALL)
FILE_NAME = re.compile(r"Save this as\s+`([\w.]+)`:\n\n$")


class Block(NamedTuple):
    """A fenced block of a document."""

    kind: str
    """`bash`, `console`, `text`, `toml`, `python`, or "" for a block that is not run."""
    text: str
    file: str | None
    """The file name under which the reader is asked to save the block."""


def text_of(path: Path) -> str:
    return path.read_text(encoding="utf-8")


def blocks(path: Path) -> list[Block]:
    """Return the fenced blocks of a document in order."""
    text = text_of(path)
    result = []
    for fence in FENCE.finditer(text):
        name = FILE_NAME.search(text[: fence.start()])
        result.append(Block(fence["kind"], fence["text"], name and name[1]))
    return result


def session(block: Block) -> list[Block]:
    """Split a `console` block into a `bash` block per command, each followed by its output."""
    parts = re.findall(r"^\$ (.*\n)((?:(?!\$ ).*\n)*)", block.text, re.MULTILINE)
    return [
        Block(kind, text, None)
        for part in parts
        for kind, text in zip(("bash", "text"), part, strict=True)
        if text
    ]


def matches(documented: str, printed: str) -> bool:
    """Compare output. … matches any text within a line, or any lines if it stands alone."""
    pattern = "\n".join(
        "(?s:.*)" if line == "…" else re.escape(line).replace("…", ".*") + " *"
        for line in documented.splitlines()
    )
    return re.fullmatch(pattern, printed.strip("\n")) is not None


def section(path: Path, title: str) -> str:
    """Return the text below a heading, up to the next heading of the same level."""
    match = re.search(
        rf"^(#+) {re.escape(title)}\n(.*?)(?=^\1 |\Z)", text_of(path), re.MULTILINE | re.DOTALL
    )
    assert match, title
    return match.group(2)
