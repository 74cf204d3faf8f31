"""Notes and warnings of an import, collected by kind."""

from collections.abc import Container, Iterable

from protocol.counts import first_names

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

    def lines(self, only: Container[str] | None = None) -> tuple[str, ...]:
        """Return one line for each statement that has names, or `only` for some statements."""
        return tuple(
            f"{statement}: {first_names(list(names), NAMES_MAX)}"
            for statement, names in self._names.items()
            if names and (only is None or statement in only)
        )
