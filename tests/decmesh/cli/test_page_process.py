"""The process that serves the page of `run --live` shares the launcher's terminal."""

import os
import subprocess
import sys

import pytest

from tests.decmesh.spools import spool
from tests.recorded import write_mcap

UNTIL_SHOWN = """
from decmesh.cli import page_process
show = page_process._show
page_process._show = lambda *run: exit(show(*run))
page_process.stop_at_end_of_input = lambda _on_line: None
page_process.main()
"""


@pytest.mark.slow
def test_it_draws_no_progress_bar_while_it_reads_the_recording(tmp_path):
    write_mcap(spool(), tmp_path / "run.mcap")
    command = [sys.executable, "-c", UNTIL_SHOWN, tmp_path]
    as_terminal = os.environ | {"FORCE_COLOR": "1"}
    done = subprocess.run(command, env=as_terminal, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stderr) == (0, "")
