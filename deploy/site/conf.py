"""Sphinx configuration of `make site`. The source folder is the repository's root."""

from pathlib import Path

from protocol.version import RELEASE

project = "decmesh"
release = RELEASE
extensions = [
    "myst_parser",
    "sphinx.ext.autodoc",
    "sphinx.ext.napoleon",
    "deploy.site.api_reference",
    "deploy.site.navigation",
    "deploy.site.source_pages",
]

root_doc = "README"
include_patterns = ["*.md", "deploy/**.md", "protocol/*.md", "tests/**.md", "deploy/site/*.rst"]
exclude_patterns = [".*", "build", "runs", "**/__pycache__"]

myst_heading_anchors = 6
highlight_language = "none"
# Smart quotes would turn the `--` of an option into a dash.
smartquotes = False
# A block that Pygments cannot parse, such as one with an ellipsis, is shown as plain text.
suppress_warnings = ["misc.highlighting_failure"]

default_role = "code"
autodoc_member_order = "bysource"
python_maximum_signature_line_length = 88
toc_object_entries_show_parents = "hide"

html_theme = "furo"
html_title = f"{project} {release}"
html_additional_pages = {"index": "redirect.html"}
html_static_path = ["static"]
html_css_files = ["site.css"]
html_search_scorer = str(Path(__file__).with_name("search_scorer.js"))
html_copy_source = False
html_show_copyright = False
templates_path = ["templates"]
