"""Reduce the `<key>` elements of a MuJoCo file to the requested `qpos`.

MuJoCo itself then completes a short `qpos` and moves that of an attached model to its joints. An
error in another keyframe, or in velocities and controls, only gets a note.
"""

from collections.abc import Iterator
from typing import Any

from decmesh.bodies.robot_import.diagnostic_groups import DiagnosticGroups
from decmesh.bodies.robot_import.document import Document, mujoco_spec
from plant_server.body.mujoco_library import mujoco

_QPOS_SIZES = {mujoco.mjtJoint.mjJNT_FREE: 7, mujoco.mjtJoint.mjJNT_BALL: 4}
_MODEL_SIZES = {"qpos": "nq", "qvel": "nv", "act": "na", "ctrl": "nu"}
KeySizes = list[tuple[str, str, int]]
"""A key's name, one of its attributes, and the number of values in that."""


def key_sizes(document: Document) -> KeySizes:
    """Return the sizes of all keys, before `select_keyframe` removes their values."""
    return [
        (key.get("name") or f"key {number}", attribute, len(key.get(attribute, "").split()))
        for tree in document.trees
        for number, key in enumerate(tree.findall("keyframe/key"))
        for attribute in _MODEL_SIZES
    ]


def report_long_keys(sizes: KeySizes, model: Any, notes: DiagnosticGroups) -> None:
    """Name the keys that have more values than the model. MuJoCo completes shorter ones."""
    for name, attribute, size in sizes:
        if size > (expected := getattr(model, _MODEL_SIZES[attribute])):
            notes.add(
                "invalid keyframe values are ignored, but MuJoCo rejects the file; correct them",
                [f"{name} ({attribute} has {size} values instead of {expected})"],
            )


def select_keyframe(document: Document, name: str | None) -> None:
    """Keep all names and the `qpos` of one key, without deformable bodies. Raises `RobotError`."""
    for tree in document.trees:
        for key in tree.findall("keyframe/key"):
            own = key.get("name", "")
            # Attaching a model adds a prefix to its names.
            is_wanted = name and own and (own == name if tree is document.root else own in name)
            kept = ("name", "qpos") if is_wanted else ("name",)
            key.attrib = {each: value for each, value in key.items() if each in kept}
    rigid = {
        tree: _rigid_entries(Document(tree, document.attached))
        for tree in document.trees
        if tree.find("keyframe/key[@qpos]") is not None
        and any(
            each.find(".//flexcomp") is not None for each in (tree, *document.attached.values())
        )
    }
    for tree, mask in rigid.items():
        for key in tree.findall("keyframe/key[@qpos]"):
            values = enumerate(key.attrib["qpos"].split())
            key.set("qpos", " ".join(value for i, value in values if i >= len(mask) or mask[i]))


def _rigid_entries(document: Document) -> list[bool]:
    """Return for each entry of `qpos` whether it remains without the deformable bodies."""
    attached = {name: tree for name, tree in document.attached.items() if tree is not document.root}
    with mujoco_spec(document._replace(attached=attached)) as spec:
        prefixes = tuple(f"{flex.name}_" for flex in spec.flexes)
        written = tuple(
            body.attrib["name"]
            for tree in document.trees
            for body in tree.findall(".//body[@name]")
        )
        return [
            not body.name.startswith(prefixes) or body.name in written
            for body in _depth_first(spec.worldbody)
            for joint in body.joints
            for _ in range(_QPOS_SIZES.get(joint.type, 1))
        ]


def _depth_first(body: Any) -> Iterator[Any]:
    yield body
    for child in body.bodies:
        yield from _depth_first(child)
