"""The working folder of a board that joins a running plant.

Custom code opens its data files relative to that folder. It is the plant's, so that a board can be
started anywhere, unless the user started the board beside a data file that the plant's lacks.
"""

import os
from contextlib import chdir, suppress
from pathlib import Path

from decmesh.cli.terminal import log
from decmesh.failure import FailedError
from module_agent.firmware.config import ProgramSource, Source, board_config
from protocol.process.scenario_loader import is_resolved, load
from protocol.robot.scenario import ScenarioError
lazy from decmesh.hosts.custom_code import PackagedCode


def enter_board_folder(joint: str, scenario_file: str, plant_folder: Path) -> None:
    """Change to the plant's folder or stay, and print the choice if it selects a data file."""
    own, shared = set[str](), set[str]()
    with suppress(OSError, ScenarioError, FailedError):  # The board reports unreadable code.
        if not plant_folder.samefile(os.curdir) and (sources := _sources(joint, scenario_file)):
            own = _data_files(sources)
            with chdir(plant_folder):
                shared = {name for name in own if Path(name).is_file()}
    if own - shared:
        log(f"{joint} stays in {Path.cwd()} and reads {', '.join(sorted(own))} there")
        return
    if shared:
        log(
            f"{joint} reads {', '.join(sorted(shared))} in the plant's folder {plant_folder}, not"
            " in this one; to stay here, add --scenario"
        )
    with suppress(OSError):  # Only custom code with relative paths needs the folder.
        os.chdir(plant_folder)


def _sources(joint: str, scenario_file: str) -> list[Source]:
    scenario = load(scenario_file, []) if is_resolved(scenario_file) else None
    if scenario is None or joint not in scenario.joints[: len(scenario.built_in)]:
        return []
    config = board_config(scenario, joint)
    sources = config.controller, config.baseline, config.rule
    return [source for source in sources if source and not isinstance(source, ProgramSource)]


def _data_files(sources: list[Source]) -> set[str]:
    """Return the relative paths of the data files that the code finds from the working folder."""
    return {name for name in PackagedCode(sources).working_files if not Path(name).is_absolute()}
