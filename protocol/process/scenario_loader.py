"""Resolving: from what a process was started with to its scenario.

A board has no libraries to check a TOML file; it has `decmesh` do so, in a process of its own.
"""

import subprocess
from pathlib import Path

from msgspec import structs

from protocol.process.interpreter import module_command
from protocol.process.streams import child_environment
from protocol.process.text_file import TextFileError, decode_text
from protocol.robot.modules import Module, ModuleError, decode_module
from protocol.robot.scenario import Scenario, ScenarioError, decode


def is_resolved(source: str) -> bool:
    """Whether a path names a resolved scenario: it ends in `.json`, in upper or lower case."""
    return source.lower().endswith(".json")


def load(source: str, overrides: list[str]) -> Scenario:
    """Read a resolved scenario (`.json`), or have `decmesh` check and resolve any other.

    A resolved one may have its folder of keys beside it. Raises `ScenarioError` with every
    complaint about the file, one a line.
    """
    if is_resolved(source):
        try:
            text = decode_text(Path(source).read_bytes())
            return _with_keys(decode(text.encode()), Path(source).absolute().parent)
        except (OSError, TextFileError, ScenarioError) as error:
            raise ScenarioError(
                f"{source}: not a valid resolved scenario for this version: {error}"
            ) from error
    settings = [word for override in overrides for word in ("--set", override)]
    command = module_command("decmesh", "check", source, "--resolved", *settings)
    check = subprocess.run(
        command, capture_output=True, encoding="utf-8", env=child_environment(), check=False
    )
    if check.returncode != 0:
        raise ScenarioError(check.stderr.strip() or f"{source}: cannot be resolved")
    return decode(check.stdout.encode())


def load_module(source: str, tick_ms: float) -> Module:
    """Parse a module's line, or have `decmesh` resolve a module file. Raises `ModuleError`."""
    if source.startswith("{"):
        return decode_module(source)
    command = module_command("decmesh.scenario.module_file", source, repr(tick_ms))
    check = subprocess.run(
        command, capture_output=True, encoding="utf-8", env=child_environment(), check=False
    )
    if check.returncode != 0:
        raise ModuleError(check.stderr.strip() or f"{source}: cannot be resolved")
    return decode_module(check.stdout)


def _with_keys(scenario: Scenario, folder: Path) -> Scenario:
    rig = scenario.rig
    if rig.keys is None:
        return scenario
    return structs.replace(scenario, rig=structs.replace(rig, keys=str(folder / rig.keys)))
