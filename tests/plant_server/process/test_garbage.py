"""Collections during a run skip the existing objects, but still free new cycles."""

import gc
import weakref

from plant_server.process.garbage import YOUNG_OBJECTS_MAX, short_collections


class Cycle:
    def __init__(self) -> None:
        self.itself = self


def test_only_new_objects_are_collected() -> None:
    thresholds, old = gc.get_threshold(), Cycle()
    with short_collections():
        assert all(tracked is not old for tracked in gc.get_objects())
        new = weakref.ref(Cycle())
        for _ in range(2 * YOUNG_OBJECTS_MAX):
            Cycle()
        assert new() is None
    assert gc.get_threshold() == thresholds
