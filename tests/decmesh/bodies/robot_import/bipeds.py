"""A small biped as URDF and as MuJoCo XML, in any position and with its parts in any order."""

import numpy as np
from scipy.spatial.transform import Rotation

MASSES_KG = [5.0, 9.0, 26.0]
"""Masses of the shanks, of the thighs with the roll links, and of the trunk with the arms."""
LEG = [  # Name, origin, axis, range, mass, centre of mass.
    ("hip", (0, 0.1, 0), (0, 1, 0), (-1.5, 0.5), 0.5, (0, 0, 0)),
    ("roll", (0, 0, 0), (1, 0, 0), (-0.4, 0.4), 4.0, (0.01, 0, -0.18)),
    ("knee", (0, 0, -0.4), (0, 1, 0), (-0.1, 2.0), 2.5, (0, 0, -0.17)),
    ("ankle", (0, 0, -0.38), (0, 1, 0), (-0.9, 0.6), 0.8, (0.03, 0, -0.04)),
    ("toe", (0.12, 0, -0.04), (0, 1, 0), (-0.5, 0.5), 0.2, (0.02, 0, 0)),
]
ARM = [
    ("upper", (0, 0.2, 0.45), (0, 1, 0), (-2, 2), 2.0, (0, 0, -0.1)),
    ("lower", (0, 0, -0.3), (0, 1, 0), (-2, 0), 1.0, (0.02, 0, -0.1)),
]
MOMENTS = np.diag([0.06, 0.05, 0.02])
SOLE = np.array([0.04, 0.0, -0.05])
"""The centre of a box that reaches 0.15 m ahead of the ankle and 0.07 m behind it."""
UPRIGHT = Rotation.identity()


def vec(values):
    return " ".join(repr(float(value)) for value in values)


def limbs(rng):
    """Return legs and arms. The sides are called a and b, so that names reveal no direction."""
    all_limbs = [
        [(f"{name}_{side}", (x, sign * y, z), *rest) for name, (x, y, z), *rest in limb]
        for limb in (LEG, ARM)
        for side, sign in (("a", 1), ("b", -1))
    ]
    return all_limbs if rng is None else [all_limbs[i] for i in rng.permutation(len(all_limbs))]


def mjcf(rot=UPRIGHT, pos=(0, 0, 1), rng=None):
    """Return the biped as MuJoCo XML, with the root body rotated and translated."""
    moments = f'diaginertia="{vec(MOMENTS.diagonal())}"'
    bodies = motors = ""
    for limb in limbs(rng):
        for name, origin, axis, stops, mass_kg, com in limb:
            bodies += f"""<body name="{name}" pos="{vec(origin)}">
            <joint name="{name}" axis="{vec(axis)}" range="{vec(stops)}"/>
            <inertial pos="{vec(com)}" mass="{mass_kg}" {moments}/>"""
            if name.startswith("ankle"):
                bodies += f'<geom type="box" pos="{vec(SOLE)}" size="0.11 0.04 0.01"/>'
            motors += f'<motor joint="{name}" gear="50" ctrlrange="-2 2"/>'
        bodies += "</body>" * len(limb)
    return f"""<mujoco><compiler angle="radian"/><worldbody>
    <body name="trunk" pos="{vec(pos)}" quat="{vec(np.roll(rot.as_quat(), 1))}"><freejoint/>
    <inertial pos="0 0 0.25" mass="20" {moments}/>{bodies}</body>
    </worldbody><actuator>{motors}</actuator></mujoco>"""


def urdf(rot=UPRIGHT, pos=(0, 0, 0), rng=None):
    """Return the biped as URDF, with every vector and tensor rotated as in a CAD export."""
    parts = [link("trunk", 20.0, rot.apply([0, 0, 0.25]) + pos, rot)]
    for limb in limbs(rng):
        parent, offset = "trunk", np.array(pos)
        for name, origin, axis, (low, high), mass_kg, com in limb:
            parts += [
                link(name, mass_kg, rot.apply(com), rot),
                f"""<joint name="{name}" type="revolute">
                <parent link="{parent}"/><child link="{name}"/>
                <origin xyz="{vec(rot.apply(origin) + offset)}"/>
                <axis xyz="{vec(rot.apply(axis))}"/>
                <limit lower="{low}" upper="{high}" effort="100" velocity="5"/></joint>""",
            ]
            parent, offset = name, np.zeros(3)
    order = range(len(parts)) if rng is None else rng.permutation(len(parts))
    return '<robot name="biped">\n' + "\n".join(parts[i] for i in order) + "\n</robot>"


def link(name, mass_kg, com, rot=UPRIGHT):
    tensor = rot.as_matrix() @ MOMENTS @ rot.as_matrix().T
    moments = " ".join(
        f'i{"xyz"[i]}{"xyz"[j]}="{tensor[i, j]:.17g}"' for i in range(3) for j in range(i, 3)
    )
    rpy = rot.as_euler("xyz", suppress_warnings=True)
    sole = f"""<collision><origin xyz="{vec(rot.apply(SOLE))}" rpy="{vec(rpy)}"/>
    <geometry><box size="0.22 0.08 0.02"/></geometry></collision>"""
    return f"""<link name="{name}"><inertial><origin xyz="{vec(com)}"/><mass value="{mass_kg}"/>
    <inertia {moments}/></inertial>{sole if name.startswith("ankle") else ""}</link>"""
