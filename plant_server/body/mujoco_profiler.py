"""Pauses MuJoCo's profiler, which reads a clock around every stage of a step.

The Python binding installs that clock with each `MjData`, and `set_mjcb_time(None)` only restores
it. The callback of the C library is therefore cleared directly. No result depends on it.
"""

import ctypes
import sys
from collections.abc import Iterator
from contextlib import contextmanager


@contextmanager
def profiler_paused() -> Iterator[None]:
    """Pause the profiler of the whole process; do nothing if MuJoCo's clock is not loaded."""
    try:
        binding = ctypes.CDLL(sys.modules["mujoco._functions"].__file__)
        callback = ctypes.c_void_p.in_dll(binding, "mjcb_time")
    except KeyError, OSError, ValueError:
        callback = ctypes.c_void_p()
    clock, callback.value = callback.value, None
    try:
        yield
    finally:
        callback.value = clock
