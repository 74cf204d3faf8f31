"""The three-segment body in other physics engines, for `tests.bench.plant`."""

from collections.abc import Callable, Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray
from scipy.integrate import solve_ivp

from plant_server.body.chain import Chain
from plant_server.session.config import PlantConfig
from protocol.robot.hardware import GRAVITY_M_S2
from tests.bench.plant import TICK_S

Floats = NDArray[np.float64]
KP_NM_RAD, KD_NM_S_RAD = (1200.0, 900.0, 300.0), (200.0, 40.0, 20.0)
"""Gains with which independent joint servos hold the body upright."""


class Mujoco:
    """A MuJoCo model with hinges about y and z up, without contacts, friction or constraints."""

    def __init__(self, config: PlantConfig, integrator: str, actuators: str = "") -> None:
        import mujoco  # noqa: PLC0415 - may be missing

        body = ""
        heights = [0.0, *(link.length_m for link in config.segment_specs[:-1])]
        for i, link in reversed(list(enumerate(config.segment_specs))):
            inertia = " ".join([repr(link.inertia_kg_m2)] * 3)
            body = (
                f'<body pos="0 0 {heights[i]!r}"><joint name="j{i}" type="hinge" axis="0 1 0"/>'
                f'<inertial pos="0 0 {link.com_m!r}" mass="{link.mass_kg!r}"'
                f' diaginertia="{inertia}"/>{body}</body>'
            )
        model = mujoco.MjModel.from_xml_string(
            f'<mujoco><option timestep="{TICK_S}" integrator="{integrator}"'
            f' gravity="0 0 -{GRAVITY_M_S2}"><flag constraint="disable" contact="disable"/>'
            f"</option><worldbody>{body}</worldbody><actuator>{actuators}</actuator></mujoco>"
        )
        self._model, self._data, self._step = model, mujoco.MjData(model), mujoco.mj_step
        self._data.qpos[:] = config.initial_angles_rad
        self._torques = self._data.qfrc_applied
        self._angles, self._rates = self._data.qpos, self._data.qvel

    def state(self) -> tuple[Sequence[float], Sequence[float]]:
        """Return the joint angles and rates."""
        return self._angles.tolist(), self._rates.tolist()

    def step(self, torques_nm: Sequence[float]) -> None:
        """Advance by one tick."""
        self._torques[:] = torques_nm
        self._step(self._model, self._data)

    def hold_upright(self, ticks: int) -> None:
        """Run a PD law in Python, on MuJoCo's own arrays."""
        kp, kd = np.array(KP_NM_RAD), np.array(KD_NM_S_RAD)
        for _ in range(ticks):
            self._torques[:] = -kp * self._angles - kd * self._rates
            self._step(self._model, self._data)


class MujocoRollout(Mujoco):
    """MuJoCo with RK4 and the PD law in position actuators, so that no tick returns to Python."""

    def __init__(self, config: PlantConfig) -> None:
        from mujoco.rollout import rollout  # noqa: PLC0415 - may be missing

        gains = enumerate(zip(KP_NM_RAD, KD_NM_S_RAD, strict=True))
        servos = (f'<position joint="j{i}" kp="{kp}" kv="{kd}"/>' for i, (kp, kd) in gains)
        super().__init__(config, "RK4", "".join(servos))
        self._rollout = rollout

    def hold_upright(self, ticks: int) -> None:
        """Compute all ticks in one call, which returns the state of each."""
        initial = np.concatenate([[0.0], self._angles, self._rates])
        states, _ = self._rollout(self._model, self._data, initial, nstep=ticks)
        self._angles[:], self._rates[:] = np.split(states[0, -1, 1:], 2)


def mujoco_rk4(config: PlantConfig) -> Mujoco:
    """Return MuJoCo with RK4, the integrator that decmesh uses."""
    return Mujoco(config, "RK4")


def mujoco_euler(config: PlantConfig) -> Mujoco:
    """Return MuJoCo with its default integrator, semi-implicit Euler."""
    return Mujoco(config, "Euler")


