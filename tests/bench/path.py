"""The benchmark group for the critical path of a tick (`tests.bench.marks`)."""

from functools import partial

from tests.bench.decmesh_job import lockstep
from tests.bench.marks import read_critical_path
from tests.bench.registry import Contender, Group, Settings


def group(settings: Settings) -> Group:
    """Return the group that runs `paper` as separate processes without recording."""
    measure = partial(
        lockstep, settings, recorded=False, options={"marks": True}, read=read_critical_path
    )
    title = "the path of a tick along the board that answers last, mean µs"
    return Group("path", title, [Contender("decmesh in processes", measure)])
