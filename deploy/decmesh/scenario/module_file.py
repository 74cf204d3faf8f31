"""Module files: the parameters of one module, independent of any robot.

`python -m decmesh.scenario.module_file FILE TICK_MS` prints the resolved module, for a board
process, which imports no validation library.
"""

import sys
from collections.abc import Sequence
from math import radians
from pathlib import Path
from typing import Annotated, Any, Literal

from pydantic import Field, ValidationError

from decmesh.scenario.formats import CURRENT_FORMAT
from decmesh.scenario.messages.validation_errors import error_lines
from decmesh.scenario.reading import SCENARIOS, explain_error, read_toml
from decmesh.scenario.schema.board_tables import (
    ActuatorTable,
    BoardHardware,
    SensorTable,
    motor_spec,
    sensor_conflicts,
    sensor_spec,
    with_rotor,
)
from decmesh.scenario.schema.segment_tables import SegmentSpecTable, segment_of
from decmesh.scenario.schema.strict_table import StrictTable
from decmesh.scenario.schema.tables import BoardTable, Name, ServoTable, servo_gains
from decmesh.scenario.ticks import ResolutionError, require_whole_ticks
from protocol.process.exit_codes import ExitCode
from protocol.robot.modules import Module, ModuleError, decode_module, encode_module
from protocol.robot.scenario import ScenarioError

MODULES = SCENARIOS / "modules"


class ModuleLinkTable(SegmentSpecTable):
    """The module's segment."""

    name: Name
    """Name of the module in messages and results."""


class ModuleTable(StrictTable):
    """A module file. The keys are those of a `[[board]]` table."""

    controls: Literal["body-sway", "joint-angle", "link-orientation"]
    reference_deg: Annotated[float, Field(ge=-180, le=180)] = 0.0
    lumped_delay_ms: Annotated[float, Field(ge=0, le=10_000)] = 10.0
    imu: bool = True
    link: ModuleLinkTable
    servo: ServoTable = ServoTable()
    sensors: SensorTable = SensorTable()
    actuator: ActuatorTable = ActuatorTable()


def read_module(source: str | dict[str, Any], tick_ms: float, folders: Sequence[Path] = ()) -> str:
    """Resolve a module file, a built-in module's name or a table to the module's line.

    A relative path is looked up in `folders`, then in the working folder. Raises `ModuleError`.
    """
    if isinstance(source, dict):
        return _resolved(source, tick_ms)
    path = _find(source, folders)
    try:
        return _resolved(read_toml(path), tick_ms)
    except ScenarioError as error:
        raise ModuleError(str(error)) from error
    except ModuleError as error:
        raise ModuleError(f"{path}: {explain_error(error, path)}") from error
    except OSError as error:
        raise ModuleError(f"{path}: cannot be read: {error.strerror}") from error
    except ValueError as error:
        raise ModuleError(f"{path}: invalid TOML: {error}") from error


def _find(source: str, folders: Sequence[Path]) -> Path:
    built_in = {path.stem: path for path in MODULES.glob("*.toml")}
    if source in built_in:
        return built_in[source]
    for folder in (*folders, Path()):
        try:
            if (folder / source).is_file():
                return folder / source
        except OSError:  # E.g. a name that is too long.
            break
    names = ", ".join(sorted(built_in))
    raise ModuleError(f"{source[:200]}: no such file; give a TOML file or one of {names}")


def _reject_board_keys(tree: dict[str, Any]) -> None:
    """Report a key that only a `[[board]]` table has as a limit, not as a misspelling."""
    for key in tree:
        if key in BoardTable.model_fields and key not in ModuleTable.model_fields:
            problem = "cannot be emulated" if key == "mcu" else "does not support this key"
            raise ModuleError(f"{key}: a module {problem}; remove the key, or use a [[board]]")


def _resolved(tree: dict[str, Any], tick_ms: float) -> str:
    _reject_board_keys(tree)
    try:
        table = ModuleTable.model_validate(tree)
    except ValidationError as error:
        raise ModuleError("; ".join(list(error_lines(error, ModuleTable))[:5])) from error
    if not table.imu:
        raise ModuleError("imu: a module ends a branch, so it must carry an IMU; set imu = true")
    for conflict in sensor_conflicts("sensors", BoardHardware(imu=True, sensors=table.sensors)):
        raise ModuleError(conflict)
    try:
        delay_ticks = require_whole_ticks(table.lumped_delay_ms, tick_ms, "lumped_delay_ms")
    except ResolutionError as error:
        raise ModuleError(str(error)) from error
    segment = segment_of(table.link, "portable")  # Every host must resolve the same line.
    module = Module(
        name=table.link.name,
        controls=table.controls,
        reference_rad=radians(table.reference_deg),
        lumped_delay_ticks=delay_ticks,
        link=with_rotor(segment, table.actuator),
        servo=servo_gains(table.servo, CURRENT_FORMAT),
        sensors=sensor_spec(table.sensors),
        actuator=motor_spec(table.actuator),
    )
    try:
        line = encode_module(module)
    except ValueError as error:
        raise ModuleError(f"a value is not a finite number: {error}") from error
    return encode_module(decode_module(line))


if __name__ == "__main__":
    try:
        print(read_module(sys.argv[1], float(sys.argv[2])))
    except ModuleError as problem:
        print(problem, file=sys.stderr)
        sys.exit(ExitCode.BAD_INPUT)
