"""The hand-over of a script's assignments to its child processes."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from tempfile import NamedTemporaryFile

import msgspec

from module_agent.custom.assignments import FILE_VARIABLE, Assignment
from protocol.process.streams import CHILD_VARIABLES


@contextmanager
def passed_to_children(assignments: Sequence[Assignment]) -> Iterator[None]:
    """Give the assignments to the processes that start and end in the context."""
    if not assignments:
        yield
        return
    with NamedTemporaryFile(prefix="decmesh-") as file:
        file.write(msgspec.msgpack.encode(assignments))
        file.flush()
        token = CHILD_VARIABLES.set(((FILE_VARIABLE, file.name),))
        try:
            yield
        finally:
            CHILD_VARIABLES.reset(token)
