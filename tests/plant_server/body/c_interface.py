"""Calls a `NativeBody` through `c/interface.h`, as the tick loop does."""

import ctypes
from ctypes import POINTER, PYFUNCTYPE, Structure, c_bool, c_double, c_int, c_int64, c_void_p

from plant_server.body.native import NativeBody

Doubles = POINTER(c_double)
capsule_pointer = PYFUNCTYPE(c_void_p, ctypes.py_object, ctypes.c_char_p)(
    ("PyCapsule_GetPointer", ctypes.pythonapi)
)


class Status(Structure):
    _fields_ = (("foot", c_double * 2), ("fallen", c_int64), ("diverged", c_int64))


class ImuTruth(Structure):
    _fields_ = tuple((name, c_double) for name in ("rad", "rad_s", "across", "along"))


class SimulatedBody(Structure):
    _fields_ = (
        ("size", c_int),
        *((name, Doubles) for name in ("angles_rad", "rates_rad_s", "torques_nm", "rotors_nm")),
        ("status", POINTER(Status)),
        *((name, c_void_p) for name in ("foot", "stance", "support", "impacts")),
        ("step", PYFUNCTYPE(c_bool, c_void_p, c_int64, Doubles)),
        ("imu", PYFUNCTYPE(ImuTruth, c_void_p, c_int, c_double)),
        ("passive_nm", PYFUNCTYPE(c_double, c_void_p, c_int)),
    )


class SteppedBody(NativeBody):
    def __init__(self, *arguments) -> None:
        super().__init__(*arguments)
        self._address = capsule_pointer(self.capsule, b"plant_server.body.simulated_body_t")
        self._body = SimulatedBody.from_address(self._address)

    def step(self, tick: int, torques_nm: list[float]) -> bool:
        """Integrate one tick; return whether the body has fallen or diverged."""
        body = self._body
        assert body.step(self._address, tick, (c_double * body.size)(*torques_nm))
        return bool(body.status[0].fallen or body.status[0].diverged)

    def truth(self, joint: int, imu_height_m: float) -> tuple[float, ...]:
        """Return a joint's true `Readings` with all sensors, followed by its passive torque."""
        body = self._body
        imu = body.imu(self._address, joint, imu_height_m)
        return (
            body.angles_rad[joint],
            body.rates_rad_s[joint],
            body.torques_nm[joint] - body.rotors_nm[joint],
            imu.rad,
            imu.rad_s,
            *body.status[0].foot,
            imu.across,
            imu.along,
            body.passive_nm(self._address, joint),
        )
