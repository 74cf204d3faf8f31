"""One stage of a test in processes: a complete run, from the first tick to the announced last."""

from collections.abc import Sequence
from pathlib import Path

from decmesh.child_processes.children import POLL_S
from decmesh.launch.processes import PLANT, LaunchWatch, Processes
from decmesh.launch.run import on_free_ports
from protocol.process.suspension import RunningClock
from protocol.robot.scenario import Scenario

FINISH_TIMEOUT_S = 15.0
"""The time for the programs to write their reports, or for a stopped plant to close its spool."""


class BlockedError(Exception):
    """Raised by a watch to end a run whose tick is blocked, but keep its spool."""


def run_stage(
    scenario: Scenario, folder: Path, watch: LaunchWatch, plant_options: Sequence[str]
) -> int:
    """Run a scenario, let its external programs exit, and return the plant's exit code.

    Raises `RunFailedError` if the run cannot begin.
    """
    with (
        on_free_ports(scenario, folder, watch) as placed,
        Processes(placed, folder, watch, plant_options) as processes,
    ):
        children = processes.children
        try:
            code = processes.wait()
        except BlockedError:
            children.by_name[PLANT].process.terminate()
            children.wait(PLANT, FINISH_TIMEOUT_S)
            raise
        clock = RunningClock()
        for joint in scenario.rig.commands.keys() & children.by_name.keys():
            while children.exit_code(joint) is None:
                if clock.elapsed_s() >= FINISH_TIMEOUT_S:
                    watch.on_line(f"stopping {joint}, whose program did not exit after the run")
                    break
                children.read_output(POLL_S)
        return code
