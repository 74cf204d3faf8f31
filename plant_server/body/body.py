"""The built-in engine: the state of a body and its fixed-step integration.

A joint is driven, braked or passive until a command changes its mode; a limp joint is driven with 0
N m. A braked joint has no degree of freedom, so its angle stays exactly constant (S17, `clusters`).
In a passive joint, a spring and a damper replace the motor. In any mode a joint may also have a
built-in spring and damper (0 in table I of the paper), and external loads may act. The ankle stands
on a `Support`, which is level and at rest by default.
"""

from collections.abc import Sequence
from math import fabs, isfinite, isnan, nan
from operator import add, mul, sub

from plant_server.body.disturbances import ExternalLoads
from plant_server.body.energy import EnergyBalance
from plant_server.body.foot_state import FootState
from plant_server.body.linkage import Linkage
from plant_server.body.spring import Spring as Spring  # noqa: PLC0414 - part of the interface
from plant_server.body.stance import Stance
from plant_server.body.support import LEVEL, Support
from protocol.arithmetic.functions import ordered_sum
from protocol.edits import is_edited

try:
    from plant_server.body.body_core import moved, weighted
except ImportError:  # Installed without a C compiler.
    from plant_server.body.runge_kutta import moved, weighted
if is_edited("plant_server/body/"):
    from plant_server.body.runge_kutta import moved, weighted

CHECK_INTERVAL_TICKS = 16
"""Interval between calls of `check_motion`, which also runs when the body falls."""
TURN_MAX_RAD = 1.0
"""The largest joint rotation allowed in one integration step."""


