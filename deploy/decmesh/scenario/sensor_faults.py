"""The parameters of sensor faults in a scenario, and their conversion."""

from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

from decmesh.scenario.fault_amount import amount_of
from decmesh.scenario.ticks import ResolutionError, require_whole_ticks
from protocol.robot.sensors import FaultKind, amount_problem


class FaultAmounts(BaseModel):
    """The keys for a fault's parameter. Each kind of fault uses at most one of them."""

    model_config = ConfigDict(defer_build=True)

    period_ms: Annotated[float, Field(ge=0, le=100_000)] | None = None
    """For "slow": interval between new readings. Default: 20 ms."""
    delay_ms: Annotated[float, Field(ge=0, le=100_000)] | None = None
    """For "delayed": delay of the readings. Default: 100 ms."""
    probability: Annotated[float, Field(ge=0, le=1)] | None = None
    """For "intermittent": probability per tick that the reading is missing. Default: 0.5."""


def fault_amount(fault: FaultKind, amounts: FaultAmounts, *, tick_ms: float) -> float:
    """Return a fault's parameter, in ticks if it is a time. Raises `ResolutionError`."""
    parameter = amount_of(fault)
    for key in FaultAmounts.model_fields:
        if getattr(amounts, key) is not None and (parameter is None or key != parameter.key):
            raise ResolutionError(f"{key}: does not apply to the fault {fault!r}; remove the key")
    if parameter is None:
        return 0.0
    value = getattr(amounts, parameter.key)
    amount = parameter.default if value is None else float(value)
    if parameter.in_ms:
        amount = float(require_whole_ticks(amount, tick_ms, parameter.key))
    problem = amount_problem(fault, amount)
    if problem is not None:
        raise ResolutionError(f"{parameter.key}: {problem}")
    return amount
