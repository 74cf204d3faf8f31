"""The boards' response to missing data and failed sensors (S27 to S31)."""

from typing import Literal

from msgspec import Struct

FailsafeMode = Literal["basic", "fail-operational"]


class FailsafeSettings(Struct, frozen=True, kw_only=True, forbid_unknown_fields=True):
    """The `[failsafe]` table of a resolved scenario."""

    mode: FailsafeMode = "basic"

    @property
    def operational(self) -> bool:
        """Whether the boards keep the robot standing after a fault, instead of only stopping."""
        return self.mode == "fail-operational"


BASIC = FailsafeSettings()
BASIC_BOARD_NOTE = "does not declare fail-operational mode and runs in basic mode"
