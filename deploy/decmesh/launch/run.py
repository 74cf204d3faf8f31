"""One run, in processes or in the twin, from a scenario to a folder with its results."""

from collections.abc import Sequence
from pathlib import Path

from decmesh.launch.cable_loss import CableLoss, apply_losses
from decmesh.launch.namespaces import hosts_of
from decmesh.launch.processes import SCENARIO, LaunchWatch, Processes, RunFailedError
from decmesh.launch.rigs import NoPortsError, boards_elsewhere, claim
from protocol.process.exit_codes import ExitCode
from protocol.process.start_hints import deployed_board_command
from protocol.robot.scenario import Scenario

SUMMARY = "summary.json"


def run(
    scenario: Scenario,
    folder: Path,
    *,
    twin: bool,
    by_hand: bool = False,
    namespaces: bool = False,
    cable_losses: Sequence[CableLoss] = (),
    watch: LaunchWatch,
    plant_options: Sequence[str] = (),
) -> int:
    """Run a scenario and leave its spool in `folder`; return the exit code of the run.

    `by_hand`: the plant alone is started, and it is said how to start a board. `namespaces`: each
    process has a host of its own on this machine, and `cable_losses` apply before any starts.

    Negative: the plant, or the twin, was killed. Raises `RunFailedError` when it could not be run
    to an end of its own.
    """
    if twin:
        with Processes(scenario, folder, watch, twin=True) as processes:
            return processes.wait()
    if namespaces:
        with hosts_of(scenario) as (apart, hosts):
            apply_losses(hosts, cable_losses)
            with (
                claim(apart, folder, apart=True) as placed,
                Processes(placed, folder, watch, plant_options, hosts=hosts) as processes,
            ):
                return processes.wait()
    away = boards_elsewhere(scenario)
    if away and not by_hand:
        joint, host = away[0]
        raise RunFailedError(
            ExitCode.BAD_INPUT,
            f"{joint} has host {host}, which is not an address of this machine; start the plant"
            f" with --by-hand, then start each board on its host: python -m module_agent {joint}"
            " --scenario FILE",
        )
    try:
        with (
            claim(scenario, folder, by_hand=by_hand) as placed,
            Processes(placed, folder, watch, plant_options, by_hand=by_hand) as processes,
        ):
            if by_hand:
                watch.on_line(how_to_begin(processes))
            return processes.wait()
    except NoPortsError as error:
        raise RunFailedError(ExitCode.NO_NETWORK, str(error)) from error


def how_to_begin(processes: Processes) -> str:
    """Tell people how to start the boards of a plant that has been started without them."""
    joint, *others = processes.scenario.joints
    scenario = processes.folder / SCENARIO
    also = f", and likewise {', '.join(others)}" if others else ""
    deployed = deployed_board_command(joint)
    if deployed is not None:
        return f"start the boards that are not running: {deployed}{also}"
    away = [f"{joint} at {host}" for joint, host in boards_elsewhere(processes.scenario)]
    copies = f"; copy that file for {', '.join(away)}" if away else ""
    return f"start the boards: python -m module_agent {joint} --scenario {scenario}{also}{copies}"
