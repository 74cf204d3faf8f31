"""The files that custom code names by a path which a copy of its folder does not redirect.

Such a path is absolute, or begins with `~/`, `../` or a hidden folder. It counts if it is a whole
string in the code's own file, in a script of a program's command or in `params`, or an argument of
that command. Computed paths, and those in headers and helper modules, are not found.
"""

import os
import re
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from pathlib import Path
from types import FunctionType

from decmesh.scenario.user_code.program_command import SCRIPT_SUFFIXES, named_files
from decmesh.user_files.protected_files import DEVICE_FOLDERS, own_reads
from module_agent.custom.program import COMMAND, split_command
from protocol.robot.scenario import Scenario

PATHS_MAX = 100
"""A run holds a descriptor for each path."""
_QUOTED_PATH = re.compile(
    r"""
    (?<=["'`]) (?:file:|sqlite:///)?
    ( (?:/|~/|\.[^/"'`\s]+/) [^"'`?\n\0]+ )
    (?=["'`?])
    """,
    re.VERBOSE,
)
"""A string with a path, or with the URI of a database."""


def named_paths(scenario: Scenario, classes: Iterable[type] = ()) -> list[Path]:
    """Return the resolved paths, which need not exist. `classes` may have no source file."""
    if not scenario.rig.sources:
        return []
    params = repr([scenario.election.params, *(board.params for board in scenario.boards)])
    sources = map(_text, map(Path, scenario.rig.sources.values()))
    constants = repr([value for each in classes for value in _constants(each)])
    paths = list(_paths([params, constants, *sources], Path()))
    for argv, folder in programs(scenario):
        scripts = (file for file in named_files(argv, folder) if file.suffix in SCRIPT_SUFFIXES)
        words = [word for word in argv[1:] if word != sys.executable]
        arguments = repr([*words, *(word.partition("=")[2] for word in words)])
        paths += _paths([params, arguments, *map(_text, scripts)], folder)
    return list(dict.fromkeys(paths))[:PATHS_MAX]


def programs(scenario: Scenario) -> Iterator[tuple[list[str], Path]]:
    """Yield the command and the folder of each JSON program."""
    laws = [(board.controller, board.params) for board in scenario.boards]
    for code, params in (*laws, (scenario.election.rule, scenario.election.params)):
        if code and code.is_program and (source := scenario.rig.sources.get(code.sha256)):
            yield split_command(str(params[COMMAND])), Path(source).parent


def _paths(texts: Iterable[str], folder: Path) -> Iterator[Path]:
    for text in texts:
        for name in _QUOTED_PATH.findall(text):
            with suppress(OSError, RuntimeError):  # The working folder or the home may be missing.
                if not name.startswith(DEVICE_FOLDERS):
                    yield (folder / Path(name).expanduser()).resolve()


def _text(source: Path) -> str:
    with suppress(OSError), own_reads():  # A JSON program and a class of a notebook have no file.
        return os.fsdecode(source.read_bytes())
    return ""


def _constants(owner: type) -> Iterator[str]:
    """Yield the strings and paths among a class's attributes, literals and global variables."""
    values = [value for base in owner.__mro__ for value in vars(base).values()]
    for method in [value for value in values if isinstance(value, FunctionType)]:
        code = method.__code__
        values += *code.co_consts, *(method.__defaults__ or ())
        values += map(method.__globals__.get, code.co_names)
    return (str(value) for value in values if isinstance(value, str | Path))
