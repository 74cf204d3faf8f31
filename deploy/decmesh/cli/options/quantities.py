"""Times and shares as the values of options. Invalid text raises `typer.BadParameter`."""

from collections.abc import Iterator
from contextlib import contextmanager, suppress

import typer

from protocol.process.durations import seconds
from protocol.process.shares import fraction


@contextmanager
def as_bad_parameter(*errors: type[Exception], option: str | None = None) -> Iterator[None]:
    """Raise these errors as `typer.BadParameter` of an option, with their own message."""
    try:
        yield
    except errors as error:
        raise typer.BadParameter(str(error), param_hint=option) from error


def parse_time(text: str, *, is_short: bool = False) -> float:
    """Parse 0.2 or 200ms into seconds; see `exact_seconds`."""
    with as_bad_parameter(ValueError):
        return seconds(text, is_short=is_short)


def parse_share(text: str, name: str, option: str | None = None) -> float:
    """Parse 0.2 or 20% into a number from 0 to 1."""
    with suppress(ValueError):
        if 0.0 <= (value := fraction(text)) <= 1.0:
            return value
    line = f"invalid {name} {text!r:.40}; expected 0 to 1, or 0% to 100%, e.g. 0.2 or 20%"
    raise typer.BadParameter(line, param_hint=option)


def parse_fraction(text: str | float) -> float:
    """Parse 0.2, 20% or an option's default. The caller checks the range."""
    try:
        return fraction(str(text))
    except ValueError as error:
        raise typer.BadParameter(f"invalid share {text!r:.40}; expected e.g. 0.2 or 20%") from error
