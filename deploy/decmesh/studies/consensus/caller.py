"""The differences between `decmesh measure consensus` and the Python function."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from pathlib import Path
from typing import NamedTuple

from decmesh.progress import progress
from decmesh.studies.consensus.network import BatchResult, EpochBatch
from decmesh.sweep.runner import Sweep
from decmesh.work_count import WorkCount


class Caller(NamedTuple):
    """How the command or the Python function reports, and where it keeps results."""

    invalid: Callable[[str], Exception]
    """Builds the error for an invalid request."""
    note: Callable[[str], None]
    edit_note: Callable[[str], None]
    """Reports an edited source file that the measurement does not use."""
    open_sweep: Callable[[], AbstractContextManager[Sweep[EpochBatch, BatchResult]]]
    claim_out: Callable[[], Path | None]
    """Claims the output folder, if any, so that an unusable one fails before the work."""
    keeps_partial: bool
    """Whether a stop or a failed search returns the other results, instead of raising."""
    wants_scenarios: bool
    """Whether to run the failing patterns of a search on the robot."""

    def progress(self, label: str, total: float) -> AbstractContextManager[WorkCount]:
        """Return a progress bar, which mentions Ctrl-C only if that keeps the results."""
        return progress(label, total) if self.keeps_partial else progress(label, total, "left")

    @contextmanager
    def checking(self) -> Iterator[None]:
        """Turn the ValueError of an invalid request into the caller's error."""
        try:
            yield
        except ValueError as error:
            raise self.invalid(str(error)) from None
