"""The MuJoCo model of a planar body on a free foot. x is forward, z is up, hinges turn about y.

The coordinates are the support's translation and tilt, then the foot's slip, lift and tip relative
to the support, then the joint angles.

The foot is a rigid line at the height of the ankle that touches the support at heel and toes. It
has inertia but no weight, so it tips at the same static torque as the built-in massless foot.

A coordinate with prescribed motion (the support, a braked joint) gets an armature so large that no
other force changes its rate beyond rounding. An equality constraint would be soft.
"""

from abc import ABC, abstractmethod
from collections.abc import Sequence
from hashlib import sha256
from typing import Any

import numpy as np

from plant_server.body.linkage import Linkage
from plant_server.body.mujoco_library import mujoco
from plant_server.body.stops import Stops
from protocol.robot.hardware import FootSpec
from protocol.robot.structure import GROUND

TRANSLATION, TILT, SLIP, LIFT, TIP, ANKLE = range(6)
"""Indices of the coordinates. Joint i has `ANKLE` + i."""
PRESCRIBED_ARMATURE = 1e20
TOLERANCE = 1e-10
FOOT_MASS_SHARE = 0.029
"""Both feet, as a fraction of the body's mass (Winter)."""
INERTIA_MIN_KG_M2 = 1e-14
"""MuJoCo rejects a point mass."""
IMPEDANCE = (0.9999, 0.9999, 0.001, 0.5, 2.0)
"""MuJoCo's hardest constraints. With its default the sole acts as a soft spring at the ankle."""
FRICTION_SOFTNESS = 1e-3
"""Scales the compliance of joint friction. `IMPEDANCE` alone lets a light segment creep."""
CONTACT_RADIUS_M = 1e-6
OVERLAP_M = 1e-9
"""Initial penetration, so that both contacts are active in the first step."""
SUPPORT_HALF_SIZE_M = 1000.0
NO_STOP_RAD = 1e9
FORWARD, SIDEWAYS, UP = (1, 0, 0), (0, 1, 0), (0, 0, 1)
HINGE, SLIDE = mujoco.mjtJoint.mjJNT_HINGE, mujoco.mjtJoint.mjJNT_SLIDE
VELOCITY_STAGE, RUNGE_KUTTA_ORDER = int(mujoco.mjtStage.mjSTAGE_VEL), 4


