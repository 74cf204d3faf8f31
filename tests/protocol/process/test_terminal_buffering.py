"""A terminal receives each line at once, so that none appears inside a later progress bar."""

import os
import subprocess
import sys

import pytest

PROGRAM = """
import sys
from protocol.process.streams import guard_streams
guard_streams(output_is_result=True)
sys.exit(not sys.stdout.line_buffering)
"""


@pytest.mark.slow
def test_an_unbuffered_interpreter_flushes_each_line() -> None:
    controller, terminal = os.openpty()
    with os.fdopen(controller, "rb"), os.fdopen(terminal, "wb") as output:
        done = subprocess.run([sys.executable, "-uc", PROGRAM], stdout=output, check=False)
    assert done.returncode == 0
