"""What the hunt is for."""


class InvariantError(Exception):
    """The product did what a law forbids."""

    def __init__(self, law: str, detail: str) -> None:
        super().__init__(f"{law}: {detail}")
        self.law = law
        self.detail = detail


def law(holds: bool, name: str, detail: object = "") -> None:
    """Raise `InvariantError` unless it holds."""
    if not holds:
        raise InvariantError(name, str(detail))
