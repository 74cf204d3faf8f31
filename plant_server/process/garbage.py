"""Garbage collector settings that keep collections from delaying a tick."""

import gc
from collections.abc import Iterator
from contextlib import contextmanager

YOUNG_OBJECTS_MAX = 4000
"""More objects than a small robot buffers, so that its ticks trigger no collection."""


@contextmanager
def short_collections() -> Iterator[None]:
    """Exclude all existing objects from collections, and collect the new ones less often.

    The collector stays enabled, because the exceptions for rejected frames can form cycles.
    """
    thresholds = gc.get_threshold()
    gc.freeze()
    gc.set_threshold(YOUNG_OBJECTS_MAX)
    try:
        yield
    finally:
        gc.set_threshold(*thresholds)
        gc.unfreeze()
