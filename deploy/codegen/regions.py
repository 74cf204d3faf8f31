"""Generated regions in Markdown documents.

    <!-- generated: exit-codes -->
    ... replaced by the result of `TABLES["exit-codes"]` ...
    <!-- end -->

To add a region, write a function without arguments that returns Markdown, register it in `TABLES`,
put the two markers into the document and run `make docs`. A test checks that every region is up to
date. The region `contents` needs no function: it lists the headings of its own document.
"""

import re
from collections.abc import Callable, Mapping
from pathlib import Path

from deploy.codegen.categories import reason_categories
from deploy.codegen.commands import commands
from deploy.codegen.contents import contents
from deploy.codegen.run_tables import channels, exit_codes, run_ends, scenarios
from deploy.codegen.scenario_keys import command_placeholders, scenario_keys
from deploy.codegen.study_measures import study_measures
from deploy.codegen.summary_keys import summary_keys, verdict_kinds
from deploy.codegen.wire import board_file, message_tables

ROOT = Path(__file__).parents[2]
TABLES: dict[str, Callable[[], str]] = {
    "board-file": board_file,
    "channels": channels,
    "command-places": command_placeholders,
    "commands": commands,
    "exit-codes": exit_codes,
    "reason-categories": reason_categories,
    "run-ends": run_ends,
    "scenario-keys": scenario_keys,
    "scenarios": scenarios,
    "study-measures": study_measures,
    "summary-keys": summary_keys,
    "verdict-kinds": verdict_kinds,
    **message_tables(),
}
CONTENTS = "contents"
REGION = re.compile(
    r"^<!-- generated: (?P<name>[a-z0-9-]+) -->\n.*?^<!-- end -->$", re.MULTILINE | re.DOTALL
)


def documents() -> list[Path]:
    """Return the paths of all documents that may contain generated regions."""
    pages = [
        path for folder in ("protocol", "deploy/docs") for path in (ROOT / folder).rglob("*.md")
    ]
    return [ROOT / "README.md", *sorted(pages)]


def regenerate(text: str, tables: Mapping[str, Callable[[], str]] = TABLES) -> str:
    """Return a document with all regions regenerated. Raises `KeyError` for an unknown name."""
    text = _fill(text, lambda name: "" if name == CONTENTS else tables[name]())
    # Generated regions contain headings, so the contents list comes last.
    return with_contents(text)


def with_contents(text: str) -> str:
    """Return a document with only its contents list regenerated."""
    return REGION.sub(
        lambda match: _region(CONTENTS, contents(text)) if match["name"] == CONTENTS else match[0],
        text,
    )


def _fill(text: str, generate: Callable[[str], str]) -> str:
    return REGION.sub(lambda match: _region(match["name"], generate(match["name"])), text)


def _region(name: str, body: str) -> str:
    return f"<!-- generated: {name} -->\n{body}\n<!-- end -->"
