"""Compensation of estimated disturbances through the servo, as the paper's text describes it.

    eps  ->  S eps + W_grav gravity + W_tilt tilt + W_trans translation + W_cont contact - x
    tau = -(K_p + K_d d/dt + K_i int) applied to that sum

Each signal has its own gain, and all share one ratio of K_p to K_d. The estimates can be delayed
more than the servo's samples, because proprioception is faster than compensation. The sum can pass
through two first-order lags. The paper's printed equation has none of these terms, so they are used
only if the scenario has a `[board.estimators]` table.
"""

from math import fabs

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.control.estimators import (
    ZERO_ESTIMATE,
    DelayLine,
    Estimate,
    GravityEstimate,
    TiltEstimate,
    TorqueFeedback,
    TwoLags,
)
from module_agent.firmware.control.force_estimators import ContactEstimate, TranslationEstimate
from module_agent.firmware.control.gains import load_stiffness_nm_rad
from module_agent.firmware.controller import Controller, ServoInput
from protocol.robot.hardware import EstimatorSpec
from protocol.robot.states import State
from protocol.wire.frames import NO_TICK


class Compensation:
    """A controller that adds the disturbance estimates to the error of a wrapped servo."""

    def __init__(self, servo: Controller, config: BoardConfig, spec: EstimatorSpec) -> None:
        self._servo = servo
        self._spec = spec
        self._arithmetic = arithmetic = config.math
        tick_s = config.tick_s
        smoothness = spec.smoothness
        self._gravity = GravityEstimate(
            threshold_rad=spec.gravity_threshold_rad, smoothness=smoothness
        )
        self.tilt = TiltEstimate(
            threshold_rad_s=spec.tilt_threshold_rad_s, smoothness=smoothness, tick_s=tick_s
        )
        self._feedback = TorqueFeedback(
            gain_rad_nm=spec.feedback_rad_nm,
            time_constant_s=spec.feedback_s,
            limit_nm=config.gains.torque_limit_nm,
            tick_s=tick_s,
            arithmetic=arithmetic,
        )
        force_filter = {
            "filter_s": spec.force_filter_s,
            "smoothness": smoothness,
            "tick_s": tick_s,
        }
        self.translation = TranslationEstimate(
            threshold_m_s2=spec.translation_threshold_m_s2, arithmetic=arithmetic, **force_filter
        )
        self.contact = ContactEstimate(
            threshold_nm=spec.contact_threshold_nm, arithmetic=arithmetic, **force_filter
        )
        self._passive = config.passive
        self._torque_limit_nm = config.gains.torque_limit_nm
        self._lumped_delay_ticks = config.lumped_delay_ticks
        self._next_tick = self._since_tick = NO_TICK
        """`_since_tick` is the first tick of the current gapless run of torque samples."""
        self._torques = DelayLine(config.lumped_delay_ticks)
        self._delay = DelayLine(spec.further_delay_ticks)
        self._lags = None
        if spec.lag_s > 0.0:
            self._lags = TwoLags(time_constant_s=spec.lag_s, tick_s=tick_s, arithmetic=arithmetic)

    def torque_nm(self, seen: ServoInput) -> float:
        """Return the wrapped servo's torque for the sum of the error and the estimates."""
        compensated = self._delay.update(self._total_estimate(seen))
        servo_gain = self._spec.servo_gain
        rad = servo_gain * seen.error_rad + compensated.rad
        rad_s = servo_gain * seen.rate_rad_s + compensated.rad_s
        if self._lags is not None:
            rad, rad_s = self._lags.update(rad)
        return self._servo.torque_nm(seen._replace(error_rad=rad, rate_rad_s=rad_s))

    def _total_estimate(self, servo_input: ServoInput) -> Estimate:
        """Return the weighted sum of all estimates for the servo's sample."""
        spec, body = self._spec, servo_input.body
        rad, rad_s = ZERO_ESTIMATE
        if spec.gravity_gain > 0.0:
            sway = body.sway
            gravity = self._gravity.update(sway.rad, sway.rad_s)
            rad += spec.gravity_gain * gravity.rad
            rad_s += spec.gravity_gain * gravity.rad_s
        if spec.tilt_gain > 0.0:
            # A substituted angle is derived from this estimate, so it must not update it.
            reckoned = servo_input.state in (State.RECKONING, State.RECONSTRUCTING)
            tilt = (
                self.tilt.hold()
                if reckoned
                else self.tilt.update(body.link.rad_s, body.joint.rad_s)
            )
            rad += spec.tilt_gain * tilt.rad
            rad_s += spec.tilt_gain * tilt.rad_s
        sensed_nm = servo_input.observation.readings.joint_torque_nm
        torque_nm = self._torques.update(Estimate(sensed_nm, 0.0)).rad
        if spec.translation_gain > 0.0 or spec.contact_gain > 0.0:
            force_estimate = self._force_estimate(servo_input, torque_nm)
            rad += force_estimate.rad
            rad_s += force_estimate.rad_s
        if spec.feedback_rad_nm > 0.0:
            feedback = self._feedback.update(torque_nm)
            rad -= feedback.rad
            rad_s -= feedback.rad_s
        return Estimate(rad, rad_s)

    def _force_estimate(self, servo_input: ServoInput, torque_nm: float) -> Estimate:
        """Return the translation and contact estimates. `torque_nm` is as old as the sample."""
        if servo_input.tick != self._next_tick:
            self._since_tick = servo_input.tick
        self._next_tick = servo_input.tick + 1
        spec, body = self._spec, servo_input.body
        dynamics = body.dynamics if servo_input.state is State.RUNNING else None
        if dynamics is None:
            self.translation.hold()
        else:
            self.translation.update(dynamics.x_m_s2)
        # A tick's torque is sampled at its end, and the body is locked before the release.
        torque_known = servo_input.tick - self._since_tick > self._lumped_delay_ticks
        if dynamics is None or not torque_known or not fabs(torque_nm) <= self._torque_limit_nm:
            self.contact.hold()
        else:
            self.contact.update(
                dynamics.moment_nm,
                torque_nm + self._passive.torque_nm(body.joint.rad, body.joint.rad_s),
            )
        translation = self.translation.lean(body.supported.sway_rad())
        contact = self.contact.lean(load_stiffness_nm_rad(body.supported, self._arithmetic))
        return Estimate(
            spec.translation_gain * translation.rad + spec.contact_gain * contact.rad,
            spec.translation_gain * translation.rad_s + spec.contact_gain * contact.rad_s,
        )


def with_compensation(servo: Controller, config: BoardConfig) -> Controller:
    """Wrap a servo in the board's estimators, or return it unchanged if there are none."""
    spec = config.estimators
    return servo if spec is None else Compensation(servo, config, spec)


def estimated_support(servo: Controller, config: BoardConfig) -> TiltEstimate | None:
    """Return the bottom board's estimate of the foot's tilt, or None to assume a level foot."""
    spec = config.estimators
    if not config.grounded or spec is None or spec.tilt_gain == 0.0:
        return None
    return servo.tilt if isinstance(servo, Compensation) else None
