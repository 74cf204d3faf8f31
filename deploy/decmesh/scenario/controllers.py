"""Controllers from outside: where their files are, and whether they fit through their doors.

Rule 1: a controller that cannot work is found before anything is started, with file and key of the
        scenario that names it. To find out, its file is executed in a process of its own (`trial`),
        but no controller is made.
Rule 2: whoever reads a scenario may forbid that; then it is only known where the file is.

`my_module:MyServo` means the class `MyServo` of `my_module.py`, which lies beside the scenario, or
beside one that it extends, or in the working folder, or where Python finds it by itself.
"""

import hashlib
import re
import sys
from collections.abc import Callable, Iterator, Sequence
from importlib.machinery import PathFinder
from pathlib import Path
from typing import Annotated, Any, NamedTuple

from pydantic import AfterValidator

from decmesh.scenario.class_objects import replace_classes, source_of
from decmesh.scenario.controller_check import ControllerInterface, interface_problem, misfit
from decmesh.scenario.params import are_valid
from decmesh.scenario.settings import hint
from module_agent.custom.parameters import parameter_problem
from module_agent.firmware.config import Source
from module_agent.firmware.protocols import PROTOCOLS, NodeConfig


def _reference(text: str) -> str:
    if re.fullmatch(r"([A-Za-z_]\w*\.)*[A-Za-z_]\w*:[A-Za-z_]\w*", text) is None:
        raise ValueError(f"invalid class reference {text!r}; expected e.g. my_module:MyClass")
    return text


def _protocol(text: str) -> str:
    return _reference(text) if ":" in text else text  # `find` reports an unknown name.


def _of_boards(named: Any) -> Any:
    match named:
        case str():
            _reference(named)
        case dict() if all(isinstance(reference, str) for reference in named.values()):
            for reference in named.values():
                _reference(reference)
        case _:
            raise ValueError(
                "must be a class, such as my_module:MyServo, or a table with one for each joint"
            )
    return named


Reference = Annotated[str, AfterValidator(_reference)]
"""A class in a file of the user's own, such as `my_module:MyServo`."""
ProtocolOrReference = Annotated[str, AfterValidator(_protocol)]
"""The name of a built-in election protocol, or a `Reference`."""
ControllerOfBoards = Annotated[Any, AfterValidator(_of_boards)]
"""One class for all boards, or one each for some joints."""


SERVO, ELECTION = ControllerInterface("torque_nm", "seen"), ControllerInterface("vote", "now")


class Controllers(NamedTuple):
    """What a scenario names, and what is wrong with it."""

    sources: dict[str, Source]
    """By reference, such as `my_module:MyServo`."""
    complaints: list[str]
    """Each as `path: reason`."""


MayImport = Callable[[Source], bool]
"""Whether a file that is about to be executed may be."""


class _Use(NamedTuple):
    """One use of a custom class in a scenario."""

    path: str
    """The key that names it."""
    reference: str
    interface: ControllerInterface
    params: dict[str, Any]


def find(tree: dict[str, Any], folders: Sequence[Path], may_import: MayImport) -> Controllers:
    """Find and check every class that a scenario names, even if it has other errors.

    Class objects in `tree` are replaced by their references. Raises `ScenarioError`.
    """
    objects = replace_classes(tree)
    found = Controllers({}, [*_strangers(tree), *_protocol_problems(tree), *_unused_params(tree)])
    tried: dict[tuple[Source, ControllerInterface, str], str | None] = {}
    for path, reference, door, params in _uses(tree):
        if reference in objects:
            found.sources[reference] = source_of(reference, objects[reference])
            if problem := interface_problem(objects[reference], door, params):
                found.complaints.append(f"{path}: {objects[reference].__name__}: {problem}")
            continue
        module, _, _name = reference.partition(":")
        file = _file(module, [*folders, Path.cwd()])
        if file is None:
            where = ", ".join(map(str, dict.fromkeys(folders)))
            found.complaints.append(
                f"{path}: {module.replace('.', '/')}.py not found in {where}, the working"
                " directory or the Python path"
            )
            continue
        source = Source(reference, str(file), hashlib.sha256(file.read_bytes()).hexdigest())
        found.sources[reference] = source
        key = source, door, repr(params)
        if key not in tried:
            usable = may_import(source) and are_valid(params)
            tried[key] = misfit(source, door, params) if usable else None
        if tried[key] is not None:
            found.complaints.append(f"{path}: {tried[key]}")
    return found._replace(complaints=list(dict.fromkeys(found.complaints)))


def reference_for(joint: str, own: str | None, common: Any) -> str | None:
    """Which controller a board has: its own, or what is said for its joint, or for all."""
    found: str | None = own or (common.get(joint) if isinstance(common, dict) else common)
    return found


