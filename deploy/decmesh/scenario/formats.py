"""Versions of the scenario file format.

In format 1, `gravity_weight` multiplies K_p; in format 2, it multiplies m g h. Only boards are
affected, so the format follows the file that lists them as `[[board]]`.
"""

from collections.abc import Mapping
from typing import Any

FIRST_FORMAT = 1
CURRENT_FORMAT = 2


def supported_format(value: object) -> object:
    """Return `value` if it is a known format number. Raises ValueError."""
    if type(value) is not int or value < FIRST_FORMAT:
        raise ValueError(
            f"invalid value {value!r:.40}; expected {FIRST_FORMAT} or {CURRENT_FORMAT}"
        )
    if value > CURRENT_FORMAT:
        raise ValueError(f"{value} is newer than format {CURRENT_FORMAT}; upgrade decmesh")
    return value


def inherited_format(base: Mapping[str, Any], extension: Mapping[str, Any]) -> int | None:
    """Return the declared format of the boards when `extension` extends `base`, if any."""
    declared: int | None = extension.get("format")
    return declared if isinstance(extension.get("board"), list) else base.get("format", declared)
