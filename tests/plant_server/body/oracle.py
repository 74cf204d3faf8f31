"""Random bodies and states, and MuJoCo as the reference for their dynamics."""

from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

import numpy as np
import pytest
from msgspec.structs import replace
from numpy.typing import NDArray

from plant_server.body.chain import Chain
from plant_server.body.disturbances import Contact
from plant_server.body.support import Support
from protocol.robot.body_changes import Load
from protocol.robot.hardware import Segment
from protocol.robot.structure import GROUND, Structure, in_line

with suppress(ModuleNotFoundError):  # Only a test that builds an `Oracle` is then skipped.
    import mujoco

Floats = NDArray[np.float64]
State = tuple[list[float], list[float], list[float]]


def random_segments(size: int, *, seed: int, beside: float = 0.0) -> tuple[Segment, ...]:
    """Return segments from finger to torso size, with random centres of mass.

    `beside` is the largest offset of a centre of mass from the axis, as a fraction of the length.
    """
    rng = np.random.default_rng(seed)
    segments = []
    for _ in range(size):
        mass_kg, length_m = float(rng.uniform(0.5, 40.0)), float(rng.uniform(0.1, 0.8))
        com_m = length_m * float(rng.uniform(0.1, 1.0))
        inertia_kg_m2 = mass_kg * length_m**2 * float(rng.uniform(0.02, 0.2))
        forward_m = length_m * float(rng.uniform(-beside, beside)) if beside else 0.0
        segments.append(Segment(mass_kg, length_m, com_m, inertia_kg_m2, forward_m))
    return tuple(segments)


def with_rotors(segments: Sequence[Segment], *, seed: int) -> tuple[Segment, ...]:
    """Give most joints a rotor of 0.01 to 300 times the inertia of their segment."""
    rng = np.random.default_rng([seed, len(segments)])
    ratios = 10.0 ** rng.uniform(-2.0, 2.5, len(segments)) * (rng.random(len(segments)) < 0.8)
    return tuple(
        replace(segment, armature_kg_m2=ratio * segment.inertia_kg_m2)
        for segment, ratio in zip(segments, ratios.tolist(), strict=True)
    )


def random_states(size: int, *, count: int) -> list[State]:
    """Return angles, rates and torques over the full circle and beyond realistic speeds."""
    rng = np.random.default_rng(100 + size)
    return [
        (
            rng.uniform(-np.pi, np.pi, size).tolist(),
            rng.uniform(-5.0, 5.0, size).tolist(),
            rng.uniform(-200.0, 200.0, size).tolist(),
        )
        for _ in range(count)
    ]


def random_structure(size: int, *, seed: int) -> Structure:
    """Return a random tree of joints."""
    rng = np.random.default_rng([size, seed])
    return Structure((GROUND, *(int(rng.integers(0, joint)) for joint in range(1, size))))


class Reference(NamedTuple):
    """MuJoCo's results for one state."""

    mass_matrix: Floats
    bias_nm: Floats
    accelerations_rad_s2: Floats
    com_m: Floats
    com_rise_m_s: float


