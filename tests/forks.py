"""The launcher's children, such as plants and boards, as forks of servers that have imported them.

Imports take half of the CPU time of a short run. Each module has its own server, so that a board
finds no library that only the plant imports. A fork has its own PID, session, streams, folder and
environment, but its parent and its entry in `/proc/PID/cmdline` are not those of a new process.
`popen` therefore starts a new interpreter in these cases:

- The test is marked `core` or `interpreters`.
- The run is in realtime, where the plant finds the boards by their parent or command line.
- The interpreter would start differently: it has other flags or variables, or the working folder
  has a file with the name of a module.
"""

import atexit
import json
import os
import signal
import socket
import subprocess
import sys
from contextlib import ExitStack, suppress
from functools import cache
from pathlib import Path
from select import poll
from types import SimpleNamespace

from tests import fork_server

ROOT = Path(__file__).resolve().parents[1]
RUNNERS = "plant_server", "module_agent", "decmesh.launch.twin_process"
"""The modules that take a scenario."""
MODULES = *RUNNERS, "decmesh.scenario.user_code.controller_check"
START_UP_VARIABLES = "PYTHON", "LD_", "LC_", "LANG"
"""Prefixes of the variables that take effect before a fork."""
ENCODING = {"PYTHONIOENCODING": "utf-8:backslashreplace"}
"""The launcher's setting for its children."""
ENVIRONMENT = {"OPENBLAS_NUM_THREADS": "1", **os.environ}
"""The environment of the servers. A test may have changed the current one."""

policy = SimpleNamespace(may_fork=True)
"""Set for each test from its markers."""


class ForkedProcess:
    """A process that a fork server has started, with the usual attributes of `subprocess.Popen`."""

    def __init__(
        self, server, args, *, stdin, stdout, stderr,
        env=None, cwd=None, text=False, start_new_session=False,
    ):  # fmt: skip
        self.args, self.returncode = args, None
        self.stdin = self.stdout = self.stderr = None
        request = fork_server.inherited_state() | {
            "command": list(map(str, args)),
            "folder": str(Path(cwd or ".").absolute()),
            "environment": dict(os.environ if env is None else env),
            "new_session": start_new_session,
            "may_fork": policy.may_fork,
        }
        with ExitStack() as far_ends:
            streams = []
            for number, target in enumerate((stdin, stdout, stderr)):
                is_merged = target == subprocess.STDOUT
                streams.append(
                    streams[1] if is_merged else self._connect(number, target, text, far_ends)
                )
            self._replies, far_end = os.pipe()
            far_ends.callback(os.close, far_end)
            socket.send_fds(server, [json.dumps(request).encode()], [*streams, far_end])
        self.pid = self._read_number()
        assert self.pid > 1, f"the fork ended with code {self.pid} before it ran {args}"

    def poll(self):
        with suppress(subprocess.TimeoutExpired):
            self.wait(0.0)
        return self.returncode

    def wait(self, timeout=None):
        if self.returncode is None:
            replies = poll()
            replies.register(self._replies)
            if not replies.poll(None if timeout is None else 1000 * max(timeout, 0.0)):
                raise subprocess.TimeoutExpired(self.args, timeout)
            self.returncode = self._read_number()
            os.close(self._replies)
        return self.returncode

    def send_signal(self, number):
        if self.poll() is None:
            with suppress(ProcessLookupError):
                os.kill(self.pid, number)

    def terminate(self):
        self.send_signal(signal.SIGTERM)

    def kill(self):
        self.send_signal(signal.SIGKILL)

    def _connect(self, number, target, text, far_ends):
        """Return the descriptor for a standard stream of the fork."""
        if target == subprocess.PIPE:
            read_end, write_end = os.pipe()
            near_end, descriptor = (read_end, write_end) if number else (write_end, read_end)
            mode = ("r" if number else "w") + ("" if text else "b")
            setattr(self, ("stdin", "stdout", "stderr")[number], os.fdopen(near_end, mode))
        elif target == subprocess.DEVNULL:
            descriptor = os.open(os.devnull, os.O_RDWR)
        else:
            descriptor = os.dup(number if target is None else target.fileno())
        far_ends.callback(os.close, descriptor)
        return descriptor

    def _read_number(self):
        """Read one reply, bytewise so that the next one stays in the pipe."""
        line = b""
        while not line.endswith(b"\n"):
            byte = os.read(self._replies, 1)
            assert byte, f"the fork server has ended while running {self.args}"
            line += byte
        return int(line)


class Server:
    """A running fork server. Forks of this process can use its socket too."""

    def __init__(self, *arguments, environment):
        self.requests, far_end = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with far_end:
            self._process = subprocess.Popen(
                [sys.executable, *arguments, str(far_end.fileno())],
                cwd=ROOT,
                env=environment,
                pass_fds=[far_end.fileno()],
                stdin=subprocess.DEVNULL,
                stdout=subprocess.DEVNULL,
            )
        atexit.register(self._stop, os.getpid())

    def _stop(self, owner):
        self.requests.close()
        if os.getpid() == owner:
            self._process.kill()
            self._process.wait()


@cache
def server_of(module):
    """Start the server of a module, once per process."""
    return Server("-P", fork_server.__file__, module, environment=ENVIRONMENT | ENCODING)


def popen(command, **options):
    """Start a process as `subprocess.Popen` does, but as a fork if that makes no difference."""
    if options.get("process_group") is None:
        options.pop("process_group", None)
    module = _forkable_module(list(map(str, command)), options)
    if module is None:
        return subprocess.Popen(command, **options)
    return ForkedProcess(server_of(module).requests, command, **options)


def forking_subprocess():
    """Return a substitute for the `subprocess` of `decmesh.child_processes.children`."""
    return SimpleNamespace(**vars(subprocess) | {"Popen": popen})


def _forkable_module(command, options):
    """Return the module that a command runs, or None if it needs a new interpreter."""
    if not policy.may_fork or sys.platform != "linux" or command[0] != sys.executable:
        return None
    match command[1:]:
        case ["-m", module, *arguments] | ["-P", "-m", module, *arguments] if module in MODULES:
            pass
        case _:
            return None
    forkable = (
        options.keys() <= {"stdin", "stdout", "stderr", "env", "text", "start_new_session"}
        and _start_up_variables(options.get("env", os.environ)) == _start_up_variables(ENVIRONMENT)
        and (module not in RUNNERS or _is_lockstep(arguments))
        and not _folder_shadows_a_module()
    )
    return module if forkable else None


def _start_up_variables(environment):
    names = [name for name in environment if name.startswith(START_UP_VARIABLES)]
    return ENCODING | {name: environment[name] for name in names}


def _is_lockstep(arguments):
    """Return whether the arguments name a resolved scenario that does not run in realtime."""
    try:
        file = Path(arguments[arguments.index("--scenario") + 1])
        return file.is_file() and json.loads(file.read_bytes()).get("realtime") is None
    except AttributeError, IndexError, OSError, ValueError:
        return False


def _folder_shadows_a_module():
    try:
        folder = Path.cwd()
        names = {path.name.removesuffix(".py") for path in folder.iterdir()}
    except OSError:
        return True
    modules = sys.stdlib_module_names | sys.modules.keys()
    return folder != ROOT and not modules.isdisjoint(names)
