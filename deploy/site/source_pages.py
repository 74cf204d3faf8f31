"""Sphinx extension: a page for each source file and folder that the manual links to.

The site therefore needs no hosted repository. A folder's page lists its files as downloads.
"""

import shutil
from collections.abc import Iterator
from html import escape
from pathlib import Path
from urllib.parse import quote

from docutils import nodes
from sphinx import addnodes
from sphinx.application import Sphinx
from sphinx.highlighting import PygmentsBridge
from sphinx.util.osutil import relative_uri

LANGUAGES = {"": "text", ".c": "c", ".cff": "yaml", ".h": "c", ".py": "python", ".toml": "toml"}
"""By suffix. Sphinx offers other files, such as notebooks, as downloads."""
BEFORE_DOWNLOADS = 400


def setup(app: Sphinx) -> None:
    """Register the extension."""
    app.connect("doctree-read", _redirect_links, priority=BEFORE_DOWNLOADS)
    app.connect("html-collect-pages", _pages)


def _redirect_links(app: Sphinx, document: nodes.document) -> None:
    """Point links at the source pages. Sphinx reports the links whose target is missing."""
    page = app.env.docname
    links: list[nodes.Element] = [
        *document.findall(addnodes.download_reference),
        *document.findall(addnodes.pending_xref),
    ]
    for link in links:
        if link.get("reftype") != "myst" or link.get("refdomain") == "doc":
            continue
        name, _ = app.env.relfn2path(link["reftarget"], page)
        path = app.srcdir / name
        if path.exists() and path.suffix in LANGUAGES and not name.startswith(".."):
            app.env.metadata[page].setdefault("sources", []).append(name)
            address = relative_uri(page, quote(f"source/{name}.html"))
            link.replace_self(nodes.reference("", "", *link[0].children, refuri=address))


def _pages(app: Sphinx) -> Iterator[tuple[str, dict[str, str], str]]:
    names = {name for page in app.env.metadata.values() for name in page.get("sources", ())}
    for name in sorted(names):
        path = Path(app.srcdir, name)
        if path.is_dir():
            files = sorted(filter(_is_source, path.rglob("*")))
            items = "".join(f"<li>{_download(app, file, path.parent)}</li>" for file in files)
            content = f"<ul>{items}</ul>"
        else:
            content = f"<p>Download {_download(app, path, path.parent)}</p>{_highlighted(path)}"
        body = f"<h1>{escape(path.name)}</h1><p><code>{escape(name)}</code></p>{content}"
        yield f"source/{name}", {"title": escape(name), "body": body}, "page.html"


def _is_source(path: Path) -> bool:
    return path.is_file() and path.suffix not in {".pyc", ".so"}


def _download(app: Sphinx, file: Path, folder: Path) -> str:
    """Copy a file into the site, and return a link to it from a page in `folder`."""
    copy = app.outdir / "source" / file.relative_to(app.srcdir)
    copy.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(file, copy)
    name = file.relative_to(folder).as_posix()
    return f'<a href="{quote(name)}" download>{escape(name)}</a>'


def _highlighted(file: Path) -> str:
    return PygmentsBridge().highlight_block(file.read_text("utf-8"), LANGUAGES[file.suffix])
