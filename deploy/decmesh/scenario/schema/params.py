"""The `params` tables of a scenario: keyword arguments for controllers and election rules."""

import re
from math import isfinite
from typing import Annotated, Any

from pydantic import AfterValidator

from decmesh.scenario.problems import KeysError
from module_agent.custom.program import COMMAND, FOLDER
from protocol.robot.scenario import PARAM_LENGTH_MAX, PARAM_NAME_PATTERN, PARAMS_MAX, Params
from protocol.robot.settings import PATH_LENGTH_MAX


def checked_params(table: dict[str, Any]) -> Params:
    """Validate a table and convert its lists to tuples of floats. Raises ValueError."""
    if len(table) > PARAMS_MAX:
        raise ValueError(f"{len(table)} parameters exceed the limit of {PARAMS_MAX}")
    for name, value in table.items():
        if re.match(PARAM_NAME_PATTERN, name) is None:
            raise KeysError(f"invalid parameter name {name!r:.40}; use a Python identifier", name)
        has_paths = name in (COMMAND, FOLDER) and isinstance(value, str)
        length_max = PATH_LENGTH_MAX if has_paths else PARAM_LENGTH_MAX
        if isinstance(value, str | list | tuple) and len(value) > length_max:
            raise KeysError(f"{name} has length {len(value)}; the limit is {length_max}", name)
        numbers = value if isinstance(value, list | tuple) else [value]
        if not (isinstance(value, str | bool) or all(map(_is_number, numbers))):
            raise KeysError(
                f"{name} must be a finite number, a boolean, a string or a list of numbers"
                f" (got {value!r:.40})",
                name,
            )
        if numbers is value and (rounded := [n for n in numbers if float(n) != n]):
            raise KeysError(
                f"{name} contains {rounded[0]}, which a list would round because it holds floats;"
                " give that integer a parameter of its own",
                name,
            )
    return {
        name: tuple(map(float, value)) if isinstance(value, list | tuple) else value
        for name, value in table.items()
    }


def are_valid(table: dict[str, Any]) -> bool:
    """Return whether `checked_params` accepts a table."""
    try:
        checked_params(table)
    except ValueError:
        return False
    return True


def _is_number(value: Any) -> bool:
    return abs(value) < 2**63 if type(value) is int else type(value) is float and isfinite(value)


ParamsTable = Annotated[dict[str, Any], AfterValidator(checked_params)]
