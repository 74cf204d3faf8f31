"""The parameters of sensor faults in a scenario, and their conversion."""

from math import radians
from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

from decmesh.scenario.schema.fault_amount import amount_of
from decmesh.scenario.ticks import ResolutionError, require_whole_ticks
from protocol.robot.sensors import ALL, SHIFTS, Faultable, FaultKind, amount_problem


class FaultAmounts(BaseModel):
    """The keys for a fault's parameter. Each kind of fault uses at most one of them."""

    model_config = ConfigDict(defer_build=True, allow_inf_nan=False)

    period_ms: Annotated[float, Field(ge=0, le=100_000)] | None = None
    """For "slow": interval between new readings. Default: 20 ms."""
    delay_ms: Annotated[float, Field(ge=0, le=100_000)] | None = None
    """For "delayed": delay of the readings. Default: 100 ms."""
    probability: Annotated[float, Field(ge=0, le=1)] | None = None
    """For "intermittent": probability per tick that the reading is missing. Default: 0.5."""
    offset_deg: Annotated[float, Field(ge=-180, le=180)] | None = None
    """For "offset" of an encoder or IMU: angle error. Default: 5°."""
    drift_deg_s: Annotated[float, Field(ge=-180, le=180)] | None = None
    """For "drift" of an encoder or IMU: growth of the angle error. Default: 1°/s."""
    offset_deg_s: Annotated[float, Field(ge=-2000, le=2000)] | None = None
    """For "offset" of a gyroscope: rate error. Default: 5°/s."""
    drift_deg_s2: Annotated[float, Field(ge=-2000, le=2000)] | None = None
    """For "drift" of a gyroscope: growth of the rate error. Default: 1°/s²."""
    offset_nm: Annotated[float, Field(ge=-1000, le=1000)] | None = None
    """For "offset" of a torque sensor: torque error. Default: 5 N m."""
    drift_nm_s: Annotated[float, Field(ge=-1000, le=1000)] | None = None
    """For "drift" of a torque sensor: growth of the torque error. Default: 1 N m/s."""
    offset_m: Annotated[float, Field(ge=-0.3, le=0.3)] | None = None
    """For "offset" of a force plate: error of the centre of pressure. Default: 0.02 m."""
    drift_m_s: Annotated[float, Field(ge=-0.3, le=0.3)] | None = None
    """For "drift" of a force plate: growth of that error. Default: 0.01 m/s."""


def fault_amount(
    fault: FaultKind, sensor: Faultable, amounts: FaultAmounts, *, tick_ms: float
) -> float:
    """Return a fault's parameter, in ticks or SI units. Raises `ResolutionError`."""
    parameter = amount_of(fault, sensor)
    if fault in SHIFTS and sensor == ALL:
        raise ResolutionError(f"sensor: {amount_problem(fault, 0.0, sensor)}")
    for key in FaultAmounts.model_fields:
        if getattr(amounts, key) is not None and (parameter is None or key != parameter.key):
            fix = "remove the key"
            if parameter is not None and fault in SHIFTS:
                fix = f"use {parameter.key} for the {sensor}"
            raise ResolutionError(f"{key}: does not apply to the fault {fault!r}; {fix}")
    if parameter is None:
        return 0.0
    value = getattr(amounts, parameter.key)
    amount = parameter.default if value is None else float(value)
    if parameter.in_ms:
        amount = float(require_whole_ticks(amount, tick_ms, parameter.key))
    elif parameter.in_degrees:
        amount = radians(amount)
    problem = amount_problem(fault, amount, sensor)
    if problem is not None:
        raise ResolutionError(f"{parameter.key}: {problem}")
    return amount
