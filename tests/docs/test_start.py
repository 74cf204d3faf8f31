"""The commands of "Start" and "How it works" print the documented output."""

import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from protocol.process.exit_codes import ExitCode
from tests.docs.documents import (
    CHAPTERS,
    blocks,
    text_of,
)
from tests.docs.shell import INSTALLATION, check, check_session, run_blocks

pytestmark = pytest.mark.slow


@pytest.mark.processes
def test_tutorial_commands_print_the_documented_output(tmp_path: Path) -> None:
    """The first block is tested with the README, so `make run` is skipped here."""
    steps = [block for block in blocks(CHAPTERS / "start.md") if block.kind]
    first = steps[0].text
    assert first.split() == ["git", "clone", "…", "decmesh", "cd", "decmesh", "make", "run"]
    steps[0] = steps[0]._replace(text=first.replace("make run\n", ""))
    # The command for CI resumes the passing test, instead of repeating its runs.
    steps = [
        block._replace(text=re.sub(r"(?m)^decmesh test [^|\n]*$", r"\g<0> --out fixed", block.text))
        for block in steps
    ]
    check(steps, run_blocks(steps, tmp_path))
    assert (tmp_path / "decmesh" / "results.xml").is_file()


@pytest.mark.processes
def test_tutorial_gate_fails_without_the_fix(tmp_path: Path) -> None:
    steps = blocks(CHAPTERS / "start.md")
    (robot,) = (block.text for block in steps if block.file == "robot.toml")
    (command,) = (block.text for block in steps if "--junit" in block.text)
    (tmp_path / "robot.toml").write_text(robot, encoding="utf-8")
    gate = subprocess.run([sys.executable, "-m", *shlex.split(command)], cwd=tmp_path, check=False)
    assert gate.returncode == ExitCode.VIOLATED
    assert re.search("<failure .*sole-exceeded", text_of(tmp_path / "results.xml"))


@pytest.mark.processes
def test_first_experiments_print_the_documented_output(tmp_path: Path) -> None:
    steps = [INSTALLATION, *(block for block in blocks(CHAPTERS / "start.md") if block.kind)]
    out = run_blocks(steps, tmp_path)
    check(steps, out)
    assert re.search(
        r"^Plug +hip unplugged .*: boards agreed \d+ ms later", "\n".join(out), re.MULTILINE
    )
    assert (tmp_path / "swap" / "report.html").is_file()


def test_one_second_prints_the_documented_output(tmp_path: Path) -> None:
    check_session(blocks(CHAPTERS / "how-it-works.md")[0], tmp_path)
