"""Faults of sensors as people write them: how large one is, in the unit that its kind has."""

from typing import Annotated

from pydantic import BaseModel, Field

from decmesh.scenario.fault_amount import amount_of
from decmesh.scenario.ticks import ResolutionError, whole
from protocol.robot.sensors import FaultKind, amount_trouble


class FaultAmounts(BaseModel):
    """How large a fault is; each kind of fault has one of these keys, or none."""

    period_ms: Annotated[float, Field(ge=0, le=100_000)] | None = None
    """For "slow": interval between new readings. Default: 20 ms."""
    delay_ms: Annotated[float, Field(ge=0, le=100_000)] | None = None
    """For "delayed": delay of the readings. Default: 100 ms."""
    probability: Annotated[float, Field(ge=0, le=1)] | None = None
    """For "intermittent": probability per tick that the reading is missing. Default: 0.5."""


def fault_amount(fault: FaultKind, given: FaultAmounts, *, tick_ms: float) -> float:
    """How large a fault is, in the unit of its kind: ticks or as it is. Raises `ResolutionError`."""
    taken = amount_of(fault)
    for key in FaultAmounts.model_fields:
        if getattr(given, key) is not None and (taken is None or key != taken.key):
            raise ResolutionError(f"{key}: does not apply to the fault {fault!r}; remove the key")
    if taken is None:
        return 0.0
    said = getattr(given, taken.key)
    amount = taken.default if said is None else float(said)
    if taken.in_ms:
        amount = float(whole(amount, tick_ms, taken.key))
    trouble = amount_trouble(fault, amount)
    if trouble is not None:
        raise ResolutionError(f"{taken.key}: {trouble}")
    return amount
