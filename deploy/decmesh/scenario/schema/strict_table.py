"""The base class of the tables of a scenario file."""

from pydantic import BaseModel, ConfigDict


class StrictTable(BaseModel):
    """A TOML table that rejects unknown keys and does not convert strings to numbers."""

    model_config = ConfigDict(extra="forbid", strict=True, frozen=True, defer_build=True)
