"""Runs `decmesh` commands, each in its own process with a folder, environment and exit code.

A short command spends most of its time importing libraries, so each command is forked from a server
that has already imported them. Tests of the process itself, rather than of its output, start
`python -m decmesh` instead.
"""

import atexit
import gc
import json
import os
import signal
import socket
import subprocess
import sys
from functools import cache
from importlib import import_module
from pathlib import Path
from select import select
from tempfile import TemporaryFile

PRELOADED = (
    "zenoh", "typer", "decmesh.report.compose", "decmesh.metrics.results",
    "decmesh.recording.replay.verification",
    "decmesh.scenario.load", "decmesh.stability.stability", "decmesh.launch.processes",
    "rich.progress", "decmesh.launch.run", "decmesh.launch.control_client",
    "decmesh.launch.cluster", "decmesh.launch.status", "decmesh.launch.certificates",
    "decmesh.stability.advice", "decmesh.sweep.runner", "decmesh.text.overview",
    "matplotlib.backends.backend_agg", "matplotlib.backends.backend_svg",
)  # fmt: skip
"""Modules that the server preloads. None of them reads the terminal width on import."""
REQUEST_BYTES_MAX = 1 << 17
TIMEOUT_S = 120.0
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
    folder, environment = str(cwd or Path.cwd()), dict(os.environ if env is None else env)
    with TemporaryFile("w+") as out, TemporaryFile("w+") as err:
        read_fd, write_fd = os.pipe()
        request = json.dumps([argv, folder, environment]).encode()
        socket.send_fds(_server(), [request], [out.fileno(), err.fileno(), write_fd])
        os.close(write_fd)
        with os.fdopen(read_fd) as lines:
            pid = int(lines.readline())
            if not select([lines], [], [], timeout_s)[0]:
                os.kill(pid, signal.SIGKILL)
                raise subprocess.TimeoutExpired(argv, timeout_s)
            code = int(lines.readline())
        for file in (out, err):
            file.seek(0)
        return subprocess.CompletedProcess(argv, code, out.read(), err.read())


def decmesh_without_server(*arguments: str | Path) -> subprocess.CompletedProcess[str]:
    """Run a command in a new interpreter, for callers with too few commands to repay a server."""
    command = [sys.executable, "-m", "decmesh", *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)


@cache
def _server() -> socket.socket:
    """Start the fork server once per test process. It exits when the socket closes."""
    client_end, server_end = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    command = [sys.executable, "-m", "tests.commands", str(server_end.fileno())]
    root = Path(__file__).resolve().parents[1]
    server = subprocess.Popen(
        command, cwd=root, pass_fds=[server_end.fileno()], stdin=subprocess.DEVNULL
    )
    server_end.close()
    atexit.register(_stop_server, client_end, server)
    return client_end


def _stop_server(requests: socket.socket, server: subprocess.Popen[bytes]) -> None:
    requests.close()
    server.wait()


def _serve(requests: socket.socket) -> None:
    """For each command, fork a process and a waiter that reports its exit code."""
    atexit.register(_skip_teardown)  # Registered first, so it runs last.
    for name in PRELOADED:
        import_module(name)
    import_module("decmesh.scenario.load").load("paper")  # The validators are built on first use.
    gc.freeze()  # Otherwise garbage collection would make each fork copy all preloaded objects.
    while True:
        request, descriptors, _, _ = socket.recv_fds(requests, REQUEST_BYTES_MAX, 3)
        if not request:
            return
        waiter = os.fork()
        if waiter == 0:
            out, err, reply_fd = descriptors
            pid = os.fork()
            if pid == 0:
                os.close(reply_fd)
                requests.close()
                argv, folder, environment = json.loads(request)
                _run(argv, folder, environment, (out, err))
            os.write(reply_fd, f"{pid}\n".encode())
            _, status = os.waitpid(pid, 0)
            os.write(reply_fd, f"{os.waitstatus_to_exitcode(status)}\n".encode())
            os._exit(0)
        for descriptor in descriptors:
            os.close(descriptor)
        os.waitpid(-1, os.WNOHANG)


def _run(
    argv: list[str], folder: str, environment: dict[str, str], streams: tuple[int, int]
) -> None:
    """Run a command as `python -m decmesh` would."""
    for stream, descriptor in enumerate(streams, 1):
        os.dup2(descriptor, stream)
        os.close(descriptor)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = ["decmesh", *argv]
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
