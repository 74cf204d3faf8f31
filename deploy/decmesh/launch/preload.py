"""Import modules that are needed later, while this process only waits for its workers."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from importlib import import_module
from threading import Thread


@contextmanager
def preloading(*modules: str) -> Iterator[None]:
    """Import modules in a thread during the block, which therefore cannot fork.

    A stop signal reaches only the main thread, so it leaves no module half imported.
    """

    def import_all() -> None:
        for module in modules:
            with suppress(Exception):  # The import that needs the module reports the error.
                import_module(module)

    thread = Thread(target=import_all, daemon=True)
    thread.start()
    try:
        yield
    finally:
        thread.join()
