"""Attributes and elements of MuJoCo XML that its releases from 2.3.3 to 4.0 have removed.

Each is dropped if the body does not depend on it, rewritten if MuJoCo has an equivalent, and
rejected otherwise.
"""

from xml.etree.ElementTree import Element

from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.places import error_at

IGNORED = "options that MuJoCo has removed and that do not affect the body are ignored"
REWRITTEN = "options that MuJoCo has removed are replaced by their equivalents"
UNUSED_ATTRIBUTES = {
    "option": ("apirate", "mpr_iterations", "mpr_tolerance"),
    "option/flag": ("sensornoise", "solverstat"),
    "visual/quality": ("numarrows",),
    "compiler": ("convexhull",),
    "compiler/lengthrange": ("inteval",),
    ".//camera": ("orthographic",),
    ".//body/plugin": ("name",),
    "deformable/flex/contact": ("internal", "vertcollide"),
}
MEMORY_SIZES = ("nconmax", "njmax", "nstack")
"""MuJoCo still reads these, but a size that suited an earlier release may be too small."""
UNUSED_ELEMENTS = {
    "asset/material": (
        *("emissive", "metallic", "normal", "occlusion", "opacity", "orm", "rgb", "rgba"),
        "roughness",
    ),
    "equality": ("flexvert",),
    "extension": ("required",),
}
REPLACED_ATTRIBUTES = {
    (".//joint", "actuatorforcelimited"): ("actuatorfrclimited",),
    (".//joint", "actuatorforcerange"): ("actuatorfrcrange",),
    ("option/flag", "passive"): ("spring", "damper"),
}
"""The attributes that take over the value of a removed one."""
UNSUPPORTED = {
    "compiler[@coordinate='global']": (
        '<compiler coordinate="global"> defines all positions, but MuJoCo no longer reads it;'
        " load and save the model with MuJoCo 2.3.3 to convert it"
    ),
    "equality/distance": (
        "the equality constraint <distance> joins two bodies, but MuJoCo no longer reads it;"
        " replace it with <connect>, or delete it"
    ),
    **{
        f".//composite[@type='{kind}']": (
            f'<composite type="{kind}"> has a mass, but MuJoCo no longer reads it;'
            " replace it with rigid bodies, or delete it"
        )
        for kind in ("particle", "grid", "rope", "loop", "cloth", "box", "cylinder", "ellipsoid")
    },
}


def update_removed_options(root: Element, notes: DiagnosticGroups) -> None:
    """Make a model for an earlier MuJoCo readable by the current one. Raises `RobotError`."""
    for path, problem in UNSUPPORTED.items():
        if (element := root.find(path)) is not None:
            raise error_at(element, problem)
    for path, names in UNUSED_ATTRIBUTES.items():
        for element in root.findall(path):
            found = [name for name in names if element.attrib.pop(name, None) is not None]
            notes.add(IGNORED, (f"{element.tag} {name}" for name in found))
    for path, tags in UNUSED_ELEMENTS.items():
        for parent in root.findall(path):
            notes.add(IGNORED, (f"{parent.tag} {one.tag}" for one in parent if one.tag in tags))
            parent[:] = [child for child in parent if child.tag not in tags]
    for (path, old), successors in REPLACED_ATTRIBUTES.items():
        for element in root.findall(f"{path}[@{old}]"):
            element.attrib = dict.fromkeys(successors, element.attrib.pop(old)) | element.attrib
            notes.add(REWRITTEN, [f"{element.tag} {old}"])
    for size in root.findall("size"):
        size.attrib = {name: value for name, value in size.items() if name not in MEMORY_SIZES}
    _update_mesh_inertia(root, notes)
    _update_collisions(root, notes)


def _update_mesh_inertia(root: Element, notes: DiagnosticGroups) -> None:
    """Move the compiler's choice of how a mesh gives an inertia to each mesh."""
    if exact := _take(root, "compiler", "exactmeshinertia", ("false", "true")):
        for mesh in root.findall("asset/mesh"):
            mesh.attrib.setdefault("inertia", "exact" if exact == "true" else "legacy")
        notes.add(REWRITTEN, ["compiler exactmeshinertia"])


def _update_collisions(root: Element, notes: DiagnosticGroups) -> None:
    """Keep the shapes that collide, because they define the sole."""
    kind = _take(root, "option", "collision", ("all", "dynamic", "predefined"))
    if kind == "dynamic":
        for contact in root.findall("contact"):
            contact[:] = [child for child in contact if child.tag != "pair"]
    elif kind == "predefined" and root.find("contact/pair") is not None:
        for geom in root.findall("worldbody//geom"):
            geom.attrib |= {"contype": "0", "conaffinity": "0"}
    if kind:
        notes.add(IGNORED if kind == "all" else REWRITTEN, ["option collision"])


def _take(root: Element, tag: str, name: str, choices: tuple[str, ...]) -> str | None:
    """Remove an attribute from all sections with a tag, and return its last value."""
    value = None
    for section in root.findall(f"{tag}[@{name}]"):
        if (value := section.attrib.pop(name)) not in choices:
            raise error_at(
                section, f"invalid {tag} {name} {value:.40}; use one of {', '.join(choices)}"
            )
    return value
