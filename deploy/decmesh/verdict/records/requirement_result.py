"""The result of one requirement in one run."""

from typing import Any, NamedTuple, Self

from decmesh.verdict.records.judgement import Status
from decmesh.verdict.records.kinds import Category


class Comparison(NamedTuple):
    """The value of a measure, compared with its limit."""

    requirement: str
    """The requirement, e.g. `leader_p99_ms <= 5`."""
    measure: str
    """Name of the measure."""
    operator: str
    """`<`, `<=`, `==`, `!=`, `>=` or `>`."""
    limit: float
    """The number with which the value is compared."""
    value: float | None
    """Value of the measure; None if it is undefined. In JSON, an infinite value is null too."""
    infinite: bool
    """Whether the value is infinite, because elections failed or the body is never calm."""
    met: bool
    """Whether the value satisfies the requirement; false if it is undefined. It is true without a
    value if the elections or a time range cannot decide it, so read `status` too."""
    message: str
    """One line for the user; the wording may change between releases."""


class RequirementResult(Comparison):
    """One requirement, judged on one run.

    Programs unpack the eight fields of the tuple, so `status` is an attribute beside them.
    """

    caveat: Category | None = None
    """Why a value that meets the requirement is no evidence."""

    def __new__(cls, *values: Any, status: str | None = None, **fields: Any) -> Self:
        """Accept the fields, or the keys of an entry of `summary.json`."""
        result = super().__new__(cls, *values, **fields)
        if status == Status.INCONCLUSIVE:
            result.caveat = Category.UNTESTED
        return result

    def _replace(self, **fields: Any) -> Self:
        """Return a copy with other fields. It keeps the `caveat`, which is no field."""
        result = super()._replace(**fields)
        result.caveat = self.caveat
        return result

    @property
    def status(self) -> Status:
        """`pass`, `fail`, or `inconclusive` if it is met but the run does not confirm it."""
        if not self.met:
            return Status.FAIL
        return Status.PASS if self.caveat is None else Status.INCONCLUSIVE

    @property
    def is_unjudged(self) -> bool:
        """Whether the elections or a time range give no value that meets or violates it."""
        return self.met and self.value is None

    @property
    def fails_gate(self) -> bool:
        """Whether it is violated, or met by a value that does not test it."""
        return not self.met or self.caveat is Category.UNCONFIRMED

    def with_caveat(self, caveat: Category, objection: str) -> Self:
        """Return this result with an objection, which makes it inconclusive if it is met."""
        result = self._replace(message=f"{self.message}, but {objection}")
        result.caveat = caveat
        return result

    def without_value(self, caveat: Category, objection: str) -> Self:
        """Return an inconclusive result, whatever the value was."""
        message = f"{self.requirement} is inconclusive: {objection}"
        result = self._replace(value=None, infinite=False, met=True, message=message)
        result.caveat = caveat
        return result

    def as_json(self) -> dict[str, Any]:
        """Return the entry of `summary.json`."""
        value = None if self.infinite else self.value
        return self._asdict() | {"value": value, "status": self.status.value}
