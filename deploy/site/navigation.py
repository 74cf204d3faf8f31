"""Sphinx extension: the sidebar, made from the table of pages in the manual's README."""

import posixpath
import re

from sphinx.application import Sphinx

from deploy.site import api_reference

MANUAL = "deploy/docs"
ROW = re.compile(r"^\| *(?:\*\*(.+?)\*\*)? *\| *\[(.+?)\]\(([^)]+)\.md\)", re.MULTILINE)
"""The section, in its first row only, and the page's title and path."""


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("source-read", _add_navigation)


def _sections(table: str) -> dict[str, list[str]]:
    """Return the `toctree` entries of each section."""
    entries = [f"All pages <{MANUAL}/README>"]
    sections = {"": entries}
    for section, title, path in ROW.findall(table):
        if section:
            entries = sections.setdefault(section, [])
        entries.append(f"{title} <{posixpath.normpath(f'{MANUAL}/{path}')}>")
    sections.setdefault("Reference", []).append(api_reference.PAGE)
    return sections


def _add_navigation(app: Sphinx, page: str, source: list[str]) -> None:
    if page == app.config.root_doc:
        table = (app.srcdir / MANUAL / "README.md").read_text(encoding="utf-8")
        for section, entries in _sections(table).items():
            options = [":hidden:", f":caption: {section}" if section else ""]
            source[0] += "\n".join(["", "```{toctree}", *options, "", *entries, "```", ""])
    elif not page.startswith(MANUAL):
        # Only the manual's own pages must be in the table.
        app.env.metadata[page]["orphan"] = True
