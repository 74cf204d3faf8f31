"""The entry-point wrapper that turns operating system errors into exit codes.

An operating system error is not a bug in the program, so it never produces a traceback. The process
prints one line with the problem and its remedy, and exits with an `ExitCode`. Unless a caller
handles the error first, the results are:

open, mkdir, rename, unlink   the file and the reason; `NO_OUTPUT` if full or read-only,
                              `BAD_INPUT` if the path is too long or loops, otherwise `UNFIT`
write, fsync                  the reason; `NO_OUTPUT` for standard output (`streams`)
descriptors, fork, threads    the limit and how to raise it; `UNFIT`
memory                        out of memory; `UNFIT`
/proc                         no error; its values are omitted from facts and figures
getcwd                        the working folder no longer exists; `UNFIT`
bind, getaddrinfo, connect    the address and the reason (`addresses`); `NO_NETWORK`
signal                        Ctrl-C, SIGTERM or a closed terminal; `STOPPED` (`stop_signals`)
flock                         the file system has no locks; `UNFIT`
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
from threading import Event
from typing import Any, NoReturn

from protocol.process.exit_codes import ExitCode
from protocol.process.streams import OutputError, guard_streams

IN_ENTRY_POINT = Event()
"""Set if this process is a program of decmesh, as opposed to a script that imports it."""
DESCRIPTORS_MIN = 24
"""File descriptors that every process needs, for imports, a session and a recording."""
_FILE_ERROR_CODES = {
    **dict.fromkeys(
        (errno.ENOSPC, errno.EDQUOT, errno.EROFS, errno.EFBIG, errno.EIO), ExitCode.NO_OUTPUT
    ),
    **dict.fromkeys((errno.ENAMETOOLONG, errno.ELOOP), ExitCode.BAD_INPUT),
}
"""Exit codes for file errors, by errno."""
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
"""The exception that a Rust library raises when a system call fails unexpectedly."""
_LIMIT_MESSAGES = {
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


def run_main(main: Callable[[], int], *, output_is_result: bool = False) -> NoReturn:
    """Run `main` and exit with its return value, or with the code of a system error."""
    guard_streams(output_is_result=output_is_result)
    if signal.getsignal(signal.SIGINT) is signal.default_int_handler:
        signal.signal(signal.SIGINT, signal.SIG_DFL)  # Nothing needs cleaning up yet.
    code = _run(main)
    gc.freeze()  # Otherwise Python scans all objects for cycles twice at exit.
    sys.exit(code)


def run_main_with_hard_exit(main: Callable[[], int]) -> NoReturn:
    """Like `run_main`, but skip interpreter shutdown, for custom controllers.

    A normal exit would wait for the controllers' threads and call their exit handlers.
    """
    guard_streams(output_is_result=False)
    streams = sys.stdout, sys.stderr
    try:
        code = _run(main)
    except BaseException:  # noqa: BLE001 - print it as Python would, then exit at once
        traceback.print_exc(file=streams[1])
        code = ExitCode.FAILED
    for stream in streams:
        stream.flush()
    if cache := sys.modules.get("protocol.process.cache_folder"):  # Most boards never load it.
        cache.remove_temporary_cache()
    os._exit(int(code or ExitCode.OK))


def _run(main: Callable[[], int]) -> Any:
    IN_ENTRY_POINT.set()
    try:
        allow_descriptors(DESCRIPTORS_MIN)
        _check_working_folder()
        code = _exit_code_of(main)
        if sys.stdout is not None:
            sys.stdout.flush()
    except BaseException as error:
        problem = classify_system_error(error)
        if problem is None:
            raise
        code, line = problem
        print(line, file=sys.stderr)
    return code


def _exit_code_of(main: Callable[[], int]) -> Any:
    try:
        return main()
    except SystemExit as system_exit:
        return system_exit.code


def classify_system_error(error: BaseException) -> tuple[ExitCode, str] | None:
    """Return the exit code and message for a system error, or None for any other error."""
    match error:
        case OutputError():
            return ExitCode.NO_OUTPUT, f"cannot write to standard output: {error.strerror}"
        case OSError():
            return _classify_os_error(error)
        case MemoryError():
            return ExitCode.UNFIT, _LIMIT_MESSAGES[errno.ENOMEM]
        case RuntimeError() if "start new thread" in str(error):
            return ExitCode.UNFIT, _LIMIT_MESSAGES[errno.EAGAIN]
        case _ if type(error).__name__ == _RUST_PANIC:
            return ExitCode.UNFIT, f"Zenoh failed: {error}"
    return None


def _classify_os_error(error: OSError) -> tuple[ExitCode, str]:
    reason = error.strerror or str(error)
    if isinstance(error, socket.gaierror) or error.errno in _NO_NETWORK:
        return ExitCode.NO_NETWORK, f"the network cannot be used: {reason}"
    if error.errno in _LIMIT_MESSAGES:
        return ExitCode.UNFIT, _LIMIT_MESSAGES[error.errno]
    code = _FILE_ERROR_CODES.get(error.errno or 0, ExitCode.UNFIT)
    return code, f"cannot use {error.filename or 'a file'}: {reason}"


def allow_descriptors(count: int) -> None:
    """Raise the open-file limit of this process and its children to `count`.

    Raises `OSError` if the hard limit is lower.
    """
    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if soft == resource.RLIM_INFINITY or count <= soft:
        return
    if hard != resource.RLIM_INFINITY and count > hard:
        raise OSError(errno.EMFILE, f"{count} open files")
    resource.setrlimit(resource.RLIMIT_NOFILE, (count, hard))


def _check_working_folder() -> None:
    try:
        Path.cwd()
    except OSError as error:
        raise OSError(
            error.errno, "it no longer exists; change to another folder", "the working folder"
        ) from error
