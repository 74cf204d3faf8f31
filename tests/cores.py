"""A choice between the single-core and the forked replay and report, on any number of cores."""

import sys
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

CORE_COUNTS = {"one-core": 1, "forked": 2}


def allow_forks(patch: pytest.MonkeyPatch, module: str = "forks") -> None:
    """Let a module of `isolation` fork even if a test of the same file has left a thread."""
    if sys.platform != "linux":
        pytest.skip("decmesh forks only on Linux")
    patch.setattr(f"decmesh.isolation.{module}.can_fork", lambda: True)


@contextmanager
def on_cores(count: int) -> Iterator[None]:
    """Replay and draw reports as on `count` cores."""
    with pytest.MonkeyPatch.context() as patch:
        for module in ("decmesh.recording.replay.message_comparison", "decmesh.report.pictures"):
            patch.setattr(f"{module}.usable_cores", lambda: count)
        if count > 1:
            allow_forks(patch)
        yield
