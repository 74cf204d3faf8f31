"""Notes and warnings of an import, collected by kind."""

from collections.abc import Iterable

NAMES_MAX = 40
"""A line lists this many names and counts the rest."""


class DiagnosticGroups:
    """Names of parts, grouped by the statement that applies to them."""

    def __init__(self) -> None:
        self._names: dict[str, dict[str, None]] = {}

    def add(self, statement: str, names: Iterable[str]) -> None:
        """Record that `output` applies to `names`, which may be empty."""
        self._names.setdefault(statement, {}).update(dict.fromkeys(names))

    def __contains__(self, statement: str) -> bool:
        return bool(self._names.get(statement))

    def lines(self) -> tuple[str, ...]:
        """Return one line for each statement that has names."""
        return tuple(
            f"{statement}: {_listed(list(names))}"
            for statement, names in self._names.items()
            if names
        )


def _listed(names: list[str]) -> str:
    more = f" and {len(names) - NAMES_MAX} more" if len(names) > NAMES_MAX else ""
    return ", ".join(names[:NAMES_MAX]) + more
