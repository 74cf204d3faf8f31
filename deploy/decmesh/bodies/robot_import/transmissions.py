"""Prepare the actuators of a model whose strength depends on more than their own attributes.

A tendon or site needs shapes that the import may have removed. A muscle's default strength and its
range of lengths follow from the inertias, which the import replaces before it compiles the model.
"""

from typing import Any

from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.document import problem_of
from plant_server.body.mujoco_library import mujoco

ON_JOINTS = (mujoco.mjtTrn.mjTRN_JOINT.value, mujoco.mjtTrn.mjTRN_JOINTINPARENT.value)
_FORCE, _SCALE = 2, 3
"""The places of a muscle's peak force, and of the scale that applies if that is negative."""


def keep_actuated_tendons(spec: Any, notes: DiagnosticGroups) -> None:
    """Delete the other tendons, and report both kinds."""
    on_tendon = mujoco.mjtTrn.mjTRN_TENDON
    actuated = {actuator.target for actuator in spec.actuators if actuator.trntype == on_tendon}
    for tendon in list(spec.tendons):
        tendon.material = ""
        if tendon.name in actuated:
            notes.add("tendons ignored, except for the torque of their actuators", [tendon.name])
        else:
            notes.add("tendons ignored", [tendon.name or "unnamed"])
            spec.delete(tendon)


def settle_actuators(spec: Any, warnings: DiagnosticGroups) -> bool:
    """Fix the muscles' strengths. If MuJoCo rejects such actuators, delete them; return False."""
    dependent = {
        number: actuator
        for number, actuator in enumerate(spec.actuators)
        if actuator.trntype.value not in ON_JOINTS or _is_muscle(actuator)
    }
    if not dependent:
        return True
    try:
        model = _trial_model(spec)
    except ValueError as error:
        names = [actuator.name or f"on {actuator.target}" for actuator in dependent.values()]
        warnings.add(f"actuators cannot be read ({problem_of(str(error))})", names)
        for element in (*dependent.values(), *spec.tendons):
            spec.delete(element)
        return False
    for number, muscle in dependent.items():
        if _is_muscle(muscle):
            output = model.actuator_outadr[number]
            muscle.lengthrange = model.actuator_lengthrange[output]
            acceleration = max(model.actuator_acc0[output], mujoco.mjMINVAL)
            for parameters in (muscle.gainprm, muscle.biasprm):
                if parameters[_FORCE] < 0.0 < parameters[_SCALE]:
                    parameters[_FORCE] = parameters[_SCALE] / acceleration
    return True


def _trial_model(spec: Any) -> Any:
    """Compile a copy that has the file's inertias. Raises ValueError."""
    trial = spec.copy()
    if len(trial.actuators) < len(spec.actuators):  # A copy omits them silently.
        raise ValueError("a tendon, site or shape is missing")
    trial.compiler.balanceinertia = True
    return trial.compile()


def _is_muscle(actuator: Any) -> bool:
    return bool(
        actuator.gaintype == mujoco.mjtGain.mjGAIN_MUSCLE
        or actuator.biastype == mujoco.mjtBias.mjBIAS_MUSCLE
    )
