"""Runs `decmesh` commands, each in its own process with a folder, environment and exit code.

A short command spends most of its time importing libraries, so on Linux it is forked from a server
that has already imported them. Tests of the process itself, rather than of its output, start
`python -m decmesh` instead. A command starts its plant and boards as `tests/forks.py` describes.
"""

import atexit
import os
import socket
import subprocess
import sys
from functools import cache
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryFile

from tests import fork_server, forks
from tests.interruptions import install_interruption

PRELOADED = (
    "zenoh", "typer", "decmesh.report.compose", "decmesh.verdict.results",
    "decmesh.recording.replay.verification",
    "decmesh.scenario.load", "decmesh.prediction.stability", "decmesh.launch.processes",
    "rich.progress", "decmesh.launch.run", "decmesh.launch.control_client",
    "decmesh.isolation.cluster", "decmesh.launch.status", "decmesh.launch.certificates",
    "decmesh.check.advice", "decmesh.sweep.runner", "decmesh.text.overview",
    "matplotlib.backends.backend_agg", "matplotlib.backends.backend_svg",
    "decmesh.acceptance.suite", "decmesh.plots.experiment_figures",
    "decmesh.studies.consensus.graph_choice", "scipy.optimize", "scipy.stats",
)  # fmt: skip
"""Modules that the server preloads. None of them reads the terminal width on import."""
TIMEOUT_S = 120.0
ONLY_TICKS = "--no-follow-up", "--allow=late-fault"
"""For a short run in a test that is not about its verdict: only its own ticks can fail it."""
ANY_SOLE = *ONLY_TICKS, "--allow=sole-exceeded"
"""For such a run in which a joint is limp or has a stub, so that the foot takes a large load."""
_exit_codes: list[object] = []
"""In a fork, the code with which its command has exited."""


def decmesh(
    *arguments: str | Path,
    cwd: Path | None = None,
    env: dict[str, str] | None = None,
    timeout_s: float = TIMEOUT_S,
) -> subprocess.CompletedProcess[str]:
    """Run a `decmesh` command to completion."""
    argv = [str(argument) for argument in arguments]
    with TemporaryFile("w+") as out, TemporaryFile("w+") as err:
        command = [sys.executable, "-m", "decmesh", *argv]
        streams = {"stdin": subprocess.DEVNULL, "stdout": out, "stderr": err}
        if sys.platform == "linux":
            process = forks.ForkedProcess(_server().requests, command, cwd=cwd, env=env, **streams)
        else:
            process = subprocess.Popen(command, cwd=cwd, env=env, **streams)
        try:
            code = process.wait(timeout_s)
        except subprocess.TimeoutExpired as timeout:
            err.seek(0)
            timeout.add_note(err.read())
            raise
        finally:
            process.kill()
            process.wait()
        for file in (out, err):
            file.seek(0)
        return subprocess.CompletedProcess(argv, code, out.read(), err.read())


def decmesh_without_server(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    """Run a command in a new interpreter, for callers with too few commands to repay a server."""
    command = [sys.executable, "-m", "decmesh", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)


@cache
def _server() -> forks.Server:
    """Start the fork server once per test process."""
    return forks.Server("-m", "tests.commands", environment=forks.ENVIRONMENT)


def _serve(requests: socket.socket) -> None:
    """Run each command in a fork, as `python -m decmesh` would."""
    atexit.register(_skip_teardown)  # Registered first, so it runs last.
    for module in forks.MODULES:
        forks.server_of(module)  # Otherwise each command would start its own.
    for name in PRELOADED:
        import_module(name)
    import_module("decmesh.scenario.load").load("paper")  # The validators are built on first use.
    import_module("decmesh.child_processes.children").subprocess = forks.forking_subprocess()
    request = fork_server.serve(requests)
    forks.policy.may_fork = request["may_fork"]
    sys.argv = request["command"][2:]
    install_interruption()
    try:
        import_module("decmesh.__main__").main()
    except SystemExit as system_exit:
        _exit_codes.append(system_exit.code or 0)
        raise


def _skip_teardown() -> None:
    """End a command after its threads and exit handlers. Freeing the modules would copy them."""
    match _exit_codes:
        case [int(code)]:
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(code)


if __name__ == "__main__":
    _serve(socket.socket(fileno=int(sys.argv[1])))
