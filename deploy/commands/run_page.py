"""The page of a run that is about to begin: a process beside it, which costs the run nothing."""

import subprocess
import sys
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import Self

from deploy.children import end
from deploy.commands.terminal import say
from protocol.process.stopping import StoppedError, stop_on_signals
from protocol.process.streams import child_environment


class RunPage:
    """A context: on leaving it, the page is gone."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def __enter__(self) -> Self:
        from deploy.live.browser import open_browser  # noqa: PLC0415 - needed only now

        self._process = subprocess.Popen(
            [sys.executable, "-m", "deploy.live", str(self._folder)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            env=child_environment(),
            start_new_session=True,  # A Ctrl-C is for the launcher; it stops its children.
        )
        assert self._process.stdout is not None
        address = self._process.stdout.readline().decode().strip()
        if address:
            say(f"{address}\nThe run starts when the page is open.")
            open_browser(address)
        return self

    def __exit__(
        self,
        _kind: type[BaseException] | None,
        _error: BaseException | None,
        _trace: TracebackType | None,
    ) -> None:
        end([self._process])

    def stay(self) -> None:
        """Let people look at the recording until they have seen enough."""
        say("The page now shows the recording. Press Ctrl-C to stop.")
        stop_on_signals()
        with suppress(StoppedError):
            self._process.wait()