class CompiledModel(ABC):
    """A compiled model with its state. The arrays are views of MuJoCo's memory.

    `positions` and `rates` have the same index for a hinge, its coordinate.
    """

    def __init__(self, spec: Any, hinges: Sequence[Any], response: tuple[float, float]) -> None:
        """Compile a model; `hinges` are those of the boards, and `response` is their `solref`."""
        if mujoco.get_mju_user_warning() is None:
            # The default handler writes a log file. The body detects divergence itself.
            mujoco.set_mju_user_warning(lambda _text: None)
        self._model = model = spec.compile()
        self._step_s, self._response = model.opt.timestep, response
        self._mobility = model.dof_invweight0.copy()
        self._rotors = model.dof_armature.copy()
        self._data = data = mujoco.MjData(model)
        self.joints = model.jnt_dofadr[[hinge.id for hinge in hinges]]
        """The coordinate of each joint. MuJoCo numbers the joints of a tree depth-first."""
        extra = model.nq - model.nv  # A free base has four numbers for its three rotations.
        self.positions, self._rests = data.qpos[extra:], model.qpos_spring[extra:]
        self.rates, self.accelerations = data.qvel, data.qacc
        self.forces, self.wrenches = data.qfrc_applied, data.xfrc_applied
        self.state = data.qpos, data.qvel, data.qacc_warmstart
        """All that one step passes on to the next."""
        self._evaluated_state: bytes | None = None
        """The positions and rates of a reusable evaluation. Every edit of the model clears it."""

    @abstractmethod
    def evaluate(self) -> None:
        """Update the quantities that MuJoCo derives from the state, such as the mass matrix."""

    def digest(self, time_s: float, steps: int) -> bytes:
        """Return a hash of all parameters that affect `step` with these arguments."""
        model = self._model
        saved = np.zeros(mujoco.mj_sizeModel(model), np.uint8)
        model.opt.timestep = time_s
        try:
            mujoco.mj_saveModel(model, None, saved)
        finally:
            model.opt.timestep = self._step_s
        return sha256(saved.tobytes() + steps.to_bytes(8)).digest()

    def hold(self, coordinate: int, *, held: bool = True) -> None:
        """Keep the rate of a coordinate constant, or free it again."""
        armature = PRESCRIBED_ARMATURE if held else self._rotors[coordinate]
        self._model.dof_armature[coordinate] = armature
        self._evaluated_state = None

    def set_spring(self, coordinate: int, rest: float, stiffness: float, damping: float) -> None:
        """Set the spring and the damper of a coordinate."""
        self._rests[coordinate] = rest
        self._model.jnt_stiffness[self._model.dof_jntid[coordinate]] = stiffness
        self._model.dof_damping[coordinate] = damping
        self._evaluated_state = None

    def set_friction(self, coordinate: int, torque_nm: float) -> None:
        """Set the dry friction of a coordinate."""
        model = self._model
        model.dof_frictionloss[coordinate] = torque_nm
        model.dof_solref[coordinate], model.dof_solimp[coordinate] = self._response, IMPEDANCE
        model.dof_invweight0[coordinate] = FRICTION_SOFTNESS * self._mobility[coordinate]
        self._evaluated_state = None

    def airborne_rate_per_s(self) -> float:
        """Return a bound on the eigenvalues that springs and dampers cause without contact."""
        model, mobility = self._model, self._mobility
        damping = model.dof_damping * mobility
        stiffness = model.jnt_stiffness[model.dof_jntid] * mobility
        rate_per_s = float(damping.sum() + np.sqrt(np.abs(stiffness.sum())))
        # A singular model has no bound. Its first step diverges, whatever its length.
        return rate_per_s if np.isfinite(rate_per_s) else 0.0

    def stop(self, coordinate: int) -> float:
        """Stop a free coordinate by an impulse on it alone; return the kinetic energy lost in J."""
        self.evaluate()
        impulse, response = np.zeros((2, 1, len(self.rates)))
        impulse[0, coordinate] = 1.0
        mujoco.mj_solveM(self._model, self._data, response, impulse)
        rate = float(self.rates[coordinate])
        size = rate / float(response[0, coordinate])
        self.rates -= size * response[0]
        return 0.5 * size * rate


class MujocoModel(CompiledModel):
    """The planar body on a free foot."""

    def __init__(
        self,
        chain: Linkage,
        sole: FootSpec,
        stops: Sequence[Stops | None],
        *,
        friction: float,
        step_s: float,
    ) -> None:
        spec = empty_spec(chain, step_s)
        # Two steps are the shortest time constant that MuJoCo allows.
        response = (2.0 * step_s, 1.0)
        foot = _add_foot(spec, sole, FOOT_MASS_SHARE * chain.mass_kg, friction, response)
        segments = _add_segments(foot, chain, stops, response)
        super().__init__(spec, [segment.joints[0] for segment in segments], response)
        # The solver's tolerance is relative to the inertias, which include the armatures.
        self._model.opt.tolerance = TOLERANCE * chain.mass_kg / PRESCRIBED_ARMATURE
        self.segments = [segment.id for segment in segments]
        """The row of each segment in `wrenches`."""
        self.reactions = self._data.qfrc_constraint

    def step(self, time_s: float, steps: int) -> None:
        """Integrate over a time in equal steps of the classical Runge-Kutta method."""
        model, data = self._model, self._data
        evaluated_state, self._evaluated_state = self._evaluated_state, None
        if (step_s := time_s / steps) != self._step_s:
            model.opt.timestep = self._step_s = step_s
        elif evaluated_state == self._state():
            # Only the forces have changed since `evaluate`, so this is bit-identical to `mj_step`.
            mujoco.mj_forwardSkip(model, data, VELOCITY_STAGE, 1)
            mujoco.mj_RungeKutta(model, data, RUNGE_KUTTA_ORDER)
            steps -= 1
        if steps:
            mujoco.mj_step(model, data, steps)

    def evaluate(self) -> None:
        """Compute `accelerations` and `reactions` for the current state."""
        mujoco.mj_forward(self._model, self._data)
        self._evaluated_state = self._state()

    def _state(self) -> bytes:
        state: bytes = self.positions.tobytes() + self.rates.tobytes()
        return state


