"""Run a compiler with limits on time, memory and output, and leave none of its processes behind.

The limits count CPU time and time asleep, but not the wait for a free core, so a busy machine
cannot fail a build. The kernel applies the first to each process, that is to each source file.
"""

import os
import re
import resource
import selectors
import signal
import subprocess
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path

from module_agent.mcu.cores import McuError

CPU_S = 120
IDLE_S = 60
"""A compiler sleeps this long only if it waits for input that never comes, such as a pipe's."""
MEMORY_BYTES = 4 << 30
OUTPUT_BYTES = 1 << 30
POLL_S = 0.5
READ_BYTES = 1 << 16
PROCESSES = Path("/proc")
BLIND_IDLE_WEIGHT = 0.05
"""Without `PROCESSES`, a silent compiler may be working, so its time counts only in part."""
SHELL_SIGNAL_BASE = 128
SHELL_NAME = "decmesh-build"
SHELL_SCRIPT = """
exec 3<&0 </dev/null
(read -r _ <&3; kill -s KILL 0) >/dev/null 2>&1 &
"$@" 3<&-
status=$?
{ kill -s KILL $!; wait; } 2>/dev/null
exit $status
"""
"""Runs its arguments. If its input closes first, the caller has died, and it kills its group."""
INCLUDE_CYCLE = re.compile(
    rb"^\S.*:\d+: (?:fatal )?error: #include nested|^\S.*: Error: can't open .*: Too many open",
    re.MULTILINE,
)
"""GCC continues after this error, for 2^200 steps if a file includes itself twice."""
_CPU_EXCEEDED = re.compile(
    rb"^[^\s:]+: [a-z ]*error: .*(?i:CPU ?time limit exceeded)", re.MULTILINE
)


class BuildLimitError(McuError):
    """A compiler exceeded a limit. Another attempt would only take as long again."""


def run_limited(
    command: Sequence[str], folder: Path, environment: Mapping[str, str]
) -> subprocess.CompletedProcess[bytes]:
    """Run a compiler to its end, or to an include cycle. Raises `BuildLimitError` or OSError."""
    script = "".join(_limit_commands()) + SHELL_SCRIPT
    with subprocess.Popen(
        ["/bin/sh", "-c", script, SHELL_NAME, *command],
        cwd=folder,
        env=environment,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        start_new_session=True,
    ) as shell:
        try:
            stdout, stderr = _output(shell)
            status = 1 if INCLUDE_CYCLE.search(stderr) else shell.wait()
        finally:
            if shell.returncode is None:
                with suppress(OSError):
                    os.killpg(shell.pid, signal.SIGKILL)
                shell.wait()
    if 0 < status - SHELL_SIGNAL_BASE < signal.NSIG:
        status = SHELL_SIGNAL_BASE - status
    if status == -signal.SIGXCPU:
        raise _cpu_error()
    if status > 0 and stderr.startswith(f"{SHELL_NAME}:".encode()):
        raise OSError(0, os.fsdecode(stderr).strip().rpartition(": ")[2])
    return subprocess.CompletedProcess(command, status, stdout, stderr)


def _limit_commands() -> Iterator[str]:
    """Yield the shell commands that set the limits. A system may reject one of them."""
    yield "ulimit -c 0\n"
    yield f"ulimit -S -t {_lowest(resource.RLIMIT_CPU, CPU_S)} 2>/dev/null\n"
    yield f"ulimit -S -d {_lowest(resource.RLIMIT_DATA, MEMORY_BYTES) >> 10} 2>/dev/null\n"


def _lowest(kind: int, limit: int) -> int:
    """Return a limit, or the user's if that is lower."""
    current, _ = resource.getrlimit(kind)
    return limit if current == resource.RLIM_INFINITY else min(current, limit)


def _output(shell: subprocess.Popen[bytes]) -> tuple[bytes, bytes]:
    """Read both streams to their end, or to an include cycle. Raises `BuildLimitError`."""
    assert shell.stdout is not None
    assert shell.stderr is not None
    stdout, stderr = bytearray(), bytearray()
    idle_s, searched = 0.0, 0
    with selectors.DefaultSelector() as selector:
        selector.register(shell.stdout, selectors.EVENT_READ, stdout)
        selector.register(shell.stderr, selectors.EVENT_READ, stderr)
        while selector.get_map() and not INCLUDE_CYCLE.search(stderr, searched):
            searched = max(searched, stderr.rfind(b"\n", searched) + 1)
            if not (ready := selector.select(POLL_S)):
                idle_s += POLL_S * _idle_share(shell.pid)
            for stream, _ in ready:
                if data := os.read(stream.fd, READ_BYTES):
                    stream.data.extend(data)
                else:
                    selector.unregister(stream.fileobj)
            if _CPU_EXCEEDED.search(stderr, searched):
                raise _cpu_error()
            if idle_s > IDLE_S:
                raise BuildLimitError(
                    f"the compiler was stopped after waiting for {IDLE_S} s; check that no #include"
                    " names a pipe or a device, and that the compiler command needs no input"
                )
            if len(stdout) + len(stderr) > OUTPUT_BYTES:
                raise BuildLimitError(
                    f"the compiler was stopped after {OUTPUT_BYTES >> 20} MiB of output; look for"
                    " macros or includes that expand without end"
                )
    return bytes(stdout), bytes(stderr)


def _idle_share(group: int) -> float:
    """Return 0 if a process of the group runs, or waits for a core or a disk, and otherwise 1."""
    if not (PROCESSES / "self/stat").exists():
        return BLIND_IDLE_WEIGHT
    for pid in filter(str.isdigit, os.listdir(PROCESSES)):  # noqa: PTH208 - names only
        with suppress(OSError, ValueError):
            fields = (PROCESSES / pid / "stat").read_bytes().rpartition(b")")[2]
            state, _parent, its_group, *_ = fields.split()
            if int(its_group) == group and state in (b"R", b"D"):
                return 0
    return 1


def _cpu_error() -> BuildLimitError:
    return BuildLimitError(
        f"the compiler was stopped after {_lowest(resource.RLIMIT_CPU, CPU_S)} s of CPU time on one"
        " file; look for macros, templates or includes that expand without end, or split the file"
    )
