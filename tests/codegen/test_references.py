"""A reader finds every option and scenario key, although shared ones are described only once."""

import re
from collections.abc import Iterator
from typing import Any, get_args

import pytest
import typer
from pydantic import BaseModel

from decmesh.cli.application import app
from decmesh.scenario.schema.tables import ScenarioTable
from deploy.codegen.markdown import attribute_docs, shared_rows
from deploy.codegen.regions import REGION, ROOT

PAGES = ROOT / "deploy" / "docs" / "reference"
DESCRIPTION = re.compile(r"^(?:\| |- )`([^`]+)`(?: \||:) (.*)$", re.MULTILINE)
"""A table row or list item."""


def sections(page: str) -> dict[str, str]:
    """Return the text below each heading of a page."""
    text = (PAGES / page).read_text(encoding="utf-8")
    _, *parts = re.split(r"^#+ (.*)$", text, flags=re.MULTILINE)
    return dict(zip(parts[::2], parts[1::2], strict=True))


def descriptions(section: str) -> dict[str, str]:
    """Return the description of each key, argument and option in a section."""
    rows = DESCRIPTION.findall(section)
    found = {re.split(r"[ ,.]", term)[0]: text.replace("\\", "") for term, text in rows}
    assert len(found) == len(rows), "a name is ambiguous"
    return found


def commands(command: Any, name: str = "decmesh") -> Iterator[tuple[str, Any]]:
    if hasattr(command, "commands"):
        for subname, member in command.commands.items():
            yield from commands(member, f"{name} {subname}")
    else:
        yield name, command


def models(annotation: Any) -> Iterator[type[BaseModel]]:
    if isinstance(annotation, type) and issubclass(annotation, BaseModel):
        yield annotation
    for inner in get_args(annotation):
        yield from models(inner)


def tables(model: type[BaseModel], path: str = "") -> Iterator[tuple[str, type[BaseModel]]]:
    yield path, model
    for key, field in model.model_fields.items():
        for inner in models(field.annotation):
            yield from tables(inner, f"{path}.{key}".lstrip("."))


@pytest.mark.slow
def test_every_option_of_every_command_is_described() -> None:
    page = sections("commands.md")
    shared = descriptions(page["Shared arguments and options"])
    for name, command in commands(typer.main.get_command(app)):
        section = page[f"`{name}`"]
        own = descriptions(section)
        named = "".join(re.findall(r"^(?:Arguments|\[Shared).*", section, re.MULTILINE))
        for parameter in command.params:
            term = parameter.opts[0]
            if parameter.param_type_name == "argument":
                term = (parameter.metavar or term.upper()).rstrip(".…")
            assert term in own or term in re.findall(r"[\w-]+", named), (name, term)
            for sentence in parameter.help.split(" Default: "):
                assert sentence in (shared | own)[term], (name, term)


@pytest.mark.slow
def test_every_scenario_key_is_described() -> None:
    page = sections("scenario-keys.md")
    for path, model in tables(ScenarioTable):
        if path.startswith("body.right"):
            continue  # The row of `right` refers to `left`.
        title = rf"`\[+{re.escape(path)}\]+`" if path else "Top level"
        for key in {"do", "kind"} & set(model.model_fields):
            title += f', `{key} = "{get_args(model.model_fields[key].annotation)[0]}".*'
        (section,) = (text for heading, text in page.items() if re.fullmatch(title, heading))
        found = descriptions(section)
        section = section.replace("[Shared keys]", "[`[[event]]`]")
        for heading, names in re.findall(r"\[(`\S+`)\]\(#\w+\): ([\w`, ]+)", section):
            found |= {key: descriptions(page[heading])[key] for key in re.findall(r"\w+", names)}
        docs = attribute_docs(model)
        for key, field in model.model_fields.items():
            if key not in {"do", "kind"} and not any(models(field.annotation)):
                assert docs[key] in found[key], (path, key)


@pytest.mark.parametrize("page", ["commands.md", "scenario-keys.md", "result-keys.md"])
def test_a_generated_page_has_only_a_title_and_an_introduction(page: str) -> None:
    title, introduction = REGION.sub("", (PAGES / page).read_text("utf-8")).strip().split("\n\n")
    assert title.startswith("# ")
    assert len(introduction.splitlines()) <= 3


def test_only_the_most_frequent_row_of_a_name_is_shared() -> None:
    folder, file, single = ("--out", "Folder."), ("--out", "File."), ("--seed", "Seed.")
    assert shared_rows([[file], [file, single], [folder], [folder], [folder]]) == [folder]
