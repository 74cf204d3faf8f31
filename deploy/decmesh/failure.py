"""The error that ends a command with a one-line message and an exit code."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from decmesh.option_names import spelled
from protocol.process.exit_codes import ExitCode


class FailedError(Exception):
    """A command or run failed for a reason that is reported without a traceback.

    `str(error)` is a one-line message; `error.code` is the exit code of the command line.
    """

    def __init__(self, code: int, line: str, *, fix: str = "") -> None:
        """`fix` ends the message. Pass it separately if a reader, such as `doctor`, needs it."""
        super().__init__(f"{line}; {fix}" if fix else line)
        self.code, self.problem, self.fix = code, line, fix

    def __reduce__(self) -> tuple[Any, ...]:
        """Let a worker send the error, whatever arguments a subclass takes."""
        return type(self).__new__, (type(self), *self.args), vars(self)


def write_failure(path: Path | str, error: OSError, option: str = "--out") -> FailedError:
    """Describe a failed write by its path, its cause and the option that selects the path."""
    line = f"cannot write to {path}: {error.strerror or error}; choose another {spelled(option)}"
    return FailedError(ExitCode.NO_OUTPUT, line)


@contextmanager
def writing(path: Path, option: str = "--out") -> Iterator[None]:
    """Turn an OSError into a one-line `FailedError` that names the path and its option."""
    try:
        yield
    except OSError as error:
        raise write_failure(path, error, option) from error
