"""`decmesh` commands that run beside their test, as forks of the server in `tests/commands.py`."""

import os
import selectors
import subprocess
import sys
import time

from tests import forks
from tests.commands import _server


class ForkedCommand(forks.ForkedProcess):
    """A fork with the context and the `communicate` of a `subprocess.Popen` in text mode."""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for stream in filter(None, (self.stdin, self.stdout, self.stderr)):
            stream.close()
        self.wait()

    def communicate(self, timeout=None):
        """Read the output pipes to their ends, and wait for the exit."""
        started_s, streams = time.monotonic(), (self.stdout, self.stderr)
        received = {stream: b"" for stream in streams if stream and not stream.closed}

        def remaining_s():
            return None if timeout is None else started_s + timeout - time.monotonic()

        with selectors.DefaultSelector() as selector:
            for stream in received:
                selector.register(stream, selectors.EVENT_READ)
            while selector.get_map():
                if not (ready := selector.select(remaining_s())):
                    raise subprocess.TimeoutExpired(self.args, timeout)
                for key, _ in ready:
                    if chunk := os.read(key.fd, 1 << 16):
                        received[key.fileobj] += chunk
                    else:
                        selector.unregister(key.fileobj)
                        key.fileobj.close()
        self.wait(remaining_s())
        return tuple(stream and received.get(stream, b"").decode() for stream in streams)


def start_decmesh(*arguments, **options):
    """Start a command with the options of `subprocess.Popen`, in text mode.

    A test that is marked `core` or `interpreters` gets a new interpreter. It needs one to find the
    plant and boards of a lockstep run among the command's children.
    """
    command = [sys.executable, "-m", "decmesh", *map(str, arguments)]
    options = {"stdin": subprocess.DEVNULL, "stdout": None, "stderr": None, "text": True} | options
    if forks.policy.may_fork and sys.platform == "linux":
        return ForkedCommand(_server().requests, command, **options)
    return subprocess.Popen(command, **options)
