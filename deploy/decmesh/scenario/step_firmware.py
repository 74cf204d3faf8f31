"""The keys that make a step board: `source`, or an `mcu.elf` without a mailbox."""

import hashlib
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from decmesh.scenario.tables import BoardTable
from module_agent.mcu.cores import ELF_MAGIC, McuError
from module_agent.mcu.mailbox import MAILBOX_SYMBOL
from module_agent.step.sources import read_sources
from protocol.robot.scenario import ConflictError
from protocol.robot.step import StepSpec, rounded_param_problems

SYMBOL_TABLE, MAILBOX_NAME = b".symtab\0", f"{MAILBOX_SYMBOL}\0".encode()


def resolve_firmware_paths(tree: dict[str, Any], folder: Path) -> None:
    """Make `source` and `mcu.elf` absolute while the scenario file's folder is known."""
    boards = tree.get("board")
    for board in boards if isinstance(boards, list) else []:
        mcu = board.get("mcu") if isinstance(board, dict) else None
        for table, key in ((board, "source"), (mcu, "elf")):
            if isinstance(table, dict) and isinstance(table.get(key), str) and table[key]:
                table[key] = str((folder / table[key]).absolute())


def firmware_path(board: BoardTable) -> str | None:
    """Return the path of a board's custom ELF file, or else of its source."""
    return _elf(board) or board.source


def step_spec(board: BoardTable) -> StepSpec | None:
    """Identify the firmware of a step board that has no conflicts; None for any other board."""
    spec = _identified(board)
    if spec is not None and (problem := next(rounded_param_problems(board.params), None)):
        raise ConflictError(f"board.{board.joint}.params: {problem}")
    return spec


def _identified(board: BoardTable) -> StepSpec | None:
    if (path := firmware_path(board)) is None:
        return None
    if _elf(board) is None:
        from module_agent.step.build import source_sha256  # noqa: PLC0415 - keeps other robots fast

        try:
            core = board.mcu.core if board.mcu else None
            return StepSpec("source", source_sha256(read_sources(Path(path)), core))
        except McuError as error:  # An editor may be replacing the file.
            raise ConflictError(f"board.{board.joint}.source: {error}") from None
    elf = Path(path).read_bytes()
    # A file that is not an ELF with symbols is rejected, with the reason, when it is loaded.
    if not elf.startswith(ELF_MAGIC) or SYMBOL_TABLE not in elf or MAILBOX_NAME in elf:
        return None
    return StepSpec("elf", hashlib.sha256(elf).hexdigest())


def source_conflicts(boards: Sequence[BoardTable]) -> Iterator[str]:
    """Yield an error for each source that cannot be read or does not suit its board."""
    for board in boards:
        if board.source is None or _elf(board):
            continue
        key = f"board.{board.joint}"
        try:
            script = read_sources(Path(board.source)).linker_script
        except McuError as error:
            yield f"{key}.source: {error}"
            continue
        if script is not None and board.mcu is None:
            yield (
                f"{key}.source: {board.source} has the linker script {script}, so it cannot run on"
                f" the host; set {key}.mcu.core, or name a .c file"
            )


def _elf(board: BoardTable) -> str | None:
    return board.mcu.elf if board.mcu else None
