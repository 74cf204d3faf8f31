"""The calls and exceptions of custom code, as a supervising process or command observes them."""

import sys
from collections.abc import Callable
from contextvars import ContextVar
from types import SimpleNamespace
from typing import Any

ON_ERROR: ContextVar[Callable[[BaseException], None] | None] = ContextVar("on_error", default=None)
"""Receives each exception of custom code that becomes the fault of a board."""
PROGRAM_EVENT = "decmesh.program"
"""The audit event (`sys.audit`) before a JSON program starts, with its folder and arguments."""


class ProgramError(Exception):
    """A JSON program has failed. The message is the whole report, without a traceback."""


class CallCounter:
    """Publishes which call of custom code is running. Constructors do not count as calls."""

    def __init__(self) -> None:
        self.published: Any = SimpleNamespace()
        """Its `call` is the number of the running call, or 0. A worker puts shared memory here."""
        self.awaited: str | None = None
        """The JSON program whose reply is awaited. A report of a hang names it, not our stack."""
        self._count = 0

    def begin(self) -> None:
        """Publish a new call, unless a debugger may pause it."""
        self._count += 1
        if sys.gettrace() is None or not is_traced():
            self.published.call = self._count

    def end(self) -> None:
        """Publish that no call is running."""
        self.published.call = 0


call_counter = CallCounter()
"""The process-wide instance."""


def is_traced() -> bool:
    """Return whether this thread has a trace function, other than that of a coverage tool."""
    trace = sys.gettrace()
    return trace is not None and "coverage" not in repr(trace)
