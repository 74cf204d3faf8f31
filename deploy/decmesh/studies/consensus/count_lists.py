"""The syntax of `--boards` and `--rounds`: whole numbers and ranges, separated by commas.

    3,5,10      a list
    3:6         3, 4, 5 and 6
    10:50:20    10, 30 and 50
    2:16:x2     2, 4, 8 and 16; values between whole numbers are rounded

The ranges are those of `study --vary`, except that the step is 1 by default.
"""

from collections.abc import Callable

from decmesh.option_names import spelled
from decmesh.studies.study.design import range_steps


def parse_counts(text: str, option: str, warn: Callable[[str], None] = lambda _: None) -> list[int]:
    """Return the values without duplicates. Raises ValueError.

    `warn` receives a line for each range whose step leaves only one value.
    """
    problems: list[str] = []
    try:
        items = [_values(item, problems.append) for item in text.split(",")]
    except ValueError as error:
        raise ValueError(spelled(option, error)) from error  # The error starts with the value.
    for problem in problems:
        warn(f"warning: {spelled(option)}: {problem}")
    return list(dict.fromkeys(count for counts in items for count in counts))


def _values(item: str, warn: Callable[[str], None]) -> list[int]:
    invalid = ValueError(
        f"{item!r:.40} is invalid; expected whole numbers or ranges, e.g. 3,5,10 or 3:12:3"
    )
    parts = [part.strip() for part in item.split(":")]
    is_geometric = len(parts) > 2 and parts[-1].startswith("x")  # noqa: PLR2004 - LOW:HIGH:xFACTOR
    try:
        whole = [int(part) for part in (parts[:-1] if is_geometric else parts)]
    except ValueError:
        raise invalid from None
    if len(parts) == 1:
        return whole
    if not (steps := range_steps(":".join(parts), default_step="1", warn=warn)):
        raise invalid
    return [round(float(step)) for step in steps]
