"""The gains of one tick, which can follow the load that a joint supports."""

from typing import NamedTuple

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.sensing.kinematics import CarriedMass
from protocol.arithmetic.functions import ARITHMETICS, LIBM, Arithmetic, ArithmeticName
from protocol.robot.hardware import GRAVITY_M_S2, ServoGains


class GainSchedule(NamedTuple):
    """The part of a board's configuration from which the gains for any load follow."""

    gains: ServoGains
    arithmetic: ArithmeticName

    @property
    def math(self) -> Arithmetic:
        """The elementary functions that `arithmetic` selects."""
        return ARITHMETICS[self.arithmetic]


def load_stiffness_nm_rad(carried: CarriedMass, arithmetic: Arithmetic = LIBM) -> float:
    """Return m g h, the toppling torque of gravity per radian of lean."""
    return GRAVITY_M_S2 * carried.mass_kg * arithmetic.hypot(carried.x_m, carried.y_m)


def feedback_scale(config: BoardConfig | GainSchedule, carried: CarriedMass) -> float:
    """Return the factor that turns the configured K_p, K_d and K_i into the effective ones."""
    gains = config.gains
    if gains.heard != "gains":
        return gains.g_servo
    return gains.g_servo * load_stiffness_nm_rad(carried, config.math)


class EffectiveGains(NamedTuple):
    """The gains of `Servo` in one tick, including G_servo, as custom control laws receive them."""

    kp_nm_rad: float
    kd_nm_s_rad: float
    ki_nm_rad_s: float
    gravity_nm_rad: float
    """G_g, per radian of sway."""


def effective_gains(config: BoardConfig | GainSchedule, carried: CarriedMass) -> EffectiveGains:
    """Return the gains that the built-in servo would use with this load."""
    gains, scale = config.gains, feedback_scale(config, carried)
    if gains.heard != "nothing":
        load_nm_rad = load_stiffness_nm_rad(carried, config.math)
    elif gains.load_stiffness_nm_rad is None:
        load_nm_rad = gains.kp_nm_rad
    else:
        load_nm_rad = gains.load_stiffness_nm_rad
    return EffectiveGains(
        scale * gains.kp_nm_rad,
        scale * gains.kd_nm_s_rad,
        scale * gains.ki_nm_rad_s,
        gains.gravity_weight * load_nm_rad,
    )
