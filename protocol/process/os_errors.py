"""The outer edge of every process: what it needs of the system, and one line where it is refused.

Rule: whatever the system refuses ends a process with one line that says what, and what to do about
      it, and with a code of the table. Never with a traceback: the program is not what is wrong.

What is asked of the system, and what a refusal becomes where nobody nearer knows better:

open, mkdir, rename, unlink   the file and the reason; no room, read-only: `NO_OUTPUT`; a name that
                              leads nowhere: `BAD_INPUT`; else `UNFIT`
write, fsync                  the reason; standard output: `NO_OUTPUT` (`streams`)
descriptors, fork, threads    which limit it is, and how to raise it: `UNFIT`
memory                        that it is short: `UNFIT`
/proc                         nothing: what it tells is left out of facts and figures
getcwd                        that the working folder is gone: `UNFIT`
bind, getaddrinfo, connect    the address and the reason (`addresses`): `NO_NETWORK`
signal                        Ctrl-C, SIGTERM, a terminal that closes: `STOPPED` (`stopping`)
flock                         that the file system has no locks: `UNFIT`
"""

import errno
import gc
import os
import resource
import signal
import socket
import sys
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

from protocol.process.exit_codes import ExitCode
from protocol.process.streams import OutputError, guard_streams

DESCRIPTORS_MIN = 24
"""What any process of ours opens: its libraries, one after the other, a session, a recording."""
_CODES = {
    **dict.fromkeys(
        (errno.ENOSPC, errno.EDQUOT, errno.EROFS, errno.EFBIG, errno.EIO), ExitCode.NO_OUTPUT
    ),
    **dict.fromkeys((errno.ENAMETOOLONG, errno.ELOOP), ExitCode.BAD_INPUT),
}
"""Of what a file or folder is refused for."""
_NO_NETWORK = {
    errno.EADDRINUSE,
    errno.EADDRNOTAVAIL,
    errno.EAFNOSUPPORT,
    errno.ECONNREFUSED,
    errno.EHOSTUNREACH,
    errno.ENETDOWN,
    errno.ENETUNREACH,
}
_RUST_PANIC = "PanicException"
"""What a library in Rust raises where the system refuses what it takes for granted."""
_LIMITS = {
    errno.EMFILE: "the limit on open files is too low; raise it with ulimit -n",
    errno.ENFILE: "the system-wide limit on open files was reached; close other programs",
    errno.EAGAIN: (
        "the limit on processes or threads was reached; close other programs or raise ulimit -u"
    ),
    errno.ENOMEM: "out of memory; close other programs",
    errno.ENOLCK: (
        "the folder for rig files does not support locks; set XDG_RUNTIME_DIR to a local folder "
        "that you own"
    ),
}
_RUNTIME = {
    "start new thread": (ExitCode.UNFIT, _LIMITS[errno.EAGAIN]),
    "Symlink loop": (ExitCode.BAD_INPUT, "symbolic link loop; specify another file"),
}
"""What Python says of two refusals without telling that the system refused."""


def run_at_edge(main: Callable[[], int], *, output_is_result: bool = False) -> NoReturn:
    """Run a process, and end it with the code of its `main`, or of what the system refuses."""
    guard_streams(output_is_result=output_is_result)
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)  # Until there is something to be closed.
    code = _run(main)
    gc.freeze()  # On its way out Python would search all that was loaded for cycles, twice.
    sys.exit(code)


def run_among_controllers(main: Callable[[], int]) -> NoReturn:
    """Do so with a process in which controllers from outside live, and end it at once.

    On the way out of Python their threads would be waited for, and what they have registered would
    be called.
    """
    guard_streams(output_is_result=False)
    own = sys.stdout, sys.stderr
    try:
        code = _run(main)
    except BaseException:  # noqa: BLE001 - as Python would, but for what comes after
        traceback.print_exc(file=own[1])
        code = ExitCode.FAILED
    for stream in own:
        stream.flush()
    os._exit(int(code or ExitCode.OK))


def _run(main: Callable[[], int]) -> Any:
    try:
        allow_descriptors(DESCRIPTORS_MIN)
        _insist_on_working_folder()
        code = _code_of(main)
        if sys.stdout is not None:
            sys.stdout.flush()
    except BaseException as error:
        trouble = system_trouble(error)
        if trouble is None:
            raise
        code, line = trouble
        print(line, file=sys.stderr)
    return code


def _code_of(main: Callable[[], int]) -> Any:
    try:
        return main()
    except SystemExit as ended:
        return ended.code


def system_trouble(error: BaseException) -> tuple[ExitCode, str] | None:
    """Exit code and line for what the system refused; None if this is another error."""
    match error:
        case OutputError():
            return ExitCode.NO_OUTPUT, f"cannot write to standard output: {error.strerror}"
        case OSError():
            return _refusal(error)
        case MemoryError():
            return ExitCode.UNFIT, _LIMITS[errno.ENOMEM]
        case RuntimeError():
            return next((ours for said, ours in _RUNTIME.items() if said in str(error)), None)
        case _ if type(error).__name__ == _RUST_PANIC:
            return ExitCode.UNFIT, f"Zenoh failed: {error}"
    return None


def _refusal(error: OSError) -> tuple[ExitCode, str]:
    reason = error.strerror or str(error)
    if isinstance(error, socket.gaierror) or error.errno in _NO_NETWORK:
        return ExitCode.NO_NETWORK, f"the network cannot be used: {reason}"
    if error.errno in _LIMITS:
        return ExitCode.UNFIT, _LIMITS[error.errno]
    code = _CODES.get(error.errno or 0, ExitCode.UNFIT)
    return code, f"cannot use {error.filename or 'a file'}: {reason}"


def allow_descriptors(count: int) -> None:
    """Let this process and its children open so many files each. Raises `OSError`."""
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY or count <= soft:
        return
    if hard != resource.RLIM_INFINITY and count > hard:
        raise OSError(errno.EMFILE, f"{count} open files")
    resource.setrlimit(resource.RLIMIT_NOFILE, (count, hard))


def _insist_on_working_folder() -> None:
    try:
        Path.cwd()
    except OSError as error:
        raise OSError(
            error.errno, "it no longer exists; change to another folder", "the working folder"
        ) from error
