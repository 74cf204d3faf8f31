"""Lines of the result that break only between their clauses, so that no figure loses its unit."""

from collections.abc import Iterable

COLUMNS_MAX = 67
"""The room beside the label of a row in a terminal of 80 columns."""


def packed(clauses: Iterable[str], separator: str, columns: int = COLUMNS_MAX) -> list[str]:
    """Join the clauses that are not empty, as far as they fit on a line."""
    lines: list[str] = []
    for clause in filter(None, clauses):
        if lines and len(joined := f"{lines[-1]}{separator}{clause}") <= columns:
            lines[-1] = joined
        else:
            lines.append(clause)
    return lines
