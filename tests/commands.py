"""Commands as they are typed: each a process of its own, with folder, environment and exit code.

Most of what a short command takes is the loading of libraries. So a process that has loaded them is
kept ready, and each command is forked from it. `python -m decmesh` itself is started where a test
looks at the process, and not at what it says.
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

LOADED = (
    "zenoh", "typer", "decmesh.report.compose", "decmesh.metrics.results",
    "decmesh.recording.replay.verification",
    "decmesh.scenario.load", "decmesh.stability.stability", "decmesh.launch.processes",
    "rich.progress", "decmesh.launch.run", "decmesh.launch.control_client",
    "decmesh.launch.cluster",
)  # fmt: skip
"""What asks nobody how wide the terminal is."""
REQUEST_BYTES_MAX = 1 << 17


def decmesh(
    *arguments: str | Path,
    cwd: Path | None = None,
    env: dict[str, str] | None = None,
    patience_s: float = 120.0,
) -> subprocess.CompletedProcess[str]:
    """Run a command of `decmesh` to its end."""
    words = [str(word) for word in arguments]
    place, known = str(cwd or Path.cwd()), dict(os.environ if env is None else env)
    with TemporaryFile("w+") as out, TemporaryFile("w+") as err:
        answer, answers = os.pipe()
        request = json.dumps([words, place, known]).encode()
        socket.send_fds(_server(), [request], [out.fileno(), err.fileno(), answers])
        os.close(answers)
        with os.fdopen(answer) as lines:
            pid = int(lines.readline())
            if not select([lines], [], [], patience_s)[0]:
                os.kill(pid, signal.SIGKILL)
                raise subprocess.TimeoutExpired(words, patience_s)
            code = int(lines.readline())
        for file in (out, err):
            file.seek(0)
        return subprocess.CompletedProcess(words, code, out.read(), err.read())


@cache
def _server() -> socket.socket:
    """Start it, once for all tests of this process; it ends with the socket."""
    ours, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    command = [sys.executable, "-m", "tests.commands", str(theirs.fileno())]
    root = Path(__file__).resolve().parents[1]
    server = subprocess.Popen(
        command, cwd=root, pass_fds=[theirs.fileno()], stdin=subprocess.DEVNULL
    )
    theirs.close()
    atexit.register(_end, ours, server)
    return ours


def _end(requests: socket.socket, server: subprocess.Popen[bytes]) -> None:
    requests.close()
    server.wait()


def _serve(requests: socket.socket) -> None:
    """Fork a process for each command, and another that waits for it and tells its exit code."""
    for name in LOADED:
        import_module(name)
    gc.freeze()  # Else each process would copy all of it, to find that it is still needed.
    while True:
        request, descriptors, _, _ = socket.recv_fds(requests, REQUEST_BYTES_MAX, 3)
        if not request:
            return
        waiter = os.fork()
        if waiter == 0:
            out, err, answers = descriptors
            pid = os.fork()
            if pid == 0:
                os.close(answers)
                requests.close()
                words, folder, environment = json.loads(request)
                _run(words, folder, environment, (out, err))
            os.write(answers, f"{pid}\n".encode())
            _, status = os.waitpid(pid, 0)
            os.write(answers, f"{os.waitstatus_to_exitcode(status)}\n".encode())
            os._exit(0)
        for descriptor in descriptors:
            os.close(descriptor)
        os.waitpid(-1, os.WNOHANG)


def _run(
    words: list[str], folder: str, environment: dict[str, str], streams: tuple[int, int]
) -> None:
    """Do what `python -m decmesh` does."""
    for stream, descriptor in enumerate(streams, 1):
        os.dup2(descriptor, stream)
        os.close(descriptor)
    os.chdir(folder)
    os.environ.clear()
    os.environ.update(environment)
    sys.argv = ["decmesh", *words]
    import_module("decmesh.__main__").main()


if __name__ == "__main__":
    _serve(socket.socket(fileno=int(sys.argv[1])))
