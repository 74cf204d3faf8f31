"""What tests of the dynamics share: chains and states at random, and MuJoCo to ask about them."""

from collections.abc import Sequence
from typing import NamedTuple

import mujoco
import numpy as np
from numpy.typing import NDArray

from plant_server.body.chain import Chain
from plant_server.body.disturbances import Contact
from plant_server.body.support import Support
from protocol.robot.body_changes import Load
from protocol.robot.hardware import Segment
from protocol.robot.structure import GROUND, Structure, in_line

Floats = NDArray[np.float64]
State = tuple[list[float], list[float], list[float]]


def random_links(size: int, *, seed: int, beside: float = 0.0) -> tuple[Segment, ...]:
    """Links from finger to torso, their mass anywhere along them.

    And up to that share of their length beside them.
    """
    rng = np.random.default_rng(seed)
    links = []
    for _ in range(size):
        mass_kg, length_m = float(rng.uniform(0.5, 40.0)), float(rng.uniform(0.1, 0.8))
        com_m = length_m * float(rng.uniform(0.1, 1.0))
        inertia_kg_m2 = mass_kg * length_m**2 * float(rng.uniform(0.02, 0.2))
        forward_m = length_m * float(rng.uniform(-beside, beside)) if beside else 0.0
        links.append(Segment(mass_kg, length_m, com_m, inertia_kg_m2, forward_m))
    return tuple(links)


def random_states(size: int, *, count: int) -> list[State]:
    """Angles, rates and torques, over the whole circle and faster than a body moves."""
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
    """Who stands on whom, by chance."""
    rng = np.random.default_rng([size, seed])
    return Structure((GROUND, *(int(rng.integers(0, joint)) for joint in range(1, size))))


class Reference(NamedTuple):
    """What MuJoCo says of one state."""

    mass_matrix: Floats
    bias_nm: Floats
    accelerations_rad_s2: Floats
    com_m: Floats
    com_rise_m_s: float


class Oracle:
    """The same links in MuJoCo: hinges about y, z up, so forward is x and positive as here.

    Loads are bodies of their own, fastened to their links.
    """

    def __init__(
        self,
        links: Sequence[Segment],
        structure: Structure | None = None,
        loads: Sequence[Load] = (),
    ) -> None:
        parents = (structure or in_line(len(links))).parents
        standing = [""] * (len(links) + 1)
        for load in loads:
            inertia = " ".join([repr(load.inertia_kg_m2)] * 3)
            standing[load.link] += (
                f'<body pos="0 0 {load.at_m!r}"><inertial pos="0 0 0" mass="{load.mass_kg!r}"'
                f' diaginertia="{inertia}"/></body>'
            )
        for joint in reversed(range(len(links))):
            link, parent = links[joint], parents[joint]
            height = 0.0 if parent == GROUND else links[parent].length_m
            # Only the inertia about y matters in the plane; a sphere's satisfies MuJoCo.
            inertia = " ".join([repr(link.inertia_kg_m2)] * 3)
            standing[parent] += (
                f'<body pos="0 0 {height!r}"><joint name="{joint}" type="hinge" axis="0 1 0"/>'
                f'<inertial pos="{link.com_forward_m!r} 0 {link.com_m!r}" mass="{link.mass_kg!r}"'
                f' diaginertia="{inertia}"/>{standing[joint]}</body>'
            )
        world = f"<worldbody>{standing[GROUND]}</worldbody>"
        self.xml = f'<mujoco><option gravity="0 0 -9.81"/>{world}</mujoco>'
        self.model = mujoco.MjModel.from_xml_string(self.xml)
        self.data = mujoco.MjData(self.model)
        self.places = [self.model.joint(str(joint)).id for joint in range(len(links))]
        """MuJoCo's own numbers of the joints: it follows one branch to its end."""

    def at(self, state: State) -> Reference:
        model, data, places = self.model, self.data, self.places
        data.qpos[places], data.qvel[places], data.qfrc_applied[places] = state
        mujoco.mj_forward(model, data)
        mujoco.mj_subtreeVel(model, data)
        matrix = np.zeros((model.nv, model.nv))
        for row, unit in zip(matrix, np.eye(model.nv), strict=True):
            mujoco.mj_mulM(model, data, row, unit)
        return Reference(
            matrix[np.ix_(places, places)],
            data.qfrc_bias[places],
            data.qacc[places],
            data.subtree_com[1, [0, 2]].copy(),
            float(data.subtree_linvel[1, 2]),
        )


class MovingOracle:
    """The links in MuJoCo on a slide and a hinge, which move as the support does."""

    def __init__(self, chain: Chain) -> None:
        inner = Oracle(chain.links).xml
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

    def carry_accelerometer(self, link: int, at_m: float) -> None:
        """Put one on a link, so far from its joint; then `data.sensordata` is what it says."""
        joint, site = f'<joint name="{link}"', f'<site name="imu" pos="0 0 {at_m!r}"/>'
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
        """At the joints, for a motion of joints and support."""
        return self.forces(support, angles_rad, rates_rad_s, accelerations_rad_s2)[2:]

    def forces(
        self,
        support: Support,
        angles_rad: Sequence[float],
        rates_rad_s: Sequence[float],
        accelerations_rad_s2: Sequence[float],
    ) -> Floats:
        """As above, and before them what drives the slide and the hinge below the ankle."""
        data = self.data
        data.qpos[:] = support.translation_m, support.tilt_rad, *angles_rad
        data.qvel[:] = support.translation_m_s, support.tilt_rad_s, *rates_rad_s
        data.qacc[:] = support.translation_m_s2, support.tilt_rad_s2, *accelerations_rad_s2
        mujoco.mj_inverse(self.model, data)
        found: Floats = data.qfrc_inverse.copy()
        return found

    def contact_torques_nm(self, contact: Contact) -> Floats:
        """At the joints, of a force and a moment in the posture that was asked about last."""
        model, data, body = self.model, self.data, contact.link + 2
        point = data.xpos[body] + data.xmat[body].reshape(3, 3) @ [0.0, 0.0, contact.at_m]
        force, moment = [contact.forward_n, 0.0, contact.up_n], [0.0, contact.moment_nm, 0.0]
        found = np.zeros(model.nv)
        mujoco.mj_applyFT(
            model, data, np.array(force), np.array(moment), np.asarray(point), body, found
        )
        return found[2:]


def relative_error(ours: object, theirs: Floats) -> float:
    """Largest difference over the largest entry."""
    return float(np.abs(np.asarray(ours) - theirs).max() / np.abs(theirs).max())
