"""Run the commands of the README and the manual, and compare their output.

A document's `bash` blocks run in order in one shell. A `text` block is the expected output of the
preceding one: … matches any text within a line, or any lines if it stands alone.

Differences from a reader's session:

- `git clone` copies this checkout, including uncommitted changes.
- `.venv` points to the current interpreter. CI covers the installation.
- `make paper` simulates half a second.
- `pip install` does nothing.
- The consensus measurement in processes, whose output is not compared, runs 5 epochs.
- The README's ten seconds of `hotplug` run in-process, which gives the same results.
  `tests/system/commands/test_screen.py` runs the start of that command in processes.
- Robots use a private port range.

`run_in_clone` starts a new interpreter for each command, and hides the robots of other tests.
Blocks that neither clone nor look for a running robot use `run_blocks`, which forks its commands.
"""

import os
import re
import shlex
import signal
import subprocess
import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from itertools import batched
from pathlib import Path

from decmesh.launch import rigs
from protocol.wire.wiring import Rig
from tests import forks
from tests.commands import _server, decmesh
from tests.docs.documents import (
    ROOT,
    Block,
    matches,
    session,
)
from tests.ports import in_rig_folder_only

LIMIT_S = 840.0
STOP_TIMEOUT_S = 5.0
WIDTH = {"COLUMNS": "80"}
"""The width of the documented output. In a terminal, commands would inherit another from pytest."""
MARK = "@@ end of block"
SHOW_CODE = ' || echo "exit code $?"'
FORKED_COMMAND = Path(__file__).with_name("forked_command.py")
COPIED = ("Makefile", "pyproject.toml", "requirements.lock", "protocol", "module_agent",
          "plant_server", "deploy")  # fmt: skip
TABLES = Path("deploy", "decmesh", "scenario", "schema", "tables.py")
DEFAULT = " = 17_700"
"""The text that sets the default base port in `TABLES`."""
PORTS = 4 * rigs.PORT_STRIDE
"""Enough ports for four robots at a time."""
PRELUDE = """\
set -euo pipefail
pip() { test "$1" = install; }
"""
CLONE_PRELUDE = """\
unset XDG_RUNTIME_DIR
export PYTEST_DISABLE_PLUGIN_AUTOLOAD=1  # The reader has installed none.
export TMPDIR="$PWD"  # Robots that run on this machine meanwhile are not found.
git() {
  test "$1 $2 $3" = "clone URL decmesh"
  mkdir -p decmesh/.venv/bin
  for part in {copied}; do cp -rp "{root}/$part" decmesh; done
  sed "s/{default}/ = {base_port}/" "{root}/{tables}" > decmesh/{tables}
  export PYTHONPATH="$PWD/decmesh:$PWD/decmesh/deploy"
  printf '#!/bin/sh\\nexec "{python}" "$@"\\n' > decmesh/.venv/bin/python
  printf '#!/bin/sh\\nexec "{python}" -m decmesh "$@" $SHORTER\\n' > decmesh/.venv/bin/decmesh
  echo 'export PATH="'"$PWD"'/decmesh/.venv/bin:$PATH"' > decmesh/.venv/bin/activate
  chmod +x decmesh/.venv/bin/*
  touch decmesh/.venv/run
}
"""
INSTALLATION = Block(
    "bash", "git clone URL decmesh\nSHORTER=\nexport SHORTER\n. decmesh/.venv/bin/activate\n", None
)


def clone_prelude(base_port: int) -> str:
    assert (ROOT / TABLES).read_text(encoding="utf-8").count(DEFAULT) == 1
    prelude, values = (
        CLONE_PRELUDE,
        {
            "root": ROOT,
            "python": sys.executable,
            "copied": " ".join(COPIED),
            "default": DEFAULT,
            "base_port": base_port,
            "tables": TABLES,
        },
    )
    for name, value in values.items():
        prelude = prelude.replace(f"{{{name}}}", str(value))
    return prelude