class Arrays:
    """Base class that integrates a NumPy state with RK4; subclasses compute the accelerations."""

    def __init__(self, config: PlantConfig) -> None:
        self._q: Floats = np.array(config.initial_angles_rad)
        self._v: Floats = np.zeros(len(config.segment_specs))

    def state(self) -> tuple[Sequence[float], Sequence[float]]:
        """Return the joint angles and rates."""
        return self._q.tolist(), self._v.tolist()

    def step(self, torques_nm: Sequence[float]) -> None:
        """Advance by one classical Runge-Kutta step."""
        q, v, h, tau = self._q, self._v, TICK_S, np.array(torques_nm)
        a1 = self.acceleration(q, v, tau)
        v2 = v + 0.5 * h * a1
        a2 = self.acceleration(q + 0.5 * h * v, v2, tau)
        v3 = v + 0.5 * h * a2
        a3 = self.acceleration(q + 0.5 * h * v2, v3, tau)
        v4 = v + h * a3
        a4 = self.acceleration(q + h * v3, v4, tau)
        self._q = q + h / 6.0 * (v + 2.0 * (v2 + v3) + v4)
        self._v = v + h / 6.0 * (a1 + 2.0 * (a2 + a3) + a4)

    def acceleration(self, q: Floats, v: Floats, tau: Floats) -> Floats:
        """Return the joint accelerations."""
        raise NotImplementedError


class Pinocchio(Arrays):
    """Accelerations from Pinocchio's articulated-body algorithm."""

    def __init__(self, config: PlantConfig) -> None:
        import pinocchio as pin  # noqa: PLC0415 - may be missing

        super().__init__(config)
        model, height_m, joint = pin.Model(), 0.0, 0
        model.gravity.linear = np.array([0.0, 0.0, -GRAVITY_M_S2])
        for i, link in enumerate(config.segment_specs):
            placement = pin.SE3(np.eye(3), np.array([0.0, 0.0, height_m]))
            joint = model.addJoint(joint, pin.JointModelRY(), placement, f"joint_{i}")
            com = np.array([0.0, 0.0, link.com_m])
            inertia = pin.Inertia(link.mass_kg, com, link.inertia_kg_m2 * np.eye(3))
            model.appendBodyToJoint(joint, inertia, pin.SE3.Identity())
            height_m = link.length_m
        self._model, self._data, self._aba = model, model.createData(), pin.aba

    def acceleration(self, q: Floats, v: Floats, tau: Floats) -> Floats:
        """Return the joint accelerations."""
        # Copy the result, because Pinocchio overwrites it in the next call.
        return np.array(self._aba(self._model, self._data, q, v, tau))


class Numpy(Arrays):
    """The equations of `plant_server.body.chain` in NumPy."""

    def __init__(self, config: PlantConfig) -> None:
        super().__init__(config)
        chain = Chain(config.segment_specs)
        lower = np.array(
            [[*row, *[0.0] * (chain.size - len(row))] for row in chain._inertias], dtype=np.float64
        )
        self._inertias = lower + np.tril(lower, -1).T
        self._weights = np.array(chain._weights)
        self._sum = np.tril(np.ones((chain.size, chain.size)))
        self._difference = np.linalg.inv(self._sum)

    def acceleration(self, q: Floats, v: Floats, tau: Floats) -> Floats:
        """Return the joint accelerations."""
        theta, omega = self._sum @ q, self._sum @ v
        differences = theta[:, None] - theta
        forces = self._difference.T @ tau + self._weights * np.sin(theta)
        forces -= (self._inertias * np.sin(differences)) @ (omega * omega)
        matrix: Floats = self._inertias * np.cos(differences)
        return np.asarray(self._difference @ np.linalg.solve(matrix, forces), dtype=np.float64)


class SolveIvp:
    """The built-in equations, integrated per tick by SciPy's `solve_ivp` with its defaults."""

    def __init__(self, config: PlantConfig) -> None:
        self._acceleration: Callable[..., list[float]] = Chain(
            config.segment_specs
        ).accelerations_rad_s2
        self._size = len(config.segment_specs)
        self._state: list[float] = [*config.initial_angles_rad, *[0.0] * self._size]

    def state(self) -> tuple[Sequence[float], Sequence[float]]:
        """Return the joint angles and rates."""
        return self._state[: self._size], self._state[self._size :]

    def step(self, torques_nm: Sequence[float]) -> None:
        """Advance by one tick."""

        def slope(_time_s: float, state: Any) -> list[float]:
            q, v = state[: self._size].tolist(), state[self._size :].tolist()
            return [*v, *self._acceleration(q, v, torques_nm)]

        self._state = solve_ivp(slope, (0.0, TICK_S), self._state).y[:, -1].tolist()
