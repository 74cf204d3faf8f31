"""The firmware for a real chip: a scenario's step function, and the serial port in a folder."""

import os
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from decmesh.cli.firmware_scenario import source_builds
from module_agent.mcu.cores import McuError
from module_agent.step.serial_chip.handshake import SOURCE_MACRO, source_id
from module_agent.step.sources import Sources, read_sources
from protocol.robot.scenario import Scenario
from protocol.robot.serial_port import BAUD_DEFAULT

SERIAL_HEADER = "decmesh_serial.h"
BAUD_MACRO = "DECMESH_BAUD"


class SerialBuild(NamedTuple):
    """The inputs of one firmware, the macros for its source and baud rate, and its boards."""

    sources: Sources
    macros: dict[str, int]
    joints: list[str]


def is_serial_folder(folder: Path) -> bool:
    """Return whether a folder comes from the template `serial`."""
    return os.path.isfile(folder / SERIAL_HEADER)  # noqa: PTH113 - never raises, unlike is_file


def serial_builds(folder: Path, scenario: Scenario) -> Iterator[SerialBuild]:
    """Combine each source of a scenario with the folder's other files. Raises `McuError`."""
    port, builds = read_sources(folder), source_builds(scenario)
    if port.linker_script is None:
        raise McuError(f"{folder} has no linker script; add that of your chip")
    if not builds:
        raise McuError(f"no board of {scenario.name} has a source; set one, e.g. board.c")
    script = (folder / port.linker_script).resolve()
    taken = {file for build in builds for file in _unit_files(build.sources)}
    files = [file for file in _unit_files(port) if file not in taken]
    for _, sources, joints in builds:
        spec = scenario.boards[scenario.joints.index(joints[0])].step
        assert spec is not None
        base = sources.folder.resolve()
        complete = sources._replace(
            units=(*sources.units, *(os.path.relpath(file, base) for file in files)),
            linker_script=os.path.relpath(script, base),
        )
        for baud, group in _by_baud(scenario, joints).items():
            macros = {SOURCE_MACRO: source_id(spec.sha256), BAUD_MACRO: baud}
            yield SerialBuild(complete, macros, group)


def _by_baud(scenario: Scenario, joints: list[str]) -> dict[int, list[str]]:
    """Group boards by baud rate. If the rates differ, only boards with a port get a build."""
    ports = scenario.rig.serial
    rates = {joint: ports[joint].baud for joint in joints if joint in ports}
    default = next(iter(rates.values()), BAUD_DEFAULT)
    if len(set(rates.values())) <= 1:
        return {default: joints}
    groups: dict[int, list[str]] = {}
    for joint, baud in rates.items():
        groups.setdefault(baud, []).append(joint)
    return groups


def _unit_files(sources: Sources) -> list[Path]:
    return [(sources.folder / unit).resolve() for unit in sources.units]
