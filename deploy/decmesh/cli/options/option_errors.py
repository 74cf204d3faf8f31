"""Wording of the errors in an option's value, which Typer takes from pydantic without the value."""

from typing import Any

from pydantic import ValidationError

from protocol.robot.bound_errors import bound_problem

SHOWN_MAX = 60
PROBLEMS = {
    "int_parsing": "is not a whole number",
    "int_parsing_size": "is too large",
    "float_parsing": "is not a number",
    "finite_number": "is not a finite number",
    "greater_than": bound_problem("gt", "{gt}"),
    "greater_than_equal": bound_problem("ge", "{ge}"),
    "less_than": bound_problem("lt", "{lt}"),
    "less_than_equal": bound_problem("le", "{le}"),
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
