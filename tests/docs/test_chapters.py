"""The manual's links resolve, its commands parse and its examples run."""

import re
import shlex
from pathlib import Path
from typing import Any

import pytest
import typer

from decmesh.cli.application import app
from decmesh.cli.study import SWEEP_COMMAND
from decmesh.scenario.load import load
from deploy.codegen.contents import headings
from tests.docs.documents import CHAPTERS, DOCUMENTS, FENCE, ROOT, section, text_of

OTHER_DOCUMENTS = [
    ROOT / "CONTRIBUTING.md",
    ROOT / "CHANGELOG.md",
    ROOT / "deploy/README.md",
    ROOT / "tests/README.md",
    ROOT / "tests/bench/README.md",
    ROOT / "deploy/examples/README.md",
]


def name(path: Path) -> str:
    return path.relative_to(ROOT).as_posix()


def anchors(path: Path) -> set[str]:
    """Return the anchors that GitHub generates for a document's headings."""
    return {heading.anchor for heading in headings(text_of(path))}


def commands_in(text: str) -> list[str]:
    """Return the `decmesh` commands in fenced blocks and inline code."""
    fenced = "".join(block["text"] for block in FENCE.finditer(text))
    lines = fenced.replace("\\\n", " ").splitlines()
    lines += re.findall(r"`([^`]+)`", FENCE.sub("", text))
    lines = [line.removeprefix("$ ") for line in lines]
    return [line for line in lines if re.match(r"(\.venv/bin/)?decmesh ", line)]


def test_the_messages_that_lead_to_a_rule_are_in_the_source() -> None:
    table = section(CHAPTERS / "reference/judging.md", "Find the rule for a message")
    messages = re.findall(r"`([^`]+)`", "".join(re.findall(r"^\|.*", table, re.MULTILINE)))
    folders = (ROOT / "deploy/decmesh" / name for name in ("metrics", "verdict"))
    source = "".join(text_of(file) for folder in folders for file in folder.rglob("*.py"))
    assert messages
    assert [message for message in messages if message not in source] == []


def test_the_glossary_is_sorted() -> None:
    for page, title in (
        ("reference/glossary.md", "Glossary"),
        ("reference/compatibility.md", "Stored names"),
    ):
        table = section(CHAPTERS / page, title)
        terms = re.findall(r"^\| [`-]*([^|`]+)[^|]* \|", table, re.MULTILINE)[1:]
        assert terms
        assert terms == sorted(terms, key=str.lower)


@pytest.mark.parametrize("path", DOCUMENTS + OTHER_DOCUMENTS, ids=name)
def test_every_link_resolves(path: Path) -> None:
    for target in re.findall(r"\]\(([^)]+)\)", text_of(path)):
        if target.startswith("https://"):
            continue
        file, _, anchor = target.partition("#")
        linked = (path.parent / file).resolve() if file else path
        assert linked.exists(), target
        assert not anchor or anchor in anchors(linked), target


@pytest.mark.parametrize("path", DOCUMENTS, ids=name)
def test_documented_commands_parse(path: Path) -> None:
    root: Any = typer.main.get_command(app)
    for line in commands_in(text_of(path)):
        argv = shlex.split(re.split(r" [>|&]|&&", line)[0], comments=True)[1:]
        if any(argument.isupper() or argument == "--help" for argument in argv):
            continue  # The command contains placeholders or prints help.
        command = root
        while argv and hasattr(command, "commands") and not argv[0].endswith("-completion"):
            is_custom = SWEEP_COMMAND in command.commands and argv[0] not in command.commands
            command = command.commands[SWEEP_COMMAND if is_custom else argv.pop(0)]
        if argv and command is not root:
            # The shared command caches its help option, so give it the names of a real call.
            command.make_context(line, argv, **root.context_settings)


@pytest.mark.slow
def test_documented_settings_are_valid(tmp_path: Path) -> None:
    settings = {
        setting
        for path in DOCUMENTS
        for setting in re.findall(r"--set\s+([a-z][\w.]*=[\w.:-]+)", text_of(path))
    }
    assert len(settings) > 8
    of_two_legs = {s for s in settings if re.match(r"body\.|board\.(left_|right_|\w+_roll)", s)}
    of_realtime = {s for s in settings if "realtime" in s}
    of_step_boards = {"bus.broadcast=true"}  # tests/module_agent/step/test_broadcast.py runs it.
    of_traces = {s for s in settings if s.startswith(("link.trace", "network.ready_ms"))}
    coarse = {s for s in settings if s.startswith("run.tick_ms")}  # It excludes times of 1 ms.
    load("paper", sorted(coarse))
    of_a_push = {s for s in settings if s.startswith("event.")}  # `paper` has no events.
    load("short-foot", sorted(of_a_push))
    settings -= coarse | of_a_push
    load("paper", sorted(settings - of_two_legs - of_realtime - of_step_boards - of_traces))
    (tmp_path / "link.csv").write_text("time_s,PingTime\n0,900", encoding="utf-8")
    of_traces = {s.replace("wifi.txt", str(tmp_path / "link.csv")) for s in of_traces}
    load("paper", [f"link.trace={tmp_path / 'link.csv'}", *sorted(of_traces)])
    load("paper", sorted(of_realtime))
    for setting in of_two_legs:
        load("chain" if setting.startswith("body.modules") else "biped", [setting])
