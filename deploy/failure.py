"""The error that ends a command with a one-line message and an exit code."""


class FailedError(Exception):
    """A command or run failed for a reason that is reported without a traceback.

    `str(error)` is a one-line message; `error.code` is the exit code of the command line.
    """

    def __init__(self, code: int, line: str) -> None:
        super().__init__(line)
        self.code = code
