"""Step firmware as a protocol of `measure consensus`: a source, a folder or a scenario."""

import json
import os
from collections.abc import Iterator, Mapping
from functools import lru_cache
from pathlib import Path
from typing import NamedTuple

from decmesh.launch.emulation import check_c_params, reject_serial_chips
from decmesh.scenario.messages.unused_keys import firmware_only, notes_of, written_tables
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import CONVERT
from module_agent.firmware.config import BoardConfig, board_config
from module_agent.step.engines import firmware_file
from protocol.robot.scenario import Scenario, ScenarioError

SCENARIO_NAME = "robot.toml"
SOURCE_SCENARIO = "paper"
"""Gives a source without a scenario its segment and gains."""
SCENARIO_SUFFIXES = (".toml", ".json")
FILE_SUFFIXES = (*SCENARIO_SUFFIXES, ".c", ".cc", ".cpp", ".cxx", ".elf")


class StepFirmware(NamedTuple):
    """The firmware of every board of a case. Its repr enters the journal key."""

    scenario: str
    overrides: tuple[str, ...]
    digest: str
    """The scenario's digest, which covers the code."""
    broadcast: bool
    """Whether the scenario sets `bus.broadcast`."""


def find_step_firmware(path: Path, params: Mapping[str, str]) -> StepFirmware:
    """Validate and build the firmware that a path names. Raises `ScenarioError`."""
    if not os.path.exists(path):  # noqa: PTH110 - never raises
        raise ScenarioError("no such file or folder; correct the path")
    if path.suffix == ".elf":
        raise ScenarioError("an ELF file needs a core; name a scenario that sets mcu.elf")
    if (path / SCENARIO_NAME).is_file():
        path /= SCENARIO_NAME
    name = str(path.absolute())
    overrides = [f"board.*.params.{key}={value}" for key, value in params.items()]
    if path.suffix not in SCENARIO_SUFFIXES:
        overrides.insert(0, f"board.*.source={json.dumps(name, ensure_ascii=False)}")
        name = SOURCE_SCENARIO
    scenario = prepare(name, overrides, CONVERT).scenario
    _check_boards(scenario)
    check_c_params(scenario)
    firmware_file(board_config(scenario, scenario.joints[0]))
    broadcast = scenario.bus is not None and scenario.bus.broadcast
    return StepFirmware(name, tuple(overrides), scenario.digest.hex(), broadcast)


@lru_cache(maxsize=16)
def first_board(firmware: StepFirmware) -> BoardConfig:
    """Return the configuration of the scenario's first board. Raises `ScenarioError`."""
    scenario = prepare(firmware.scenario, firmware.overrides, CONVERT).scenario
    if scenario.digest.hex() != firmware.digest:
        raise ScenarioError("its files have changed during the measurement; repeat the command")
    return board_config(scenario, scenario.joints[0])


def unused_scenario_notes(firmware: StepFirmware) -> Iterator[str]:
    """Yield a note if the firmware's scenario has faults or settings that a measurement omits."""
    if firmware.scenario != SOURCE_SCENARIO:
        yield from notes_of(written_tables(firmware.scenario), [firmware_only()])


def _check_boards(scenario: Scenario) -> None:
    """Raise `ScenarioError` unless one board stands for all, so that there can be any number."""
    if not scenario.has_step_boards:
        raise ScenarioError("the scenario has no step boards; name its protocol instead")
    if scenario.has_two_legs:
        raise ScenarioError("body.legs: a consensus measurement needs one leg; set body.legs=1")
    reject_serial_chips(scenario, "a consensus measurement")
    first = scenario.boards[0]
    for board in scenario.boards:
        for key, what in (("step", "code"), ("mcu", "chips"), ("params", "parameters")):
            if getattr(board, key) != getattr(first, key):
                raise ScenarioError(
                    f"the boards {first.joint} and {board.joint} have different {what}, but all"
                    " boards of a graph run the same; make them equal, or name one source"
                )
