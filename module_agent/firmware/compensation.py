"""Compensation of estimated disturbances through the servo, as the paper's text has it.

    eps  ->  S eps + W_grav gravity + W_tilt tilt + W_trans translation + W_cont contact - x
    tau = -(K_p + K_d d/dt + K_i int) of it

Each signal has a gain of its own, and all share one ratio of K_p and K_d. Estimates may be older
than the servo's own samples (proprioception is faster than compensation), and all of it may go
through two lags. The paper's printed equation has none of this; nothing is used unless a scenario
has a table `[board.estimators]`.
"""

from math import fabs

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.controller import Controller, ServoInput
from module_agent.firmware.estimators import (
    NONE,
    DelayLine,
    Estimate,
    GravityEstimate,
    TiltEstimate,
    TorqueFeedback,
    TwoLags,
)
from module_agent.firmware.force_estimators import ContactEstimate, TranslationEstimate
from module_agent.firmware.servo import load_stiffness_nm_rad
from protocol.robot.hardware import EstimatorSpec
from protocol.robot.states import State
from protocol.wire.frames import NO_TICK


class Compensation:
    """A controller around a servo, which gets what to compensate beside its error."""

    def __init__(self, servo: Controller, config: BoardConfig, sheet: EstimatorSpec) -> None:
        self._servo = servo
        self._sheet = sheet
        self._arithmetic = arithmetic = config.math
        tick_s = config.tick_s
        smoothness = sheet.smoothness
        self._gravity = GravityEstimate(
            threshold_rad=sheet.gravity_threshold_rad, smoothness=smoothness
        )
        self.tilt = TiltEstimate(
            threshold_rad_s=sheet.tilt_threshold_rad_s, smoothness=smoothness, tick_s=tick_s
        )
        self._feedback = TorqueFeedback(
            gain_rad_nm=sheet.feedback_rad_nm,
            time_constant_s=sheet.feedback_s,
            limit_nm=config.gains.torque_limit_nm,
            tick_s=tick_s,
            arithmetic=arithmetic,
        )
        force_filter = {
            "filter_s": sheet.force_filter_s,
            "smoothness": smoothness,
            "tick_s": tick_s,
        }
        self.translation = TranslationEstimate(
            threshold_m_s2=sheet.translation_threshold_m_s2, arithmetic=arithmetic, **force_filter
        )
        self.contact = ContactEstimate(
            threshold_nm=sheet.contact_threshold_nm, arithmetic=arithmetic, **force_filter
        )
        self._passive = config.passive
        self._torque_limit_nm = config.gains.torque_limit_nm
        self._lumped_delay_ticks = config.lumped_delay_ticks
        self._next_tick = self._since_tick = NO_TICK
        """When torques began to be sampled without gaps."""
        self._torques = DelayLine(config.lumped_delay_ticks)
        self._delay = DelayLine(sheet.further_delay_ticks)
        self._lags = None
        if sheet.lag_s > 0.0:
            self._lags = TwoLags(time_constant_s=sheet.lag_s, tick_s=tick_s, arithmetic=arithmetic)

    def torque_nm(self, seen: ServoInput) -> float:
        """Torque of the servo within, for the error and all that is to be compensated."""
        compensated = self._delay.update(self._estimated(seen))
        share = self._sheet.servo_gain
        rad = share * seen.error_rad + compensated.rad
        rad_s = share * seen.rate_rad_s + compensated.rad_s
        if self._lags is not None:
            rad, rad_s = self._lags.update(rad)
        return self._servo.torque_nm(seen._replace(error_rad=rad, rate_rad_s=rad_s))

    def _estimated(self, seen: ServoInput) -> Estimate:
        """The sum of what is estimated from the sample that the servo gets."""
        sheet, body = self._sheet, seen.body
        rad, rad_s = NONE
        if sheet.gravity_gain > 0.0:
            gravity = self._gravity.update(*body.sway)
            rad += sheet.gravity_gain * gravity.rad
            rad_s += sheet.gravity_gain * gravity.rad_s
        if sheet.tilt_gain > 0.0:
            # A link that is reckoned stands on what is estimated here.
            reckoned = seen.state is State.RECKONING
            rates_rad_s = body.link.rad_s, body.joint.rad_s
            tilt = self.tilt.hold() if reckoned else self.tilt.update(*rates_rad_s)
            rad += sheet.tilt_gain * tilt.rad
            rad_s += sheet.tilt_gain * tilt.rad_s
        sensed_nm = seen.observation.readings.joint_torque_nm
        torque_nm = self._torques.update(Estimate(sensed_nm, 0.0)).rad
        if sheet.translation_gain > 0.0 or sheet.contact_gain > 0.0:
            pushed = self._pushed(seen, torque_nm)
            rad += pushed.rad
            rad_s += pushed.rad_s
        if sheet.feedback_rad_nm > 0.0:
            feedback = self._feedback.update(torque_nm)
            rad -= feedback.rad
            rad_s -= feedback.rad_s
        return Estimate(rad, rad_s)

    def _pushed(self, seen: ServoInput, torque_nm: float) -> Estimate:
        """What is estimated of accelerations and forces; the torque is as old as the sample."""
        if seen.tick != self._next_tick:
            self._since_tick = seen.tick
        self._next_tick = seen.tick + 1
        sheet, body = self._sheet, seen.body
        dynamics = body.dynamics if seen.state is State.RUNNING else None
        if dynamics is None:
            self.translation.hold()
        else:
            self.translation.update(dynamics.x_m_s2)
        # The torque of a tick is sampled at its end; before the release somebody holds the body.
        torque_known = seen.tick - self._since_tick > self._lumped_delay_ticks
        if dynamics is None or not torque_known or not fabs(torque_nm) <= self._torque_limit_nm:
            self.contact.hold()
        else:
            self.contact.update(dynamics.moment_nm, torque_nm + self._passive_nm(*body.joint))
        translation = self.translation.lean(body.supported.sway_rad())
        contact = self.contact.lean(load_stiffness_nm_rad(body.supported, self._arithmetic))
        return Estimate(
            sheet.translation_gain * translation.rad + sheet.contact_gain * contact.rad,
            sheet.translation_gain * translation.rad_s + sheet.contact_gain * contact.rad_s,
        )

    def _passive_nm(self, joint_rad: float, joint_rad_s: float) -> float:
        """What the joint's own spring and damper do."""
        element = self._passive
        stretch_nm = element.stiffness_nm_rad * (joint_rad - element.rest_rad)
        return -stretch_nm - element.damping_nm_s_rad * joint_rad_s


def compensating(servo: Controller, config: BoardConfig) -> Controller:
    """The servo with the estimators that a board has; the very same one if it has none."""
    sheet = config.estimators
    return servo if sheet is None else Compensation(servo, config, sheet)


def estimated_support(servo: Controller, config: BoardConfig) -> TiltEstimate | None:
    """How the foot lies, as the lowest board estimates it; None: it takes it for level."""
    sheet = config.estimators
    if config.index > 0 or sheet is None or sheet.tilt_gain == 0.0:
        return None
    return servo.tilt if isinstance(servo, Compensation) else None