def script(prelude: str, steps: list[Block], *, shorter: str = "") -> str:
    """Join a document's blocks into one shell script that prints `MARK` after each."""
    lines = [PRELUDE, prelude]
    for block in steps:
        if block.file is not None:
            lines.append(f"cat > {block.file} <<'END OF FILE'\n{block.text}END OF FILE")
        elif block.kind == "bash":
            text = re.sub(r"(--processes .*--epochs) 100", r"\1 5", block.text)
            text = text.replace("decmesh run hotplug", "decmesh run hotplug --twin")
            text = text.replace("make paper", f"SHORTER='{shorter}' make paper")
            lines.append(f"{text}echo '{MARK}'")
    return "\n".join(lines)


def run_blocks(steps: list[Block], folder: Path) -> list[str]:
    """Run the blocks and return the standard output of each bash block."""
    program, descriptors = "-m decmesh", []
    if sys.platform == "linux" and forks.policy.may_fork:
        descriptors = [_server().requests.fileno()]
        program = f'"{FORKED_COMMAND}" {descriptors[0]}'
    prelude = f'python() {{ "{sys.executable}" "$@"; }}\ndecmesh() {{ python {program} "$@"; }}'
    return _run_script(script(prelude, steps), folder, descriptors)


def run_in_clone(steps: list[Block], folder: Path, *, shorter: str = "") -> list[str]:
    """Like `run_blocks`, for steps that begin with `git clone` or with `INSTALLATION`."""
    rig = Rig("document", "127.0.0.1", 17_700, boards=PORTS - 1)
    with in_rig_folder_only(rigs.claim_ports(rig, folder, name="document")) as base_port:
        return _run_script(script(clone_prelude(base_port), steps, shorter=shorter), folder)


def _run_script(text: str, folder: Path, descriptors: Sequence[int] = ()) -> list[str]:
    path = folder / "blocks.sh"
    path.write_text(text, encoding="utf-8")
    shell = subprocess.Popen(
        ["bash", path.name],
        cwd=folder,
        env=os.environ | WIDTH,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
        pass_fds=descriptors,
    )
    try:
        out, err = shell.communicate(timeout=LIMIT_S)
    finally:
        if shell.poll() is None:
            _stop(shell)
    assert shell.returncode == 0, f"after:\n{out[-2000:]}\n{err[-2000:]}"
    return [part.strip("\n") for part in out.split(f"{MARK}\n")[:-1]]


def _stop(shell: subprocess.Popen[str]) -> None:
    """End the shell's process group. SIGTERM also ends the forks, which are outside it."""
    # Open pipes would fail a later test with a `ResourceWarning`.
    with shell, suppress(ProcessLookupError):
        os.killpg(shell.pid, signal.SIGTERM)
        with suppress(subprocess.TimeoutExpired):
            shell.communicate(timeout=STOP_TIMEOUT_S)
        os.killpg(shell.pid, signal.SIGKILL)


def expected(steps: list[Block]) -> Iterator[tuple[int, str]]:
    """Yield the index and expected output of each bash block that has a text block."""
    number = -1
    for block in steps:
        if block.kind == "bash":
            number += 1
        elif block.kind == "text":
            yield number, block.text.rstrip("\n")


def check(steps: list[Block], out: list[str]) -> None:
    for number, text in expected(steps):
        assert matches(text, out[number]), f"{out[number]!r} is not {text!r}"


def check_session(block: Block, folder: Path) -> None:
    """Run a `console` block. Each command must succeed, unless the block shows its exit code."""
    for command, output in batched(session(block), 2, strict=True):
        _check_command(command, output, folder)


def _check_command(command: Block, output: Block, folder: Path) -> None:
    line, shows_code, _ = command.text.partition(SHOW_CODE)
    program, *arguments = shlex.split(line)
    child = decmesh(*arguments, cwd=folder, env=os.environ | WIDTH, timeout_s=LIMIT_S)
    assert (program, bool(child.returncode)) == ("decmesh", bool(shows_code)), child.stderr
    printed = child.stdout + (f"exit code {child.returncode}" if shows_code else "")
    assert matches(output.text, printed), printed
