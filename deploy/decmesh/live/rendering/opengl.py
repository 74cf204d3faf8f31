"""Off-screen rendering with MuJoCo. It only draws: the poses come from `biped_kinematics`."""

import os
import subprocess
import sys
from collections.abc import Mapping, Sequence
from typing import Any, Self

import numpy as np
from numpy.typing import NDArray

from decmesh.bodies.shapes import TRUNK, Shape
from decmesh.live.rendering.camera import AZIMUTH_DEG, ELEVATION_DEG
from decmesh.recording.mcap.viewers import Colour
from decmesh.tabular.columns import Floats
from plant_server.body.biped_kinematics import BipedPose

BACKENDS = ("egl", "osmesa")
PROBE = (
    "import mujoco as m; r = m.Renderer(m.MjModel.from_xml_string('<mujoco/>'), 8, 8); r.close()"
)
PROBE_TIMEOUT_S = 60.0
BODY, FLOOR = (0.72, 0.75, 0.78, 1.0), (0.93, 0.94, 0.95, 1.0)
FIELD_OF_VIEW_DEG = 25.0
Marker = tuple[Floats, float, Colour]
"""The centre, radius and colour of a sphere."""


def working_backend() -> str | None:
    """Return a backend that renders without a display, or None.

    Each is tried in a subprocess, because a process can load only one, and a driver may crash.
    """
    preferred = os.environ.get("PYOPENGL_PLATFORM") or os.environ.get("MUJOCO_GL")
    for backend in [preferred] if preferred in BACKENDS else BACKENDS:
        environment = os.environ | {"MUJOCO_GL": backend, "PYOPENGL_PLATFORM": backend}
        command = [sys.executable, "-P", "-c", PROBE]
        try:
            subprocess.run(
                command, env=environment, capture_output=True, timeout=PROBE_TIMEOUT_S, check=True
            )
        except OSError, subprocess.SubprocessError:
            continue
        return backend
    return None


class OpenGlRenderer:
    """Renders a robot's shapes in any pose. As a context manager, it frees the context on exit."""

    def __init__(self, backend: str, shapes: Sequence[Shape], size_px: tuple[int, int]) -> None:
        os.environ["PYOPENGL_PLATFORM"] = backend
        from plant_server.body.mujoco_library import mujoco  # noqa: PLC0415 - optional

        if backend == "egl":
            from mujoco.egl import GLContext  # noqa: PLC0415 - it loads the driver
        else:
            from mujoco.osmesa import GLContext  # noqa: PLC0415 - as above

        self._mujoco, self._size_px = mujoco, size_px
        self._parts = list(dict.fromkeys(shape.part for shape in shapes))
        self._model = self._compiled(shapes)
        self._data = mujoco.MjData(self._model)
        self._scene = mujoco.MjvScene(self._model, maxgeom=len(shapes) + 100)
        self._gl = GLContext(*size_px)
        self._gl.make_current()
        self._context = mujoco.MjrContext(self._model, mujoco.mjtFontScale.mjFONTSCALE_100)
        mujoco.mjr_setBuffer(mujoco.mjtFramebuffer.mjFB_OFFSCREEN, self._context)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_error: object) -> None:
        self._context.free()
        self._gl.free()

    def _compiled(self, shapes: Sequence[Shape]) -> Any:
        """Return a model with one freely placed body per part."""
        mujoco = self._mujoco
        spec = mujoco.MjSpec()
        spec.visual.global_.offwidth, spec.visual.global_.offheight = self._size_px
        spec.visual.global_.fovy = FIELD_OF_VIEW_DEG
        spec.visual.headlight.ambient, spec.visual.headlight.diffuse = [0.4] * 3, [0.6] * 3
        spec.visual.headlight.specular, spec.visual.quality.shadowsize = [0.0] * 3, 0
        sky = {"builtin": mujoco.mjtBuiltin.mjBUILTIN_FLAT, "rgb1": [1.0] * 3, "rgb2": [1.0] * 3}
        spec.add_texture(type=mujoco.mjtTexture.mjTEXTURE_SKYBOX, width=8, height=48, **sky)
        bodies = {part: spec.worldbody.add_body(mocap=True) for part in self._parts}
        for i, shape in enumerate(shapes):
            quaternion = np.zeros(4)
            mujoco.mju_mat2Quat(quaternion, shape.turn.ravel())
            geom = bodies[shape.part].add_geom(
                type=getattr(mujoco.mjtGeom, f"mjGEOM_{shape.kind.upper()}"),
                size=shape.size_m,
                pos=shape.centre_m,
                quat=quaternion,
                rgba=BODY,
                contype=0,
                conaffinity=0,
            )
            if shape.mesh is not None:
                vertices_m, faces = (values.ravel() for values in shape.mesh)
                mesh = spec.add_mesh(name=str(i), uservert=vertices_m, userface=faces)
                mesh.inertia, geom.meshname = mujoco.mjtMeshInertia.mjMESH_INERTIA_SHELL, mesh.name
        return spec.compile()

    def render(
        self, pose: BipedPose, markers: Sequence[Marker], centre_m: Floats, extent_m: float
    ) -> NDArray[np.uint8]:
        """Return an RGB picture that is `extent_m` high at `centre_m`, (height, width, 3)."""
        mujoco, data, camera = self._mujoco, self._data, self._mujoco.MjvCamera()
        placements: Mapping[str, Any] = {TRUNK: pose.trunk, **pose.parts}
        for i, part in enumerate(self._parts):
            data.mocap_quat[i], data.mocap_pos[i] = placements[part]
        mujoco.mj_kinematics(self._model, data)
        camera.lookat, camera.azimuth, camera.elevation = centre_m, AZIMUTH_DEG, ELEVATION_DEG
        camera.distance = 0.5 * extent_m / np.tan(np.radians(0.5 * FIELD_OF_VIEW_DEG))
        self._model.stat.extent = extent_m
        every = mujoco.mjtCatBit.mjCAT_ALL
        mujoco.mjv_updateScene(
            self._model, data, mujoco.MjvOption(), None, camera, every, self._scene
        )
        floor_m = np.array([0.26, 0.26, 0.002]) * extent_m
        below_m = np.array([centre_m[0], centre_m[1], -floor_m[2]])
        self._add(
            mujoco.mjtGeom.mjGEOM_CYLINDER, floor_m[[0, 2, 2]], below_m, FLOOR
        ).emission = 0.45
        for at_m, radius_m, colour in markers:
            self._add(mujoco.mjtGeom.mjGEOM_SPHERE, np.full(3, radius_m), at_m, colour)
        width, height = self._size_px
        pixels = np.empty((height, width, 3), np.uint8)
        viewport = mujoco.MjrRect(0, 0, width, height)
        mujoco.mjr_render(viewport, self._scene, self._context)
        mujoco.mjr_readPixels(pixels, None, viewport, self._context)
        return pixels[::-1]

    def _add(self, kind: Any, size_m: Floats, at_m: Floats, colour: Colour) -> Any:
        geom = self._scene.geoms[self._scene.ngeom]
        rgba = np.array(colour, np.float32)
        self._mujoco.mjv_initGeom(geom, kind, size_m, at_m, np.eye(3).ravel(), rgba)
        self._scene.ngeom += 1
        return geom
