"""The vertices of a COLLADA scene, in metres. As in ROS, `<up_axis>` is ignored."""

from xml.etree.ElementTree import Element, ParseError, fromstring

import numpy as np
from scipy.spatial.transform import Rotation

from decmesh.tabular.columns import Floats

DEPTH_MAX, ELEMENTS_MAX, VERTICES_MAX = 100, 20_000, 3_000_000
"""Limits on the expanded scene, whose nodes can instantiate each other."""


def collada_vertices(content: bytes) -> Floats:
    """Return the vertices of all meshes in the scene, (n, 3). Raises ValueError."""
    try:
        root = fromstring(content.strip())  # noqa: S314 - expat limits the expansion of entities
        unit = root.find("{*}asset/{*}unit")
        return _scene_vertices(root) * (1.0 if unit is None else float(unit.get("meter", "1")))
    except (ParseError, LookupError) as error:
        raise ValueError(error) from error


def _scene_vertices(root: Element) -> Floats:
    nodes = {f"#{node.get('id')}": node for node in root.iterfind(".//{*}node")}
    meshes = {
        f"#{geometry.get('id')}": _positions(mesh)
        for geometry in root.iterfind(".//{*}geometry")
        for mesh in geometry.iterfind("{*}mesh")
    }
    pending = [(root.findall(".//{*}visual_scene")[0], np.eye(4), 0)]
    parts, elements, vertices = [], 0, 0
    while pending:
        node, matrix, depth = pending.pop()
        for child in node:
            tag = child.tag.rpartition("}")[2]
            if tag in ("matrix", "translate", "rotate", "scale"):
                matrix = matrix @ _transform(tag, _numbers(child))
            elif tag in ("node", "instance_node"):
                inner = child if tag == "node" else nodes[child.attrib["url"]]
                pending.append((inner, matrix, depth + 1))
            elif tag == "instance_geometry":
                parts.append(meshes[child.attrib["url"]] @ matrix[:3, :3].T + matrix[:3, 3])
                vertices += len(parts[-1])
            elements += 1
            if depth > DEPTH_MAX or elements > ELEMENTS_MAX or vertices > VERTICES_MAX:
                raise ValueError("the scene is too large")
    return np.vstack(parts)


def _positions(mesh: Element) -> Floats:
    sources = {f"#{source.get('id')}": source for source in mesh.iterfind("{*}source")}
    name = mesh.findall("{*}vertices/{*}input[@semantic='POSITION']")[0].attrib["source"]
    return _numbers(sources[name].findall("{*}float_array")[0]).reshape(-1, 3)


def _transform(tag: str, values: Floats) -> Floats:
    if tag == "matrix":
        return values.reshape(4, 4)
    matrix = np.eye(4)
    if tag == "translate":
        matrix[:3, 3] = values
    elif tag == "scale":
        matrix[:3, :3] *= values
    elif length := np.linalg.norm(values[:3]):
        turn = Rotation.from_rotvec(values[:3] * values[3] / length, degrees=True)
        matrix[:3, :3] = turn.as_matrix()
    return matrix


def _numbers(element: Element) -> Floats:
    return np.array((element.text or "").split(), float)
