"""A run in processes that lasts only as long as its caller needs it.

The plant pauses after each stage (`plant_server.process.stages`), so that its spool can be read.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

from decmesh.launch.processes import PLANT, LaunchWatch, Processes
from decmesh.launch.run import on_free_ports
from protocol.robot.scenario import Scenario

MARGIN_TICKS = 50
"""A stage is longer by this, because a board reports on its ticks later, and on several at once."""
FINISH_TIMEOUT_S = 15.0
"""The time for the plant to wait for its boards and close its spool. Then it is stopped."""


class StagedRun:
    """The processes of a run that pauses between its stages."""

    def __init__(self, processes: Processes, ticks: int) -> None:
        self._processes, self._ticks = processes, ticks
        self.folder = processes.folder

    def record_until(self, ticks: int) -> int | None:
        """Wait until the spool has so many ticks. If the run has ended, return its exit code.

        Raises `RunFailedError` if the run cannot begin.
        """
        processes = self._processes
        if (code := processes.wait_for_pause()) is not None or ticks <= self._ticks:
            return code
        self._ticks = ticks
        processes.end_pause(f"continue {ticks + MARGIN_TICKS}")
        return processes.wait_for_pause()

    def stop(self) -> None:
        """End a run whose tick is blocked, and wait until the plant has closed its spool."""
        children = self._processes.children
        children.by_name[PLANT].process.terminate()
        children.wait(PLANT, FINISH_TIMEOUT_S)


@contextmanager
def staged_run(
    scenario: Scenario, ticks: int, folder: Path, watch: LaunchWatch, plant_options: Sequence[str]
) -> Iterator[StagedRun]:
    """Start a run whose first stage has `ticks`, and complete it at the end of the block.

    An exception stops it instead. Raises `RunFailedError` if it cannot start.
    """
    options = [*plant_options, "--first-stage", str(ticks + MARGIN_TICKS)]
    with (
        on_free_ports(scenario, folder, watch) as placed,
        Processes(placed, folder, watch, options) as processes,
    ):
        yield StagedRun(processes, ticks)
        processes.end_pause("finish")
        processes.children.wait(PLANT, FINISH_TIMEOUT_S)
