"""Sphinx extension: the sidebar, made from the tables of pages in the manual's README files.

The reference has its own table, so the sidebar folds its pages into one entry.
"""

import posixpath
import re

from sphinx.application import Sphinx

from deploy.site import api_reference

MANUAL = "deploy/docs"
REFERENCE = f"{MANUAL}/reference"
ROW = re.compile(r"^\| *(?:(?:\*\*(.+?)\*\*)? *\| *)?\[(.+?)\]\(([^)]+)\.md\)", re.MULTILINE)
"""The section, in its first row only, and the page's title and path."""


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("source-read", _add_navigation)


def _add_navigation(app: Sphinx, page: str, source: list[str]) -> None:
    if page == app.config.root_doc:
        table = (app.srcdir / MANUAL / "README.md").read_text(encoding="utf-8")
        source[0] += _toctree("", [f"All pages </{MANUAL}/README>"])
        source[0] += "".join(_toctree(*section) for section in _sections(MANUAL, table).items())
    elif page == f"{REFERENCE}/README":
        (entries,) = _sections(REFERENCE, source[0]).values()
        source[0] += _toctree("", [*entries, f"/{api_reference.PAGE}"])
    elif not page.startswith(MANUAL):
        # Only the manual's own pages must be in a table.
        app.env.metadata[page]["orphan"] = True


def _sections(folder: str, table: str) -> dict[str, list[str]]:
    """Return the `toctree` entries of each section of a folder's table."""
    sections: dict[str, list[str]] = {}
    current = ""
    for section, title, path in ROW.findall(table):
        current = section or current
        page = posixpath.normpath(f"{folder}/{path}")
        sections.setdefault(current, []).append(f"{title} </{page}>")
    return sections


def _toctree(caption: str, entries: list[str]) -> str:
    options = [":hidden:", f":caption: {caption}" if caption else ""]
    return "\n".join(["", "```{toctree}", *options, "", *entries, "```", ""])
