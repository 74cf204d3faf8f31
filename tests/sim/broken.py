"""The error for a violated invariant, and the function that raises it."""


class InvariantError(Exception):
    """The product violated an invariant."""

    def __init__(self, name: str, detail: str) -> None:
        super().__init__(f"{name}: {detail}")
        self.name = name
        self.detail = detail


def invariant(holds: bool, name: str, detail: object = "") -> None:
    """Raise `InvariantError` for the invariant `name` unless `holds` is true."""
    if not holds:
        raise InvariantError(name, str(detail))
