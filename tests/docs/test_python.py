"""The examples on views, studies and Python, and the notebook, print the documented output."""

import ast
import json
import re
import tomllib
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

import pytest

from tests.docs.documents import CHAPTERS, Block, blocks, session, text_of
from tests.docs.shell import check, run_blocks

pytestmark = pytest.mark.slow

GUIDE, CHAPTER = CHAPTERS / "view.md", CHAPTERS / "reference/python.md"
NOTEBOOK = CHAPTERS / "push.ipynb"
ENVIRONMENT = "gymnasium.Env"
CONNECTION = "decmesh.connect"
"""This example needs a running robot; `tests/system/zenoh_clients/test_traffic.py` runs it."""


@pytest.fixture(autouse=True)
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("MPLBACKEND", "agg")
    return tmp_path


def programs() -> Iterator[tuple[Block, str]]:
    """Yield each Python block of the guide and the reference with its documented output."""
    all_blocks = [*blocks(GUIDE), *blocks(CHAPTER)]
    for block, after in zip(all_blocks, [*all_blocks[1:], Block("", "", None)], strict=True):
        if block.kind == "python":
            yield block, after.text if after.kind == "text" else ""


def test_commands_of_the_guide_print_the_documented_output(folder: Path) -> None:
    steps = [Block("bash", "exec 2>&1\n", None)]  # A terminal shows both streams.
    for block in blocks(GUIDE):
        steps += session(block) if block.kind == "console" else [block] * (block.kind == "bash")
    check(steps, run_blocks(steps, folder))
    assert (folder / "after.toml").is_file()
    assert (folder / "after" / "ticks.csv").is_file()


def test_examples_print_the_documented_output(
    capsys: pytest.CaptureFixture[str], folder: Path
) -> None:
    names: dict[str, Any] = {}
    for block, expected in programs():
        if ENVIRONMENT not in block.text and CONNECTION not in block.text:
            exec(block.text, names)  # noqa: S102 - trusted code from the manual
            assert re.fullmatch(re.escape(expected).replace("…", ".*"), capsys.readouterr().out)
    saved = tomllib.loads(text_of(folder / "stiffer.toml"))
    assert saved.keys() == {"extends", "format", "run", "board"}
    assert saved["board"] == {"hip": {"servo": {"kp_nm_rad": pytest.approx(1.2 * 73.57)}}}


def test_example_environment_passes_the_gymnasium_checker() -> None:
    checker: Any = pytest.importorskip("gymnasium.utils.env_checker")
    (text,) = (block.text for block, _ in programs() if ENVIRONMENT in block.text)
    assert len(text.splitlines()) <= 30
    names: dict[str, Any] = {}
    exec(text, names)  # noqa: S102 - trusted code from the manual
    checker.check_env(names["HelpingHand"](), skip_render_check=True)

    environment = names["HelpingHand"]()
    with patch("decmesh.Robot", wraps=names["decmesh"].Robot) as robot:
        for seed in (7, None, None, 7):
            environment.reset(seed=seed)
    *episodes, reseeded = (call.kwargs["seed"] for call in robot.call_args_list)
    assert len(set(episodes)) == 3
    assert reseeded == episodes[0]


def test_every_cell_of_the_notebook_runs_and_results_are_shown() -> None:
    names: dict[str, Any] = {}
    values = []
    for cell in json.loads(text_of(NOTEBOOK))["cells"]:
        if cell["cell_type"] == "code":
            assert cell["outputs"] == []
            values.append(run_cell("".join(cell["source"]), names))
    pictures = [value._repr_html_() for value in values if hasattr(value, "_repr_html_")]
    assert len(pictures) == 2
    assert all('src="data:image/png;base64,' in picture for picture in pictures)


def run_cell(cell: str, names: dict[str, Any]) -> Any:
    """Run a notebook cell and return the value of its last statement if that is an expression."""
    *lines, last = ast.parse(cell).body
    if not isinstance(last, ast.Expr):
        exec(cell, names)  # noqa: S102 - trusted code from the manual
        return None
    exec(compile(ast.Module(lines, []), "cell", "exec"), names)  # noqa: S102 - trusted code
    return eval(compile(ast.Expression(last.value), "cell", "eval"), names)  # noqa: S307 - trusted code
