"""A side view of the source robot with the imported chain drawn over it."""

from itertools import pairwise

import numpy as np
from matplotlib import style
from matplotlib.axes import Axes
from matplotlib.figure import Figure

from decmesh.bodies.robot_import.chain import SagittalChain, lump_bodies, path_to_world
from decmesh.bodies.robot_import.comparison import RestingBody
from decmesh.bodies.robot_import.model import ModelBody, RobotModel
from decmesh.plots.figures import STYLE, encode_figure
from decmesh.plots.legends import add_legend
from decmesh.tabular.columns import Floats

SOURCE, RESULT = "#767676", "#0072b2"
SIZE_IN, DOTS_PER_INCH = (4.6, 5.2), 200
AREA_PT2 = 2500.0
"""The area of a disc that stands for the whole moving mass."""


def overlay(model: RobotModel, chain: SagittalChain, stance: RestingBody, extension: str) -> bytes:
    """Return the picture in the format given by a file extension such as "png"."""
    with style.context(["default", STYLE]):
        figure = Figure(figsize=SIZE_IN, dpi=DOTS_PER_INCH, layout="constrained")
        axes = figure.subplots()
        area_per_kg = AREA_PT2 / float(stance.masses_kg.sum())
        _draw_source(axes, model, chain, area_per_kg)
        _draw_result(axes, chain, stance, area_per_kg)
        axes.set_aspect("equal", adjustable="datalim")
        axes.margins(0.12)
        axes.set_xlabel("Forward of the lowest joint (m)")
        axes.set_ylabel("Above the lowest joint (m)")
        axes.set_title("Discs are masses; their area is proportional to the mass", loc="left")
        add_legend(figure, loc="outside lower center", ncols=2, frameon=False)
        return encode_figure(figure, extension)


def _draw_source(axes: Axes, model: RobotModel, chain: SagittalChain, area_per_kg: float) -> None:
    origin = np.array(chain.segments[0].joints[0].place)
    carried = [body for segment in chain.segments for body in segment.bodies]
    bodies = [body for body in (*chain.feet, *carried) if body.mass_kg]
    bones = np.array(_bones(model, set(bodies))) - origin
    gaps = np.full((len(bones), 1, 2), np.nan)
    lines = np.concatenate([bones, gaps], axis=1).reshape(-1, 2)
    axes.plot(*lines.T, color=SOURCE, linewidth=0.7, label="Source, zero pose")
    coms = np.array([body.com for body in bodies]) - origin
    areas = [area_per_kg * body.mass_kg for body in bodies]
    axes.scatter(coms[:, 0], coms[:, 1], s=areas, color=SOURCE, alpha=0.25, linewidths=0)
    if contacts := [point for body in chain.feet for point in body.contacts]:
        axes.plot(*(np.array(contacts) - origin).T, ".", color=SOURCE, markersize=2)
    _draw_com(axes, np.array(lump_bodies(carried).com) - origin, "x", "black", "Source CoM")


def _bones(model: RobotModel, bodies: set[ModelBody]) -> list[Floats]:
    """Return lines from each body's centre of mass to its hinge, and on to the next hinge."""
    hinges = {joint.body: joint.place for joint in model.joints if joint.kind == "hinge"}
    bones = []
    for index, body in enumerate(model.bodies):
        if body in bodies:
            places = [
                hinges[ancestor] for ancestor in path_to_world(model, index) if ancestor in hinges
            ]
            root = model.bodies[path_to_world(model, index)[-1]]
            points = [body.com, *places, *([root.com] if root.mass_kg else [])]
            bones += [np.array(pair) for pair in pairwise(points[:3])]
    return bones


def _draw_result(axes: Axes, chain: SagittalChain, stance: RestingBody, area_per_kg: float) -> None:
    joints_m, coms_m = stance.joints_m, stance.coms_m
    axes.plot(*joints_m.T, "o-", color=RESULT, markevery=slice(-1), label="Result, standing")
    areas = area_per_kg * stance.masses_kg
    axes.scatter(coms_m[:, 0], coms_m[:, 1], s=areas, facecolors="none", edgecolors=RESULT)
    for segment, point in zip(chain.segments, joints_m, strict=False):
        name = segment.joints[0].name
        axes.annotate(name, point, (24, -2), textcoords="offset points", color=RESULT)
    _draw_com(axes, stance.com_m, "+", "#d55e00", "Result CoM")


def _draw_com(axes: Axes, point: Floats, marker: str, colour: str, label: str) -> None:
    text = f"{label}, {point[1]:.3f} m"
    axes.plot(*point, marker, color=colour, markersize=9, markeredgewidth=1.3, label=text, zorder=5)