class Oracle:
    """The same segments in MuJoCo, with hinges about y and z up, so that +x is forward.

    Each load is a separate body welded to its segment.
    """

    def __init__(
        self,
        segments: Sequence[Segment],
        structure: Structure | None = None,
        loads: Sequence[Load] = (),
    ) -> None:
        parents = (structure or in_line(len(segments))).parents
        children_xml = [""] * (len(segments) + 1)
        for load in loads:
            inertia = " ".join([repr(load.inertia_kg_m2)] * 3)
            children_xml[load.link] += (
                f'<body pos="0 0 {load.at_m!r}"><inertial pos="0 0 0" mass="{load.mass_kg!r}"'
                f' diaginertia="{inertia}"/></body>'
            )
        for joint in reversed(range(len(segments))):
            segment, parent = segments[joint], parents[joint]
            height = 0.0 if parent == GROUND else segments[parent].length_m
            # Only the inertia about y matters in the plane; a sphere's satisfies MuJoCo.
            inertia = " ".join([repr(segment.inertia_kg_m2)] * 3)
            children_xml[parent] += (
                f'<body pos="0 0 {height!r}"><joint name="{joint}" type="hinge" axis="0 1 0"'
                f' armature="{segment.armature_kg_m2!r}"/>'
                f'<inertial pos="{segment.com_forward_m!r} 0 {segment.com_m!r}"'
                f' mass="{segment.mass_kg!r}" diaginertia="{inertia}"/>{children_xml[joint]}</body>'
            )
        world = f"<worldbody>{children_xml[GROUND]}</worldbody>"
        pytest.importorskip("mujoco")
        self.xml = f'<mujoco><option gravity="0 0 -9.81"/>{world}</mujoco>'
        self.model = mujoco.MjModel.from_xml_string(self.xml)
        self.data = mujoco.MjData(self.model)
        self.joint_ids = [self.model.joint(str(joint)).id for joint in range(len(segments))]
        """MuJoCo's index of each joint; it numbers them depth-first."""

    def at(self, state: State) -> Reference:
        model, data, indices = self.model, self.data, self.joint_ids
        data.qpos[indices], data.qvel[indices], data.qfrc_applied[indices] = state
        mujoco.mj_forward(model, data)
        mujoco.mj_subtreeVel(model, data)
        matrix = np.zeros((model.nv, model.nv))
        for row, unit in zip(matrix, np.eye(model.nv), strict=True):
            mujoco.mj_mulM(model, data, row, unit)
        return Reference(
            matrix[np.ix_(indices, indices)],
            data.qfrc_bias[indices],
            data.qacc[indices],
            data.subtree_com[1, [0, 2]].copy(),
            float(data.subtree_linvel[1, 2]),
        )


class MovingOracle:
    """The segments in MuJoCo on a slide and a hinge that represent the support."""

    def __init__(self, chain: Chain) -> None:
        inner = Oracle(chain.segments).xml
        self.xml = inner.replace(
            "<worldbody>",
            '<worldbody><body><joint type="slide" axis="1 0 0"/>'
            '<joint type="hinge" axis="0 1 0"/>'
            '<inertial pos="0 0 0" mass="1" diaginertia="1 1 1"/>',
        ).replace("</worldbody>", "</body></worldbody>")
        self._load()

    def _load(self) -> None:
        self.model = mujoco.MjModel.from_xml_string(self.xml)
        self.data = mujoco.MjData(self.model)

    def add_accelerometer(self, segment: int, at_m: float) -> None:
        """Add an accelerometer at `at_m` from a segment's joint; read it in `data.sensordata`."""
        joint, site = f'<joint name="{segment}"', f'<site name="imu" pos="0 0 {at_m!r}"/>'
        sensor = '</worldbody><sensor><accelerometer site="imu"/></sensor>'
        self.xml = self.xml.replace(joint, site + joint).replace("</worldbody>", sensor)
        self._load()

    def torques_nm(
        self,
        support: Support,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
    ) -> Floats:
        """Return the joint torques for a motion of the joints and the support."""
        return self.forces(support, angles_rad, rates_rad_s, accelerations_rad_s2)[2:]

    def forces(
        self,
        support: Support,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
    ) -> Floats:
        """Return the forces on the support's slide and hinge, followed by the joint torques."""
        data = self.data
        data.qpos[:] = support.translation_m, support.tilt_rad, *angles_rad
        data.qvel[:] = support.translation_m_s, support.tilt_rad_s, *rates_rad_s
        data.qacc[:] = support.translation_m_s2, support.tilt_rad_s2, *accelerations_rad_s2
        mujoco.mj_inverse(self.model, data)
        result: Floats = data.qfrc_inverse.copy()
        return result

    def contact_torques_nm(self, contact: Contact) -> Floats:
        """Return the joint torques of a contact in the most recently evaluated posture."""
        model, data, body = self.model, self.data, contact.segment + 2
        point = data.xpos[body] + data.xmat[body].reshape(3, 3) @ [0.0, 0.0, contact.at_m]
        force, moment = [contact.forward_n, 0.0, contact.up_n], [0.0, contact.moment_nm, 0.0]
        torques = np.zeros(model.nv)
        mujoco.mj_applyFT(
            model, data, np.array(force), np.array(moment), np.asarray(point), body, torques
        )
        return torques[2:]


def relative_error(actual: object, expected: Floats) -> float:
    """Return the largest difference divided by the largest expected entry."""
    return float(np.abs(np.asarray(actual) - expected).max() / np.abs(expected).max())
