"""The `decmesh` of a shell script. It runs its arguments in a fork of the server of `commands.py`.

The first argument is the inherited descriptor of the server's socket. The fork gets the streams,
folder and environment of this process, and is killed when this process receives SIGTERM.
"""

import signal
import socket
import sys
from pathlib import Path

# `tests` is not installed, and `PYTHONPATH` would reach the command.
sys.path.insert(0, str(Path(__file__).parents[2]))

from tests.forks import ForkedProcess


def main(descriptor: str, *arguments: str) -> int:
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    command = [sys.executable, "-m", "decmesh", *arguments]
    with socket.socket(fileno=int(descriptor)) as server:
        process = ForkedProcess(server, command, stdin=None, stdout=None, stderr=None)
    try:
        return process.wait()
    finally:
        process.kill()


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
