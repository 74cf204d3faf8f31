"""Wording of a violated bound, shared by the errors of options, scenario files and decoding."""

BOUNDS = {
    "gt": ("small", "more than"),
    "ge": ("small", "at least"),
    "lt": ("large", "less than"),
    "le": ("large", "at most"),
    "min_length": ("short", "a length of at least"),
    "max_length": ("long", "a length of at most"),
}
"""The problem and the fix, by the constraint's name in pydantic and msgspec."""


def bound_problem(bound: str, limit: str) -> str:
    """Return the text that follows a value, e.g. `is too small; use at least 1`."""
    problem, fix = BOUNDS[bound]
    return f"is too {problem}; use {fix} {limit}"
