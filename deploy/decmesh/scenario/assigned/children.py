"""The hand-over of a script's assignments to its child processes."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import msgspec

from module_agent.custom.assignments import CHANGED_SUFFIX, FILE_VARIABLE, Assignment
from protocol.process.streams import CHILD_VARIABLES


@contextmanager
def passed_to_children(assignments: Sequence[Assignment]) -> Iterator[set[str]]:
    """Give the assignments to the processes that start and end in the context.

    After the context, the yielded set has the names of the values that boards have changed.
    """
    changed: set[str] = set()
    if not assignments:
        yield changed
        return
    with TemporaryDirectory(prefix="decmesh-") as folder:
        file = Path(folder, "assignments")
        file.write_bytes(msgspec.msgpack.encode(assignments))
        with CHILD_VARIABLES.set(((FILE_VARIABLE, str(file)),)):
            yield changed
        if (report := file.with_suffix(CHANGED_SUFFIX)).exists():
            changed.update(report.read_text(encoding="utf-8").splitlines())
