"""The recognition of a full disk in an exception."""

import errno
import re
from opcode import opmap

FULL_DISK = errno.ENOSPC, errno.EDQUOT, errno.EFBIG
FULL_DISK_TEXT = re.compile(
    r"No space left on device|Disk quota exceeded|\d+ requested and \d+ written|disk is full"
)
"""Libraries such as NumPy and SQLite report a full disk in a message, without an error number."""


def full_disk(error: BaseException) -> BaseException | None:
    """Return the exception that reports a full disk, among an error and its causes."""
    return system_error(error, FULL_DISK) or next(filter(_is_full_disk, causes(error)), None)


def full_disk_of_custom_code(error: BaseException) -> BaseException | None:
    """Like `full_disk`, but not for an error that a `raise` statement has made up."""
    cause = full_disk(error)
    return None if cause is None or _is_raised_by_hand(cause) else cause


def system_error(error: BaseException, numbers: tuple[int, ...]) -> OSError | None:
    """Return the first `OSError` with one of some error numbers, among an error and its causes."""
    found = (cause for cause in causes(error) if isinstance(cause, OSError))
    return next((cause for cause in found if cause.errno in numbers), None)


def causes(error: BaseException) -> list[BaseException]:
    """Return an exception, followed by those that led to it."""
    chain = [error]
    while (cause := chain[-1].__cause__ or chain[-1].__context__) and cause not in chain:
        chain.append(cause)
    return chain


def _is_full_disk(error: BaseException) -> bool:
    if isinstance(error, OSError) and error.errno in FULL_DISK:
        return True
    return any(isinstance(text, str) and FULL_DISK_TEXT.search(text) for text in error.args)


def _is_raised_by_hand(error: BaseException) -> bool:
    """Return whether a `raise` statement made up an error, without a failed system call."""
    # If `close` fails, C code chains the errors of its layers. Only the last has a traceback.
    traces = (cause.__traceback__ for cause in reversed(causes(error)) if _is_full_disk(cause))
    trace = next(filter(None, traces), None)
    while trace is not None and trace.tb_next is not None:
        trace = trace.tb_next
    return trace is None or trace.tb_frame.f_code.co_code[trace.tb_lasti] == opmap["RAISE_VARARGS"]