class Body:
    """A linkage with joint angles and rates.

    A tick is `substeps` steps of the classical fourth-order Runge-Kutta method with constant
    torques. While `locked`, the body keeps its posture under any load.

    The body has fallen when its centre of mass is below `fallen_below` of its upright height. It
    has diverged when its state is non-finite or not physical (`check_motion`).
    """

    loads: ExternalLoads
    """External loads, applied in every tick until they are replaced."""
    torques_nm: list[float]
    """The motor's or passive element's torque at the start of the last tick; 0.0 if braked."""
    rotors_nm: list[float]
    """The mean torque that each rotor absorbed in the last tick.

    A torque sensor reads `torques_nm` minus this. The brake and the built-in spring bypass it.
    """
    support: Support
    """The support's state at the start of a tick. To move it, set it before each step."""
    impacts: Sequence[tuple[int, float]] = ()
    """Joints that hit a stop in the last tick, and the energy lost in J."""
    stance: Stance | None = None
    foot_force_n: float
    """Mean force normal to the sole over the last tick, including the impact of a brake."""
    foot: FootState | None = None
    tipping = False
    """The foot is fixed to the support."""

    def __init__(
        self,
        chain: Linkage,
        *,
        initial_angles_rad: Sequence[float],
        tick_s: float,
        substeps: int,
        fallen_below: float = 0.5,
        initial_rates_rad_s: Sequence[float] | None = None,
        passive: Sequence[Spring | None] = (),
        support: Support = LEVEL,
    ) -> None:
        self.chain = chain
        self.support = support
        self.tick_s = tick_s
        self.substeps = substeps
        self.locked = False
        self.angles_rad = list(initial_angles_rad)
        self.rates_rad_s = list(initial_rates_rad_s or [0.0] * chain.size)
        self.torques_nm = [0.0] * chain.size
        self.rotors_nm = [0.0] * chain.size
        self.loads = ExternalLoads([0.0] * chain.size)
        self.foot_force_n = chain.mass_kg * chain.gravity_m_s2
        self._braked = [False] * chain.size
        self._springs: dict[int, Spring] = {}
        self._joint_springs = {
            joint: spring for joint, spring in enumerate(passive) if spring is not None
        }
        """The joints' built-in springs and dampers, which act in every mode."""
        self._motors_only = True
        self._ankle_nm = 0.0
        self._ankle_impulse_nms = 0.0
        self._support_j = 0.0
        """Work done by the support in this tick."""
        self._rise_m_s = self._com_rise_m_s()
        self._momentum_kg_m_s: float | None = None
        """Forward momentum in space after the last tick; None until the support moves."""
        self._fallen_below = fallen_below
        upright_m = chain.com_m([0.0] * chain.size)[1]
        self._fallen_below_m = fallen_below * upright_m
        self._energy = EnergyBalance(
            self.energy_j(), upright_j=chain.mass_kg * chain.gravity_m_s2 * upright_m
        )
        self._ticks = 0
        self.fallen = self.diverged = False
        """The reason why the motion has ended, if any (S21). At most one of them is true."""
        self._update_termination()

    @property
    def ended(self) -> bool:
        """Whether the body has fallen or diverged."""
        return self.fallen or self.diverged

    def refit(self, chain: Linkage) -> float:
        """Continue with another linkage of the same size; return the change of energy in J.

        Joint angles and rates are preserved (`protocol.robot.body_changes`). The energy counts as
        work done on the body. The foot force includes the new weight from the next tick.
        """
        assert chain.size == self.chain.size
        before_j = self.energy_j()
        self.chain = chain
        self._fallen_below_m = self._fallen_below * chain.com_m([0.0] * chain.size)[1]
        self._rise_m_s = self._com_rise_m_s()
        if self._momentum_kg_m_s is not None:
            self._momentum_kg_m_s = self._momentum_in_space_kg_m_s()
        gained_j = self.energy_j() - before_j
        self._energy.add(gained_j)
        return gained_j

    def release(self, joint: int) -> None:
        """Let the torque passed to `step` drive the joint. Rates are preserved."""
        assert 0 <= joint < self.chain.size
        self._braked[joint] = False
        self._springs.pop(joint, None)

    def make_passive(self, joint: int, stiffness_nm_rad: float, damping_nm_s_rad: float) -> None:
        """Replace the motor by a spring, at rest at the current angle, and a damper."""
        self.release(joint)
        self._springs[joint] = Spring(self.angles_rad[joint], stiffness_nm_rad, damping_nm_s_rad)

    def brake(self, joint: int) -> float:
        """Lock a joint in a plastic impact; return the kinetic energy lost in J.

        By Carnot's theorem the loss is the kinetic energy of the change of rates, so it is never
        negative. It is 0.0 if the body has diverged.
        """
        self.release(joint)
        return self._hold(joint)

    def lock_straight(self, joint: int) -> None:
        """Lock the joint of an empty socket at angle 0, without an impact."""
        self.angles_rad[joint] = self.rates_rad_s[joint] = 0.0
        self.brake(joint)

    def _hold(self, joint: int) -> float:
        """Lock a joint like `brake`, but keep its passive element."""
        self._braked[joint] = True
        if self.rates_rad_s[joint] == 0.0:
            self.rates_rad_s[joint] = 0.0  # It may have been -0.0.
            return 0.0
        before = self.rates_rad_s
        try:
            after, impulses = self._solve_impact()
            changes = [v - u for v, u in zip(after, before, strict=True)]
        except ValueError, ArithmeticError:
            self._set_diverged()
            return 0.0
        self.rates_rad_s = after
        if self._braked[0]:
            self._add_ankle_impulse(impulses[0])
        if 0 in self.chain.rotors:
            self._add_ankle_impulse(-self.chain.rotors[0] * changes[0])
        lost_j = 0.0
        for impulse, change in zip(impulses, changes, strict=True):
            lost_j += 0.5 * impulse * change
        return max(0.0, lost_j) if isfinite(lost_j) else 0.0

    def _add_ankle_impulse(self, impulse_nms: float) -> None:
        """Account for an impulse from the foot to the lowest segment."""
        self._ankle_impulse_nms += impulse_nms
        if self.support is not LEVEL:
            self._energy.add(impulse_nms * self.support.tilt_rad_s)

    def _solve_impact(self) -> tuple[list[float], list[float]]:
        """Return the joint rates after the held joints have stopped, and the impulses."""
        chain, angles, before = self.chain, self._angles_in_space_rad(), self.rates_rad_s
        after = chain.braked_rates_rad_s(angles, before, self._braked)
        changes = [v - u for v, u in zip(after, before, strict=True)]
        return after, chain.impulses_nms(angles, changes)

    def step(self, torques_nm: Sequence[float]) -> None:
        """Integrate one tick with constant joint torques, shape (n,)."""
        chain = self.chain
        if self.locked:
            self.foot_force_n = chain.mass_kg * chain.gravity_m_s2
            return
        self._motors_only = self._only_motors_act()
        step_s = self.tick_s / self.substeps
        before_rad, before_rad_s, support_before = self.angles_rad, self.rates_rad_s, self.support
        if support_before is not LEVEL:
            self._begin_on_moving_support()
        try:
            self.torques_nm = list(torques_nm) if self._motors_only else self._sensed_nm(torques_nm)
            is_direct = self._motors_only and 0 not in chain.rotors
            self._ankle_nm = self.torques_nm[0] if is_direct else self._through_ankle_nm()
            for _ in range(self.substeps):
                self._runge_kutta(step_s)
            self._energy.add(self._work_j(before_rad, support_before))
        except ValueError, ArithmeticError:  # The state overflowed within the step.
            self._set_diverged()
        self._ticks += 1
        self._update_termination()
        if self.fallen or self.diverged:
            return
        self.rotors_nm = chain.rotor_torques_nm(before_rad_s, self.rates_rad_s, self.tick_s)
        rise_m_s = self._com_rise_m_s()
        gained_m_s, self._rise_m_s = rise_m_s - self._rise_m_s, rise_m_s
        self.foot_force_n = chain.mass_kg * (chain.gravity_m_s2 + gained_m_s / self.tick_s)
        if not self._motors_only:
            self._correct_foot_force()

    def _only_motors_act(self) -> bool:
        """Return whether only the motors and gravity act, on a support at rest."""
        impact = self._ankle_impulse_nms != 0.0
        moves = self.support is not LEVEL
        has_extras = self._springs or self._joint_springs or True in self._braked or impact or moves
        return not (has_extras or self.loads.acting)

    def _begin_on_moving_support(self) -> None:
        self._support_j = 0.0
        if self._momentum_kg_m_s is None:
            self._momentum_kg_m_s = self._momentum_in_space_kg_m_s()

    def accelerations_rad_s2(self, torques_nm: Sequence[float]) -> list[float]:
        """Return the current joint accelerations for these motor torques, shape (n,)."""
        self._motors_only = self._only_motors_act()
        return self._accelerations_rad_s2(
            self.angles_rad, self.rates_rad_s, torques_nm, self.support
        )

    def passive_nm(self, joint: int) -> float:
        """Return the torque of the joint's own spring, damper and sliding friction."""
        spring = self._joint_springs.get(joint)
        return 0.0 if spring is None else self._spring_nm(joint, spring)

    def force_plate(self, _board: int) -> tuple[float, float]:
        """Return the normal force on the sole, and the centre of pressure forward of the ankle."""
        return self.foot_force_n, self.foot_cop_m

    @property
    def foot_cop_m(self) -> float:
        """Centre of pressure under a massless foot, forward of the ankle.

        It follows from the torque through the ankle, including that of a brake. The ground reacts
        to pushes at the height of the ankle, so they add no moment.
        """
        return -self._ankle_nm / self.foot_force_n if self.foot_force_n > 0.0 else 0.0

    def orientations_rad(self) -> list[float]:
        """Return the segment angles from the vertical."""
        return list(self.chain.in_space(self._angles_in_space_rad()))

    def orientation(self, segment: int) -> tuple[float, float]:
        """Return one segment's angle from the vertical in rad, and its rate in rad/s."""
        q, v = self._state_in_space()
        return self.chain.orientation(q, v, segment)

    def motion_in_space(self) -> tuple[list[float], list[float], list[float]]:
        """Return the joint angles, rates and accelerations, the ankle's from the vertical.

        The accelerations use the torques and loads of the last tick, and are 0 before the first.
        """
        q, v = self._state_in_space()
        if self._ticks == 0:
            return q, v, [0.0] * self.chain.size
        accelerations = self.accelerations_rad_s2(self.torques_nm)
        if self.support is not LEVEL:
            accelerations[0] += self.support.tilt_rad_s2
        return q, v, accelerations

    def specific_force_m_s2(self, segment: int, at_m: float) -> tuple[float, float]:
        """Return acceleration minus gravity at a point of a segment: across it and along it."""
        q, v, a = self.motion_in_space()
        ground_m_s2 = self.support.translation_m_s2
        across, along = self.chain.specific_force_m_s2(q, v, a, ground_m_s2, segment, at_m)
        return _canonical(across), _canonical(along)

    def _angles_in_space_rad(self) -> list[float]:
        """Return the joint angles, with the ankle's measured from the vertical."""
        support, angles = self.support, self.angles_rad
        return angles if support is LEVEL else support.angles_rad(angles)

    def _state_in_space(self) -> tuple[list[float], list[float]]:
        """Return the joint angles and rates, with the ankle's measured from the vertical."""
        support, q, v = self.support, self.angles_rad, self.rates_rad_s
        return (q, v) if support is LEVEL else (support.angles_rad(q), support.rates_rad_s(v))

    def _com_rise_m_s(self) -> float:
        """Return the vertical velocity of the centre of mass."""
        return self.chain.com_rise_m_s(*self._state_in_space())

    def energy_j(self) -> float:
        """Return the total energy of the segments, rotors and springs."""
        energy_j = self.chain.energy_j(*self._state_in_space())
        energy_j += self.chain.rotor_energy_j(self.rates_rad_s)
        for springs in (self._springs, self._joint_springs):
            for joint, spring in springs.items():
                energy_j += spring.energy_j(self.angles_rad[joint])
        return energy_j

    def check_motion(self) -> None:
        """Set `diverged` if the energy balance is violated or a joint turns too fast.

        All forces rotate with the segments, so a rotation of one radian per step causes an error of
        about 1 % in that step.
        """
        step_s = self.tick_s / self.substeps
        too_fast = max(map(fabs, self.rates_rad_s)) * step_s > TURN_MAX_RAD
        if too_fast or self._energy.is_violated(self.energy_j()):
            self.fallen, self.diverged = False, True

    def _update_termination(self) -> None:
        """Update `fallen` and `diverged`."""
        # The sum is non-finite if any term is.
        if not isfinite(ordered_sum(self.angles_rad) + ordered_sum(self.rates_rad_s)):
            self.angles_rad = list(map(_canonical, self.angles_rad))
            self.rates_rad_s = list(map(_canonical, self.rates_rad_s))
            self.diverged = True
            return
        self.fallen = self.chain.com_m(self._angles_in_space_rad())[1] < self._fallen_below_m
        if self.fallen or self._ticks % CHECK_INTERVAL_TICKS == 0:
            self.check_motion()

    @property
    def work_j(self) -> float:
        """Total work of the motors, the external loads and the support, in the ankle's frame."""
        return self._energy.work_j

    def _work_j(self, before_rad: Sequence[float], support_before: Support) -> float:
        """Return the work of the motors, loads and support in the last tick.

        Springs count as stored energy and brakes do no work.
        """
        turned_rad = map(sub, self.angles_rad, before_rad)
        if self._motors_only:
            return ordered_sum(map(mul, self.torques_nm, turned_rad))
        motors_nm = list(self.torques_nm)
        for joint in self._springs:
            motors_nm[joint] = 0.0
        work_j = ordered_sum(map(mul, motors_nm, turned_rad))
        if self.loads.acting:
            space_rad = (
                before_rad if support_before is LEVEL else support_before.angles_rad(before_rad)
            )
            work_j += self.loads.work_j(self.chain, space_rad, self._angles_in_space_rad())
        return work_j + self._support_j

    def _set_diverged(self) -> None:
        self.angles_rad = self.rates_rad_s = [nan] * self.chain.size
        self.diverged = True

    def _sensed_nm(self, torques_nm: Sequence[float]) -> list[float]:
        """Return the torques that drive the joints at the start of a tick; 0 for braked joints."""
        sensed = [
            0.0 if braked else torque
            for braked, torque in zip(self._braked, torques_nm, strict=True)
        ]
        for joint, spring in self._springs.items():
            sensed[joint] = self._spring_nm(joint, spring)
        return sensed

    def _spring_nm(self, joint: int, spring: Spring) -> float:
        return spring.torque_nm(self.angles_rad[joint], self.rates_rad_s[joint])

    def _correct_foot_force(self) -> None:
        """Convert the mean vertical force of the last tick to the force normal to the sole.

        External upward forces are subtracted. On a moving support the forward ground reaction also
        contributes: it is the rate of change of the momentum in space minus the external forces.
        """
        if self.loads.acting:
            self.foot_force_n -= self.loads.up_n
        if self.support is LEVEL:
            return
        before, now = self._momentum_kg_m_s, self._momentum_in_space_kg_m_s()
        assert before is not None
        self._momentum_kg_m_s = now
        forward_n = (now - before) / self.tick_s - self.loads.forward_n
        sin, cos = self.chain.arithmetic.sin, self.chain.arithmetic.cos
        tilt_rad = self.support.tilt_rad
        self.foot_force_n = self.foot_force_n * cos(tilt_rad) + forward_n * sin(tilt_rad)

    def _momentum_in_space_kg_m_s(self) -> float:
        q, v = self._state_in_space()
        carried = self.chain.mass_kg * self.support.translation_m_s
        return self.chain.momentum_kg_m_s(q, v) + carried

    def _through_ankle_nm(self) -> float:
        """Return the ankle torque at the start of a tick, plus the last impact spread over it."""
        torque_nm = self.torques_nm[0] + self.passive_nm(0)
        if self._braked[0]:
            torque_nm = self._through_joints_nm()[0]
        elif 0 in self.chain.rotors:
            q, v, support = self.angles_rad, self.rates_rad_s, self.support
            accelerations = self._accelerations_rad_s2(q, v, self.torques_nm, support)
            torque_nm -= self.chain.rotors[0] * accelerations[0]
        impulse_nms, self._ankle_impulse_nms = self._ankle_impulse_nms, 0.0
        return torque_nm + impulse_nms / self.tick_s

    def _through_joints_nm(self) -> list[float]:
        """Return the current total torque through each joint, including constraint torques."""
        q, v, support = self.angles_rad, self.rates_rad_s, self.support
        accelerations = self._accelerations_rad_s2(q, v, self.torques_nm, support)
        return self._transmitted_nm(*self._state_in_space(), accelerations, support)

    def _transmitted_nm(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
        support: Support,
    ) -> list[float]:
        """Return the total torque through each joint for the given motion.

        The ankle's angle and rate are in space; its acceleration is relative to the support.
        """
        chain = self.chain
        transmitted_nm = chain.inverse_nm(angles_rad, rates_rad_s, accelerations_rad_s2)
        transmitted_nm = list(map(sub, transmitted_nm, self.loads.torques_nm(chain, angles_rad)))
        if support is LEVEL:
            return transmitted_nm
        return list(map(sub, transmitted_nm, support.torques_nm(chain, angles_rad)))

    def _support_power_w(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
        support: Support,
    ) -> float:
        """Return the power that the support delivers to the body at a Runge-Kutta stage."""
        q, v = support.angles_rad(angles_rad), support.rates_rad_s(rates_rad_s)
        if self._braked[0]:
            ankle_nm = self._transmitted_nm(q, v, accelerations_rad_s2, support)[0]
        else:
            ankle_nm = self.torques_nm[0]
            for springs in (self._springs, self._joint_springs):
                if 0 in springs:
                    spring_nm = springs[0].torque_nm(angles_rad[0], rates_rad_s[0])
                    ankle_nm = spring_nm if springs is self._springs else ankle_nm + spring_nm
            if 0 in self.chain.rotors:
                ankle_nm -= self.chain.rotors[0] * accelerations_rad_s2[0]
        return support.power_w(self.chain, q, v, ankle_nm)

    def _accelerations_rad_s2(
        self,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        torques_nm: Sequence[float],
        support: Support,
    ) -> list[float]:
        """Return the joint accelerations under all loads at a Runge-Kutta stage."""
        chain = self.chain
        if self._motors_only:
            return chain.accelerations_rad_s2(angles_rad, rates_rad_s, torques_nm)
        q, v = angles_rad, rates_rad_s
        if support is not LEVEL:
            q, v = support.angles_rad(angles_rad), support.rates_rad_s(rates_rad_s)
        external_nm = self.loads.torques_nm(chain, q)
        if support is not LEVEL:
            external_nm = list(map(add, external_nm, support.torques_nm(chain, q)))
        torques = list(map(add, torques_nm, external_nm))
        for joint, spring in self._springs.items():
            torque_nm = spring.torque_nm(angles_rad[joint], rates_rad_s[joint])
            torques[joint] = torque_nm + external_nm[joint]
        for joint, spring in self._joint_springs.items():
            torques[joint] += spring.torque_nm(angles_rad[joint], rates_rad_s[joint])
        if any(self._braked):
            return chain.braked_accelerations_rad_s2(q, v, torques, self._braked)
        return chain.accelerations_rad_s2(q, v, torques)

    def _runge_kutta(self, step_s: float) -> None:
        q, v = self.angles_rad, self.rates_rad_s
        tau, half = self.torques_nm, 0.5 * step_s
        if self._motors_only:
            self.angles_rad, self.rates_rad_s = self.chain.free_step(q, v, tau, step_s)
            return
        start = midway = end = self.support
        if start is not LEVEL:
            midway, end = start.ahead(half), start.ahead(step_s)
        acceleration = self._accelerations_rad_s2
        a1 = acceleration(q, v, tau, start)
        q2, v2 = moved(q, v, half), moved(v, a1, half)
        a2 = acceleration(q2, v2, tau, midway)
        q3, v3 = moved(q, v2, half), moved(v, a2, half)
        a3 = acceleration(q3, v3, tau, midway)
        q4, v4 = moved(q, v3, step_s), moved(v, a3, step_s)
        a4 = acceleration(q4, v4, tau, end)
        sixth = step_s / 6.0
        if start is not LEVEL:
            power = self._support_power_w
            middle_w = power(q2, v2, a2, midway) + power(q3, v3, a3, midway)
            ends_w = power(q, v, a1, start) + power(q4, v4, a4, end)
            self._support_j += sixth * (ends_w + 2.0 * middle_w)
        self.support = end
        self.angles_rad = moved(q, weighted(v, v2, v3, v4), sixth)
        self.rates_rad_s = moved(v, weighted(a1, a2, a3, a4), sixth)


def _canonical(value: float) -> float:
    """Give a NaN fixed bits for hashing. A computed one has a sign that depends on the compiler."""
    return nan if isnan(value) else value
