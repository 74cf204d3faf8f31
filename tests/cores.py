"""A choice between the single-core and the forked replay and report, on any machine."""

from collections.abc import Iterator
from contextlib import contextmanager

import pytest

CORE_COUNTS = {"one-core": 1, "forked": 2}


@contextmanager
def on_cores(count: int) -> Iterator[None]:
    """Replay and draw reports as on `count` cores."""
    with pytest.MonkeyPatch.context() as patch:
        for module in ("decmesh.recording.replay.message_comparison", "decmesh.report.pictures"):
            patch.setattr(f"{module}.usable_cores", lambda: count)
        # A thread left by an earlier test would otherwise keep all work in this process.
        patch.setattr("decmesh.launch.forks.can_fork", lambda: True)
        yield
