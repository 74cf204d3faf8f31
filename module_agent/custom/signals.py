"""`decmesh.record`, and the board to which its calls belong.

A board's buffer is current while the board is built and while its Python code is called. The parts
that run custom code keep the buffer that was current in their constructor. An election without a
body is built without one, and so records nothing.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import SupportsFloat

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.signal_buffer import CONVERSION_ERRORS, SignalBuffer, SignalError

CURRENT_SIGNALS: ContextVar[SignalBuffer | None] = ContextVar("signals", default=None)
_NEEDS_SET = (KeyError, *CONVERSION_ERRORS)


def record(name: str, value: SupportsFloat) -> None:
    """Record a number as a signal of the calling board, such as `hip.integral_nm`.

    Call it from a control law or an election rule. The signal holds its value until the next call.
    Outside a run, and in `measure consensus`, the call does nothing.

    Args:
        name: Up to 32 ASCII letters, digits and underscores, without a leading digit. A board can
            have 32 names.
        value: A real number, or an array with exactly one. It may be non-finite, and a bool
            becomes 0 or 1.

    Raises:
        ValueError: The name or the value is invalid, or the board has too many names.

    """
    if (buffer := CURRENT_SIGNALS.get()) is None:
        return
    try:  # This is `buffer.set` for a known name, inlined because it runs in each tick.
        buffer.values[buffer.positions[name]] = value  # type: ignore[call-overload]
    except _NEEDS_SET:
        pass
    else:
        buffer.is_written = True
        return
    try:
        buffer.set(name, value)
    except SignalError as error:  # A report names the exception's class, which must be public.
        raise ValueError(str(error)) from None


def running_tick(signals: SignalBuffer | None, given_tick: int) -> int:
    """Return the plant's tick during a lockstep call. On an own timer, a rule is given another."""
    return given_tick if signals is None or signals.slot is None else signals.slot


@contextmanager
def new_signals(config: BoardConfig, incarnation: int) -> Iterator[SignalBuffer | None]:
    """Give the custom code that is built in the context a new buffer; None if there is none."""
    buffer = SignalBuffer(incarnation, config.ticks_per_period) if config.can_record else None
    with CURRENT_SIGNALS.set(buffer):
        yield buffer
