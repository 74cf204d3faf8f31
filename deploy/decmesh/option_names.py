"""The names of options in errors and notes, which the commands and the Python API share.

The code that composes a message passes each option through `spelled`, and the interface that has
called it selects the names with `spelling`. No finished message is searched, so a file name or a
value of the user stays as it is.

    f"use at least {spelled('--runs', 30)}"     command: --runs 30      Python: runs=30

Text that is stored, such as a verdict's advice, must not depend on the interface. It contains the
plain flags.
"""

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar

WARNING = "warning: "
"""The label of a warning. An interface whose warnings have a label of their own omits it."""
_NAMES: ContextVar[Mapping[str, str]] = ContextVar("names", default=frozendict())


@contextmanager
def spelling(names: Mapping[str, str]) -> Iterator[None]:
    """Use other names, by flag or by scenario key, in the messages that the block composes."""
    with _NAMES.set({**_NAMES.get(), **names}):
        yield


def spelled(name: str, value: object = None, *, literal: object = None) -> str:
    """Return a flag or a scenario key as the user would write it, with any value.

    `literal` is the value of the Python argument where it differs, such as 30 for `--push 30N`.
    """
    other = _NAMES.get().get(name, name)
    if value is None:
        return other
    if other == name:
        return f"{name} {value}"
    return f"{other}={value if literal is None else repr(literal)}"
