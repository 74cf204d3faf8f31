"""The resolution of controllers in C or C++, such as `servo.c:torque_nm`.

Like the source of a step board, such a controller is identified by the content of its file and
headers, and by its build keys. The folder in its reference is not part of the digest.
"""

from collections.abc import Mapping, Sequence
from pathlib import Path

from msgspec.structs import replace

from decmesh.scenario.schema.tables import BoardTable
from decmesh.scenario.user_code.controllers import is_compiled
from decmesh.scenario.user_code.step_firmware import step_build
from module_agent.firmware.config import Source
from module_agent.mcu.cores import McuError
from module_agent.step.sources import read_sources
from protocol.robot.scenario import BoardSettings, ConflictError, CustomClass
from protocol.robot.step import rounded_param_problems


def with_compiled_controllers(
    boards: Sequence[BoardSettings], tables: Sequence[BoardTable], sources: Mapping[str, Source]
) -> tuple[list[BoardSettings], dict[str, Source]]:
    """Give each controller in C its hash and build, and key its source by `CustomClass.module`.

    Raises `ConflictError`.
    """
    resolved = list(boards)
    used = {key: source for key, source in sources.items() if not is_compiled(source)}
    for index, (board, table) in enumerate(zip(boards, tables, strict=True)):
        if board.controller and is_compiled(source := sources[board.controller.reference]):
            if problem := next(rounded_param_problems(board.params), None):
                raise ConflictError(f"board.{board.joint}.params: {problem}")
            controller = _identified(source, table)
            resolved[index], used[controller.module] = replace(board, controller=controller), source
    return resolved, used


def _identified(source: Source, board: BoardTable) -> CustomClass:
    from module_agent.step.build import source_sha256  # noqa: PLC0415 - keeps other robots fast

    file, function = Path(source.path), source.reference.partition(":")[2]
    build = replace(step_build(board, file.parent), servo=function)
    try:
        sha256 = source_sha256(read_sources(file, build), board.mcu.core if board.mcu else None)
    except McuError as error:
        raise ConflictError(f"board.{board.joint}.controller: {error}") from None
    return CustomClass(reference=f"{file.name}:{function}", sha256=sha256, build=build)
