"""The parent of a program, which ends the program and all its descendants with their owner.

    python -I -S supervisor.py LIFELINE FOLDER PROGRAM ARGUMENT ...

1. The owner holds the other end of the pipe `LIFELINE`, so the pipe closes however the owner ends.
   The program then has `GRACE_S` to exit at the end of its input.
2. The program's process group is killed. On Linux, descendants that have left the group become
   children of this process when their parents exit, and are killed too.
3. The exit code is the program's, with the conventions of a shell for signals and a failed start.

It starts once for each board and run, so it imports little.
"""

import ctypes
import os
import select
import signal
import sys
import time

GRACE_S = 0.25
CANNOT_EXECUTE, NOT_FOUND, SIGNALLED = 126, 127, 128
PR_SET_PDEATHSIG, PR_SET_CHILD_SUBREAPER = 1, 36
STOP_SIGNALS = signal.SIGTERM, signal.SIGHUP, signal.SIGINT


def main() -> int:
    """Run the program until it exits or its owner has ended; return its exit code."""
    lifeline, folder, argv = int(sys.argv[1]), sys.argv[2], sys.argv[3:]
    os.set_inheritable(lifeline, False)
    signals, wakeup = os.pipe()
    os.set_blocking(wakeup, False)
    signal.set_wakeup_fd(wakeup)
    for number in (signal.SIGCHLD, *STOP_SIGNALS):
        signal.signal(number, lambda *_: None)
    signal.pthread_sigmask(signal.SIG_SETMASK, ())
    _prctl(PR_SET_CHILD_SUBREAPER, 1)
    program = os.fork()
    if program == 0:
        os._exit(_execute(folder, argv))
    os.closerange(0, 3)  # The owner must see it if the program closes a pipe.
    status = _wait(program, lifeline, signals)
    _kill(-program)
    if status is None:
        _kill(program)  # It may not have its own group yet.
        status = os.waitpid(program, 0)[1]
    while orphans := _children():
        for orphan in orphans:
            _kill(orphan)
            os.waitpid(orphan, 0)
    code = os.waitstatus_to_exitcode(status)
    return code if code >= 0 else SIGNALLED - code


def _execute(folder: str, argv: list[str]) -> int:
    """Replace this process with the program, or return the exit code of the failure."""
    os.setsid()
    _prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    for number in (signal.SIGPIPE, signal.SIGXFSZ):  # Python ignores them.
        signal.signal(number, signal.SIG_DFL)
    try:
        os.chdir(folder)
        os.execvp(argv[0], argv)  # noqa: S606 - the arguments are a list
    except OSError as error:
        return NOT_FOUND if isinstance(error, FileNotFoundError) else CANNOT_EXECUTE


def _wait(program: int, lifeline: int, signals: int) -> int | None:
    """Return the program's wait status, or None if it must be killed."""
    poll = select.poll()
    for descriptor in (lifeline, signals):
        poll.register(descriptor, select.POLLIN)
    deadline_s = None
    while not (reaped := os.waitpid(program, os.WNOHANG))[0]:
        timeout_ms = None if deadline_s is None else (deadline_s - time.monotonic()) * 1e3
        if timeout_ms is not None and timeout_ms <= 0.0:
            return None
        for descriptor, _ in poll.poll(timeout_ms):
            if descriptor == lifeline:
                poll.unregister(lifeline)
                deadline_s = time.monotonic() + GRACE_S
            elif set(os.read(signals, 64)) != {signal.SIGCHLD}:
                return None
    return reaped[1]


def _children() -> list[int]:
    """Return the children of this process, as far as the system lists them."""
    try:
        os.waitpid(-1, os.WNOHANG)
        names = os.listdir("/proc")  # noqa: PTH208 - pathlib is slow to import
    except OSError:  # There is no child, or no /proc.
        return []
    return [int(name) for name in names if name.isdigit() and _parent_of(name) == os.getpid()]


def _parent_of(pid: str) -> int | None:
    try:
        with open(f"/proc/{pid}/stat", "rb") as file:  # noqa: PTH123 - as above
            return int(file.read().rpartition(b")")[2].split()[1])
    except OSError, IndexError:
        return None


def _kill(pid: int) -> None:
    try:
        os.kill(pid, signal.SIGKILL)
    except OSError:  # It has exited already.
        return


def _prctl(option: int, value: int) -> None:
    if sys.platform == "linux":
        ctypes.CDLL(None).prctl(option, value, 0, 0, 0)


if __name__ == "__main__":
    os._exit(main())
