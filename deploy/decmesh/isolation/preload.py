"""Import modules that are needed later, while this process only waits for its workers."""

from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from threading import Thread


@contextmanager
def preloading(imports: Callable[[], None]) -> Iterator[None]:
    """Run some imports in a thread during the block, which therefore cannot fork.

    A stop signal reaches only the main thread, so it leaves no module half imported.
    """

    def import_all() -> None:
        with suppress(Exception):  # The code that needs a module reports the error.
            imports()

    thread = Thread(target=import_all, daemon=True)
    thread.start()
    try:
        yield
    finally:
        thread.join()
