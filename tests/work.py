"""A machine-independent measure of the work that a call does."""

import sys
from collections.abc import Callable
from types import FrameType
from typing import Any

from decmesh.launch.twin import gc_disabled


def lines_run(work: Callable[[], Any]) -> int:
    """Return the number of Python lines that a call executes, including those of its callees."""
    count = 0

    def trace(_frame: FrameType, event: str, _argument: Any) -> Any:
        nonlocal count
        count += event == "line"
        return trace

    before = sys.gettrace()
    # Collecting another test's garbage could run finalisers, which would count.
    with gc_disabled():
        sys.settrace(trace)
        try:
            work()
        finally:
            sys.settrace(before)
    return count
