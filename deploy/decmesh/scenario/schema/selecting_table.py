"""A table whose main key users tend to set on the table itself, as in `bus = "can"`."""

from typing import Any, ClassVar

from pydantic import model_validator

from decmesh.scenario.schema.strict_table import StrictTable


class SelectingTable(StrictTable):
    """A table that rejects a string in its place, and names the key to set instead."""

    selection: ClassVar[str]
    """The end of the error message, e.g. "the bus with bus.kind"."""

    @model_validator(mode="before")
    @classmethod
    def _is_table(cls, value: Any) -> Any:
        if isinstance(value, str):
            raise ValueError(f"must be a table; select {cls.selection}")  # noqa: TRY004
        return value