def empty_spec(chain: Linkage, step_s: float) -> Any:
    """Return a model without bodies, with the Runge-Kutta integrator."""
    spec = mujoco.MjSpec()
    spec.compiler.degree = False
    option = spec.option
    option.timestep, option.gravity = step_s, (0.0, 0.0, -chain.gravity_m_s2)
    option.integrator = mujoco.mjtIntegrator.mjINT_RK4
    option.cone = mujoco.mjtCone.mjCONE_ELLIPTIC
    disabled = mujoco.mjtDisableBit
    option.disableflags = disabled.mjDSBL_AUTORESET.value | disabled.mjDSBL_ISLAND.value
    return spec


def _add_body(
    parent: Any, height_m: float, mass_kg: float, com_m: tuple[float, float], inertia_kg_m2: float
) -> Any:
    return parent.add_body(
        pos=(0.0, 0.0, height_m),
        mass=mass_kg,
        ipos=(com_m[0], 0.0, com_m[1]),
        inertia=[max(inertia_kg_m2, INERTIA_MIN_KG_M2)] * 3,
        explicitinertial=True,
    )


def _add_foot(
    spec: Any, sole: FootSpec, mass_kg: float, friction: float, response: tuple[float, float]
) -> Any:
    """Add the support and the foot on it; return the foot."""
    support = _add_body(spec.worldbody, 0.0, 1.0, (0.0, 0.0), 1.0)
    support.add_joint(type=SLIDE, axis=FORWARD, armature=PRESCRIBED_ARMATURE)
    support.add_joint(type=HINGE, axis=SIDEWAYS, armature=PRESCRIBED_ARMATURE)
    only_in_pairs = {"contype": 0, "conaffinity": 0}
    support.add_geom(
        name="support",
        type=mujoco.mjtGeom.mjGEOM_BOX,
        size=(SUPPORT_HALF_SIZE_M, 1.0, 1.0),
        pos=(0.0, 0.0, OVERLAP_M - CONTACT_RADIUS_M - 1.0),
        **only_in_pairs,
    )
    length_m, middle_m = sole.ahead_m + sole.behind_m, 0.5 * (sole.ahead_m - sole.behind_m)
    foot = _add_body(support, 0.0, mass_kg, (middle_m, 0.0), mass_kg * length_m * length_m / 12.0)
    foot.gravcomp = 1.0
    for kind, axis in ((SLIDE, FORWARD), (SLIDE, UP), (HINGE, SIDEWAYS)):
        foot.add_joint(type=kind, axis=axis)
    for name, x_m in (("heel", -sole.behind_m), ("toes", sole.ahead_m)):
        foot.add_geom(name=name, size=[CONTACT_RADIUS_M] * 3, pos=(x_m, 0, 0), **only_in_pairs)
        spec.add_pair(
            geomname1="support",
            geomname2=name,
            condim=3,
            friction=(friction, friction, 0.0, 0.0, 0.0),
            solref=response,
            solimp=IMPEDANCE,
        )
    return foot


def _add_segments(
    foot: Any, chain: Linkage, stops: Sequence[Stops | None], response: tuple[float, float]
) -> list[Any]:
    segments: list[Any] = []
    for segment, parent, stop in zip(chain.segments, chain.structure.parents, stops, strict=True):
        below, height_m = foot, 0.0
        if parent != GROUND:
            below, height_m = segments[parent], chain.segments[parent].length_m
        com_m = segment.com_forward_m, segment.com_m
        segments.append(_add_body(below, height_m, segment.mass_kg, com_m, segment.inertia_kg_m2))
        joint = segments[-1].add_joint(type=HINGE, axis=SIDEWAYS, armature=segment.armature_kg_m2)
        set_stops(joint, stop, response)
    return segments


def set_stops(joint: Any, stops: Stops | None, response: tuple[float, float]) -> None:
    """Give a hinge its end stops, if it has any."""
    if stops is not None:
        joint.limited = mujoco.mjtLimited.mjLIMITED_TRUE
        joint.range = max(stops.low_rad, -NO_STOP_RAD), min(stops.high_rad, NO_STOP_RAD)
        joint.solref_limit, joint.solimp_limit = response, IMPEDANCE
