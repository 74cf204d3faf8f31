"""A module behaves in a fork as it does in a new interpreter."""

import subprocess
import sys

import pytest

MODULE = """
import os, signal, sys
from protocol.process.stop_signals import StoppedError, stop_on_signals

print(__name__, sys.argv[1:], sys.orig_argv[-3:], os.environ["GREETING"], sys.stdin.readline())
print(os.getsid(0) == os.getpid(), signal.getsignal(signal.SIGPIPE), os.listdir("/proc/self/fd"))
if sys.argv[1] == "raise":
    raise ValueError("a bug")
if sys.argv[1] == "stop":
    stop_on_signals()
    try:
        signal.raise_signal(signal.SIGTERM)
    except StoppedError:
        sys.exit(7)
"""
LAUNCHER = """
import os, sys
from decmesh.child_processes.children import Children
from protocol.process.stop_signals import signals_deferred

errors, environment = [], {**os.environ, "GREETING": "hello"}
command = [sys.executable, "-m", "child", sys.argv[1]]
with Children(print, forks=sys.argv[2] == "fork") as children:
    with signals_deferred:
        children.start("child", command, environment, on_line=print, on_error=errors.append)
    children.send("child", "a line")
    print(children.wait("child", 30.0), errors[-1:])
"""


@pytest.mark.slow
@pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks")
@pytest.mark.parametrize(
    ("ending", "result"),
    [("return", "0 []"), ("stop", "7 []"), ("raise", "1 ['ValueError: a bug']")],
)
def test_a_fork_has_the_inputs_and_outputs_of_its_command(ending, result, tmp_path):
    (tmp_path / "child.py").write_text(MODULE)
    forked, executed = (
        subprocess.check_output(
            [sys.executable, "-c", LAUNCHER, ending, start], cwd=tmp_path, text=True, timeout=60
        )
        for start in ("fork", "execute")
    )
    assert forked == executed
    assert forked.splitlines()[-1] == result
