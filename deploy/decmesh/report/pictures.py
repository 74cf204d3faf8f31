"""The pictures of a report, which are registered during composition and drawn at the end.

Drawing takes most of a report's time, so it is divided among the cores. A picture is byte-identical
regardless of which worker draws it.
"""

import os
from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from matplotlib import style
from matplotlib.figure import Figure as Drawing

from decmesh.isolation.forks import map_in_forks
from decmesh.isolation.machine import usable_cores
from decmesh.plots.figures import STYLE, encode_figure
from decmesh.report.page import Figure, Image
from decmesh.report.runs import ReportedRun


class Pictures:
    """A collection of all pictures of a report."""

    def __init__(self, *, several: bool) -> None:
        self.several = several
        """Whether the report compares several runs, so that each picture needs a run label."""
        self.images: list[Image] = []
        self.factories: list[Callable[[], Drawing]] = []
        """The function that draws each image."""

    def add(self, name: str, make: Callable[[], Drawing], label: str = "") -> Image:
        """Register a picture. The returned image is empty until `draw` is called."""
        self.images.append(Image(name, label))
        self.factories.append(make)
        return self.images[-1]

    def add_per_run(
        self,
        name: str,
        runs: Sequence[ReportedRun],
        make: Callable[[ReportedRun], Drawing],
        **texts: Any,
    ) -> list[Figure]:
        """Register one picture per run, and return a list of one figure, or [] without runs."""
        images = [
            self.add(f"{name}-{run.number}{run.leg_suffix}", partial(make, run), run.label)
            if self.several
            else self.add(name + run.leg_suffix, partial(make, run), run.leg_suffix and run.label)
            for run in runs
        ]
        return [Figure(images=images, **texts)] if images else []

    def draw(self, advance: Callable[[float], None] = lambda _pictures: None) -> None:
        """Draw all registered pictures in the common style. `advance` gets the progress made."""
        parent, reported = os.getpid(), 0

        def render(number: int) -> tuple[bytes, ...]:
            nonlocal reported
            drawing = self.factories[number]()
            encoded = encode_figure(drawing, "svg"), encode_figure(drawing, "png")
            # Pictures are taken in order, so the number also counts the work of the forks.
            if os.getpid() == parent and number >= reported:
                advance(number + 1 - reported)
                reported = number + 1
            return encoded

        with style.context(["default", STYLE]):
            rendered = map_in_forks(render, len(self.images), usable_cores())
        advance(len(self.images) - reported)
        for image, (svg, png) in zip(self.images, rendered, strict=True):
            image.svg, image.png = svg, png
