"""A control law whose report of signals is as long as the limits allow."""

from typing import Any

import decmesh
from protocol.wire.signals import NAME_LENGTH_MAX, SIGNALS_MAX

NAMES = [f"s{number}".ljust(NAME_LENGTH_MAX, "_") for number in range(SIGNALS_MAX)]


class Servo:
    """The servo of the guide. Its signals change in every tick, so each tick has a report."""

    def __init__(self, _config: object) -> None:
        pass

    def torque_nm(self, seen: Any) -> float:
        for name in NAMES:
            decmesh.record(name, seen.tick + 0.1)
        load = seen.body.supported
        weight_nm = load.mass_kg * 9.81 * load.x_m
        return float(-(weight_nm + 60.0 * seen.error_rad + 20.0 * seen.rate_rad_s))
