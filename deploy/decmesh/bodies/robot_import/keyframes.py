"""Apply a named keyframe of a MuJoCo file.

A biped's upper body is moved into the keyframe, so its joints are locked at those angles. The legs
stay in the zero pose, where their axes and soles are measured. The floating base is ignored.
"""

from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

import numpy as np

from decmesh.bodies.robot_import.compiled import CompiledRobot
from decmesh.bodies.robot_import.diagnostic_groups import NAMES_MAX, DiagnosticGroups
from decmesh.bodies.robot_import.error import RobotError
from decmesh.bodies.robot_import.legs import Limb, ancestors
from decmesh.bodies.robot_import.source import file_text, parse_document
from decmesh.tabular.columns import Floats
from plant_server.body.mujoco_library import mujoco

SEARCHED_FILES_MAX, SEARCHED_BYTES_MAX = 30, 1 << 20


def apply_keyframe(robot: CompiledRobot, legs: Sequence[Limb], name: str, folder: Path) -> Floats:
    """Move the upper body in `robot.data`; return the keyframe's `qpos`. Raises `RobotError`."""
    model, data = robot.model, robot.data
    known = [model.key(number).name for number in range(model.nkey)]
    if not name or name not in known:
        raise RobotError(_unknown(name, list(filter(None, known)), folder))
    qpos: Floats = model.key(name).qpos.copy()
    if not np.isfinite(qpos).all():
        raise RobotError(
            f"keyframe {name!r} has a non-finite value in qpos; correct it, or use --knee-bend"
        )
    lower = {body for leg in legs for body in (*leg.bodies, *ancestors(model, leg.bodies[0]))}
    ends = [*model.jnt_qposadr[1:], model.nq]
    for body, start, end in zip(model.jnt_bodyid, model.jnt_qposadr, ends, strict=True):
        if legs and body not in lower:
            data.qpos[start:end] = qpos[start:end]
    mujoco.mj_kinematics(model, data)
    mujoco.mj_comPos(model, data)
    return qpos


def report_short_keyframe(
    robot: CompiledRobot, legs: Sequence[Limb], notes: DiagnosticGroups, warnings: DiagnosticGroups
) -> None:
    """Name the joints that a `qpos` omits. A body before the robot shifts its values."""
    model, size = robot.model, robot.key_size
    in_legs = {joint for leg in legs for joint in leg.hinges}
    omitted = np.flatnonzero(model.jnt_qposadr >= size).tolist() if size else []
    (warnings if in_legs.intersection(omitted) else notes).add(
        f"the keyframe has {size} of {model.nq} values; as in MuJoCo, they apply in the order of"
        " the bodies, and these joints keep the zero pose",
        [
            model.joint(i).name or f"joint of {model.body(model.jnt_bodyid[i]).name}"
            for i in omitted
        ],
    )


def _unknown(name: str, known: list[str], folder: Path) -> str:
    """Return an error that lists the keyframes, also those of scene files in the same folder."""
    line = f"no keyframe {name!r:.40}; this file has {', '.join(known[:NAMES_MAX]) or 'none'}"
    others = []
    for file in sorted(folder.glob("*.xml"))[:SEARCHED_FILES_MAX]:
        with suppress(OSError, RobotError):
            if file.is_file() and file.stat().st_size <= SEARCHED_BYTES_MAX:
                keys = parse_document(file_text(file), folder).findall("keyframe/key[@name]")
                names = [key.attrib["name"] for key in keys if key.attrib["name"] not in known]
                if name in names:
                    return f"{line}; import {file}, which has it"
                others += [f"{file.name} has {', '.join(names[:NAMES_MAX])}"] if names else []
    return "; ".join([line, *others, "name one of these" if known else "use --knee-bend"])
