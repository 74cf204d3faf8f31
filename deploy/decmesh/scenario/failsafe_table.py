"""The `[failsafe]` table: the boards' response to faults."""

from typing import Any

from pydantic import model_validator

from decmesh.scenario.board_tables import HardwareTable
from protocol.robot.failsafe import FailsafeMode


class FailsafeTable(HardwareTable):
    """The boards' response to cut links, missing boards and failed sensors."""

    mode: FailsafeMode = "basic"
    """The default bridges short gaps and stops a board whose sensor has failed.
    ["fail-operational"](failsafe.md) keeps the robot standing."""

    @model_validator(mode="before")
    @classmethod
    def _is_table(cls, value: Any) -> Any:
        if isinstance(value, str):
            raise ValueError("must be a table; select the mode with failsafe.mode")  # noqa: TRY004
        return value
