"""A server that imports a module once, and runs it in a fork for each request.

    python -P tests/fork_server.py MODULE DESCRIPTOR

1. A request is a JSON object with four descriptors: three standard streams and a pipe for replies.
2. The replies are two lines. The fork sends its PID once it has the requested state, so that no
   signal arrives earlier. Its parent, a waiter, sends the exit code.
3. The server exits when its socket closes. Running forks are not affected.

This file imports nothing from `tests`, so a fork has hardly more modules than a new interpreter.
"""

import gc
import json
import os
import resource
import runpy
import signal
import socket
import sys
from contextlib import suppress
from pathlib import Path

REQUEST_BYTES_MAX = 1 << 17
DESCRIPTORS = 4
LIMITS = resource.RLIMIT_NOFILE, resource.RLIMIT_FSIZE, resource.RLIMIT_AS
SIGNALS = signal.SIGINT, signal.SIGTERM, signal.SIGHUP


def inherited_state():
    """Return the state that a child of this thread would inherit, apart from its environment."""
    return {
        "limits": [(kind, resource.getrlimit(kind)) for kind in LIMITS],
        "cores": sorted(os.sched_getaffinity(0)),
        "ignored": [number for number in SIGNALS if signal.getsignal(number) == signal.SIG_IGN],
        "blocked": sorted(signal.pthread_sigmask(signal.SIG_BLOCK, [])),
    }


def serve(requests):
    """Serve until the socket closes. The call returns only in a fork, with its request."""
    gc.freeze()  # Otherwise garbage collection would make each fork copy all preloaded objects.
    while True:
        message, descriptors, _, _ = socket.recv_fds(requests, REQUEST_BYTES_MAX, DESCRIPTORS)
        if not message:
            sys.exit()
        if os.fork() == 0:
            requests.close()
            *streams, replies = descriptors
            if pid := os.fork():
                _report_exit(pid, streams, replies)
            request = json.loads(message)
            _adopt(request, streams)
            os.write(replies, f"{os.getpid()}\n".encode())
            os.close(replies)
            return request
        for descriptor in descriptors:
            os.close(descriptor)
        with suppress(ChildProcessError):
            while os.waitpid(-1, os.WNOHANG)[0]:
                pass


def _report_exit(pid, streams, replies):
    """Be the waiter of a fork."""
    try:
        for descriptor in streams:
            os.close(descriptor)
        _, status = os.waitpid(pid, 0)
        os.write(replies, f"{os.waitstatus_to_exitcode(status)}\n".encode())
    finally:
        os._exit(0)


def _adopt(request, streams):
    """Give this process the state of the one that the client would have started."""
    for stream, descriptor in enumerate(streams):
        os.dup2(descriptor, stream)
        os.close(descriptor)
    if request["new_session"]:
        os.setsid()
    os.chdir(request["folder"])
    os.environ.clear()
    os.environ.update(request["environment"])
    for kind, limits in request["limits"]:
        resource.setrlimit(kind, limits)
    os.sched_setaffinity(0, request["cores"])
    for number in SIGNALS:
        default = signal.default_int_handler if number == signal.SIGINT else signal.SIG_DFL
        signal.signal(number, signal.SIG_IGN if number in request["ignored"] else default)
    signal.pthread_sigmask(signal.SIG_SETMASK, request["blocked"])
    # A process that is stuck while joining the network executes this command in this folder.
    sys.orig_argv = request["command"]
    sys.modules["protocol.process.stop_signals"]._START_FOLDER = Path.cwd()


def _main(module, descriptor):
    runpy.run_module(module)  # It is not `__main__`, so it only imports.
    command = serve(socket.socket(fileno=int(descriptor)))["command"]
    option = command.index("-m")
    if "-P" not in command[:option]:
        sys.path.insert(0, str(Path.cwd()))
    sys.argv = command[option + 1 :]
    runpy.run_module(module, run_name="__main__", alter_sys=True)


if __name__ == "__main__":
    _main(*sys.argv[1:])
