"""Remedies that several commands print."""

LONGER_RUN = "increase run.duration_s (or --duration, if given)"
"""The option conflicts with the key, and a recording does not contain which of them was used."""


def extends_line(built_in: str) -> str:
    """Return the first line of a file that changes a built-in scenario."""
    return f'extends = "{built_in}"'
