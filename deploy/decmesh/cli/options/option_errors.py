"""Wording of Typer's usage errors, which lack the typed value and the fix."""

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
SETTINGS = {
    "--duration": "run.duration_s=2",
    "--loss": "link.loss=0.1",
    "--delay": "link.delay_ms=5",
    "--link-trace": "link.trace=ping.log",
    "--seed": "run.seed=2",
    "--allow": """'allow=["chatter"]'""",
}
"""An example of the `--set` that can replace each option of `decmesh run`."""


def usage_message(error: Any) -> str:
    """Return the text of a usage error, with the value that was typed."""
    message: str = error.format_message()
    if isinstance(error.__cause__, ValidationError):
        for issue in error.__cause__.errors():
            if problem := PROBLEMS.get(issue["type"]):
                value = repr(str(issue["input"])[:SHOWN_MAX])
                plain = f"{value} {problem.format(**issue.get('ctx', {}))}"
                message = message.replace(issue["msg"], plain, 1)
    return message.replace("Value error, ", "") + _setting_hint(error)


def _setting_hint(error: Any) -> str:
    """Name the key for an option that the command lacks, if it has `--set`."""
    option = getattr(error, "option_name", "")
    if option not in SETTINGS or error.ctx is None:
        return ""
    flags = {flag for parameter in error.ctx.command.params for flag in parameter.opts}
    has_only_key = "--set" in flags and option not in flags
    return f"; pass the value to its key, e.g. --set {SETTINGS[option]}" if has_only_key else ""
