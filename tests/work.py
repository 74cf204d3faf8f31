"""How much work a call is, counted so that every machine counts the same."""

import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

from decmesh.launch.twin import no_collector


def lines_run(work: Callable[[], Any]) -> int:
    """How many lines of Python a call runs, in every function that it calls."""
    count = 0

    def trace(_frame: FrameType, event: str, _argument: Any) -> Any:
        nonlocal count
        count += event == "line"
        return trace

    before = sys.gettrace()
    with no_collector():  # It may find something of another test, whose end takes lines too.
        sys.settrace(trace)
        try:
            work()
        finally:
            sys.settrace(before)
    return count
