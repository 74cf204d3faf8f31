"""The command of a JSON program: its folder, the files that it names, and its errors.

Nothing here starts the program.
"""

import os
import re
import shlex
import shutil
from collections.abc import Mapping, Sequence
from hashlib import sha256
from pathlib import Path
from typing import Any

from module_agent.custom.program import COMMAND, FOLDER, REFERENCE, split_command
from module_agent.firmware.config import ProgramSource
from protocol.process.streams import one_line

SCRIPT_SUFFIXES = frozenset({
    ".cjs", ".exs", ".go", ".java", ".jl", ".js", ".lua", ".m", ".mjs", ".php", ".pl", ".py", ".R",
    ".rb", ".sh", ".ts",
})  # fmt: skip
_QUOTED = re.compile(r"""\\.|'[^']*'|"(?:\\.|[^"\\])*\"""", re.DOTALL)
SET_COMMAND = 'set params.command, e.g. to "node agent.js"'
_SHELL_OPERATOR = re.compile(r"[|&;<>`]+|\$\(")
_ASSIGNMENT = re.compile(r"[A-Za-z_]\w*=")
_BUILT_IN = Path(__file__).parents[2] / "scenarios"


def program_source(command: str, folder: Path, *, copy: int = 0) -> ProgramSource:
    """Identify a program by its command. `copy` numbers the folders that have the same command."""
    digest = sha256(ascii((REFERENCE, command, copy)).encode()).hexdigest()
    return ProgramSource(REFERENCE, str(folder / "program"), digest)


def program_folder(params: Mapping[str, Any], folders: Sequence[Path]) -> Path:
    """Return the working folder of a program, given the folders of its scenario's files.

    A file's command already has its folder. One from `--set` or a script runs in the first of the
    scenario's folders and the working directory that has a file which it names.
    """
    if FOLDER in params:
        return Path(os.path.realpath(params[FOLDER]))
    candidates = [*(folder for folder in folders if folder != _BUILT_IN), Path()]
    words = [word for word in split_command(params[COMMAND]) if not Path(word).is_absolute()]
    found = (folder for folder in candidates if named_files(words, folder))
    return next(found, candidates[0]).resolve()


def named_files(argv: Sequence[str], folder: Path) -> list[Path]:
    """Return the files in a command, including those in options such as `--gains=FILE`."""
    names = dict.fromkeys(name for word in argv for name in (word, word.partition("=")[2]))
    return [folder / name for name in names if os.path.isfile(folder / name)]  # noqa: PTH113 - never raises


def params_problem(params: Mapping[str, Any], set_command: str = SET_COMMAND) -> str | None:
    """Return why the parameters name no program, or None. `set_command` is the remedy."""
    command, folder = params.get(COMMAND), params.get(FOLDER, "")
    if not isinstance(command, str) or not command.strip():
        got = f" (got {command!r:.40})" if COMMAND in params else ""
        return f"needs a command as one string{got}; {set_command}"
    if not isinstance(folder, str) or "\0" in folder:
        return f"invalid folder {folder!r:.40}; expected a path"
    try:
        split_command(command)
    except ValueError as error:
        return f"invalid command {command!r:.80}: {str(error).lower()}; quote it as in a shell"
    if operator := _SHELL_OPERATOR.search(_QUOTED.sub(" ", command)):
        fix = f"write sh -c {shlex.quote(command)}"
        return one_line(f"invalid command {command!r:.80}: {operator[0]} needs a shell; {fix}")
    return f"invalid command {command!r:.80}; remove the NUL character" if "\0" in command else None


def command_problem(params: Mapping[str, Any], folders: Sequence[Path]) -> str | None:
    """Return why the program cannot be started on this machine, or None."""
    if problem := params_problem(params):
        return problem
    argv = split_command(params[COMMAND])
    problem = _missing_file(argv, program_folder(params, folders))
    if problem and _ASSIGNMENT.match(argv[0]):
        problem = f"{argv[0]} sets a variable only in a shell; put env before it"
    return problem and one_line(f"cannot start {params[COMMAND]!r:.80}: {problem}")


def _missing_file(argv: Sequence[str], folder: Path) -> str | None:
    name, file = argv[0], folder / argv[0]
    if not os.path.isdir(folder):  # noqa: PTH112 - never raises
        return f"{folder} is not a folder; correct params.folder"
    if "/" not in name and shutil.which(name) is None:
        fix = f"write ./{name}" if named_files([name], folder) else "install it, or give its path"
        return f"{name or 'its first word'} is not in PATH; {fix}"
    if "/" in name and not os.path.isfile(file):  # noqa: PTH113 - never raises
        return f"{file} not found; build it, or correct the path"
    if "/" in name and not os.access(file, os.X_OK):
        return f"{file} is not executable; run chmod +x on it, or put its interpreter first"
    # Only an interpreter's first argument is certain to be an input.
    script = argv[1] if len(argv) > 1 and ("/" not in name or Path(name).is_absolute()) else ""
    is_script = Path(script).suffix in SCRIPT_SUFFIXES and not script.startswith("-")
    if is_script and not os.path.exists(folder / script):  # noqa: PTH110 - never raises
        return f"{script} not found in {folder}; put it there, or correct the path"
    return None


def hides_adapter(module: Path, params: Mapping[str, Any]) -> bool:
    """Return whether the user's `program.py` is the program itself. Importing it would hang."""
    if params_problem(params) or re.search(rb"\bclass Program\b", module.read_bytes()):
        return False
    return any(map(module.samefile, named_files(split_command(params[COMMAND]), module.parent)))
