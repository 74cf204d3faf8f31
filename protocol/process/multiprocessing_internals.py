"""Every use of a private name of `multiprocessing`. Add no further one.

A new Python may rename any of them. Each function then has no effect, so that workers still start,
and its test fails.
"""

import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from multiprocessing import current_process, util
from typing import Any

_FLAGS_FUNCTION = "_args_from_interpreter_flags"
_FLAGS_LOCK = threading.Lock()


def inherited_settings() -> dict[str, Any]:
    """Return the dictionary of which every new `Process` gets a copy, even a spawned one."""
    return getattr(current_process(), "_config", {})


@contextmanager
def interpreter_flags(*added: str) -> Iterator[None]:
    """Add flags to the command of each interpreter that `multiprocessing` starts in the context."""
    with _FLAGS_LOCK:
        flags = getattr(util, _FLAGS_FUNCTION, None)
        if flags is None:
            yield
            return
        setattr(util, _FLAGS_FUNCTION, lambda: [*flags(), *added])
        try:
            yield
        finally:
            setattr(util, _FLAGS_FUNCTION, flags)


def forget_fork_server() -> None:
    """Make a fork start its own server. It cannot poll its parent's with `waitpid`."""
    server: Any = getattr(sys.modules.get("multiprocessing.forkserver"), "_forkserver", None)
    if hasattr(server, "_forkserver_pid"):
        server._forkserver_pid = None  # noqa: SLF001 - the subject of this module