def _uses(tree: dict[str, Any]) -> Iterator[_Use]:
    """Yield every use of a custom class, with the parameters that it gets there."""
    election = _table(tree, "election")
    uses = [
        *_servo_uses(tree),
        *(
            _Use(f"election.{key}", election[key], ELECTION, _table(election, "params"))
            for key in ("rule", "protocol")
            if key in election
        ),
    ]
    return (one for one in uses if isinstance(one.reference, str) and one.reference.count(":") == 1)


def _servo_uses(tree: dict[str, Any]) -> Iterator[_Use]:
    common, shared = tree.get("controller"), _table(tree, "params")
    unused = (
        {f"controller.{joint}": one for joint, one in common.items()}
        if isinstance(common, dict)
        else {"controller": common}
    )
    defaults = dict(unused)
    for i, board in _boards(tree):
        params = shared | _table(board, "params")
        path = f"controller.{board.get('joint')}" if isinstance(common, dict) else "controller"
        if "controller" in board:
            yield _Use(f"board.{i}.controller", board["controller"], SERVO, params)
        elif defaults.get(path) is not None:
            unused.pop(path, None)
            yield _Use(path, defaults[path], SERVO, params)
    yield from (_Use(path, one, SERVO, shared) for path, one in unused.items() if one is not None)


def _unused_params(tree: dict[str, Any]) -> Iterator[str]:
    common, any_custom = tree.get("controller"), False
    for i, board in _boards(tree):
        custom = reference_for(str(board.get("joint")), board.get("controller"), common)
        any_custom = any_custom or bool(custom)
        if board.get("params") and not custom:
            yield (
                f"board.{i}.params: only a custom controller takes parameters; set"
                f" board.{i}.controller, or use board.{i}.servo for the built-in one"
            )
    if tree.get("params") and not any_custom:
        yield "params: no board has a custom controller; for the election, use election.params"


def _protocol_problems(tree: dict[str, Any]) -> Iterator[str]:
    """Check the choice of protocol, and the parameters of a built-in one."""
    election = _table(tree, "election")
    name, params = election.get("protocol", "max-consensus"), _table(election, "params")
    if "rule" in election:
        if "protocol" in election:
            yield "election.protocol: cannot be combined with election.rule; remove one of them"
    elif isinstance(name, str) and name.count(":") != 1:
        if name not in PROTOCOLS:
            known = hint(name, [*PROTOCOLS, "my_module:MyRule"])
            yield f"election.protocol: unknown protocol {name!r:.40}; {known}"
        elif params and are_valid(params) and (problem := _built_in_problem(name, params)):
            yield f"election.params: {name}: {problem}"


def _built_in_problem(name: str, params: dict[str, Any]) -> str | None:
    problem = parameter_problem(PROTOCOLS[name], params)
    if problem is None:
        try:
            PROTOCOLS[name](NodeConfig(0, 1, ()), **params)
        except ValueError as error:
            return str(error)
    return problem


def _table(tree: dict[str, Any], key: str) -> dict[str, Any]:
    """Return a nested table, or an empty one if it is missing or invalid."""
    table = tree.get(key)
    return table if isinstance(table, dict) else {}


def _boards(tree: dict[str, Any]) -> list[tuple[int, dict[str, Any]]]:
    boards = tree.get("board")
    listed = enumerate(boards if isinstance(boards, list) else [])
    return [(i, board) for i, board in listed if isinstance(board, dict)]


def _strangers(tree: dict[str, Any]) -> Iterator[str]:
    """Joints that have a controller but are none of the body's."""
    boards, common = tree.get("board"), tree.get("controller")
    if isinstance(common, dict) and isinstance(boards, list):
        joints = [board.get("joint") for board in boards if isinstance(board, dict)]
        for joint in common:
            if joint not in joints:
                known = ", ".join(map(str, joints))
                yield f"controller.{joint}: unknown joint; choose from {known}"


def _file(module: str, folders: Sequence[Path]) -> Path | None:
    """The file of a module: in one of the folders, or where Python would import it from."""
    for folder in folders:
        path = folder.joinpath(*module.split(".")).with_suffix(".py")
        if path.is_file():
            return path.resolve()
    places: Sequence[str] | None = sys.path
    parts, spec = module.split("."), None
    for end in range(len(parts)):
        spec = PathFinder.find_spec(".".join(parts[: end + 1]), places)
        if spec is None:
            return None
        places = spec.submodule_search_locations
    origin = "" if spec is None else spec.origin or ""
    return Path(origin) if origin.endswith(".py") else None
