"""Wording of the errors in an option's value, which Typer takes from pydantic without the value."""

from typing import Any

from pydantic import ValidationError

SHOWN_MAX = 60
PROBLEMS = {
    "int_parsing": "is not a whole number",
    "int_parsing_size": "is too large",
    "float_parsing": "is not a number",
    "finite_number": "is not a finite number",
    "greater_than": "is too small; use more than {gt}",
    "greater_than_equal": "is too small; use at least {ge}",
    "less_than": "is too large; use less than {lt}",
    "less_than_equal": "is too large; use at most {le}",
}
"""The problem and its fix, by pydantic's type of error."""


def usage_message(error: Any) -> str:
    """Return the text of a usage error, with the value that was typed."""
    message: str = error.format_message()
    if isinstance(error.__cause__, ValidationError):
        for issue in error.__cause__.errors():
            if problem := PROBLEMS.get(issue["type"]):
                value = repr(str(issue["input"])[:SHOWN_MAX])
                plain = f"{value} {problem.format(**issue.get('ctx', {}))}"
                message = message.replace(issue["msg"], plain, 1)
    return message.replace("Value error, ", "")
