"""The axis of a varied key in the figure of a study."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from matplotlib.axes import Axes
from matplotlib.ticker import LogLocator, MaxNLocator, NullFormatter

from decmesh.plots.axis_labels import key_label
from decmesh.plots.figures import STYLE
from decmesh.plots.text_size import drawable, width_in, wrapped
from decmesh.studies.study.run import SEED

LOG_RATIO_MIN = 20.0
"""Positive values that span at least this ratio get a logarithmic axis."""
DECADES_RATIO_MIN = 100.0
"""A shorter logarithmic axis may contain only one power of ten, and needs more labels."""
TILT_DEG = 30.0


class KeyScale(NamedTuple):
    """The positions of a key's values along an axis."""

    key: str
    values: Sequence[Any]
    """The distinct values, in the order of the study."""
    shift: float = 0.0
    """The distance of a series from the middle of each category."""

    @property
    def numeric(self) -> bool:
        """Whether all values are numbers. The states of a switch are categories."""
        return all(type(value) in (int, float) for value in self.values)

    @property
    def is_ordered(self) -> bool:
        """Whether a line between neighbouring values has a meaning."""
        return self.numeric and self.key != SEED

    def at(self, value: Any) -> float:
        """Return the position of a value: the number itself, or the index of a category."""
        return float(value) if self.numeric else self.values.index(value) + self.shift

    def text(self, value: Any) -> str:
        """Return a value in the unit of the key's label."""
        if type(value) in (int, float):
            return key_label(self.key).number(value)
        return str(value).lower() if isinstance(value, bool) else drawable(str(value))

    def label(self, axes: Axes, length_in: float) -> None:
        """Label the axis of a panel that is about `length_in` wide."""
        label = key_label(self.key)
        axes.set_xlabel(wrapped(str(label), STYLE["axes.labelsize"], length_in))
        if not self.numeric:
            self._label_categories(axes, length_in)
            return
        if self.is_ordered and 0 < LOG_RATIO_MIN * min(self.values) <= max(self.values):
            axes.set_xscale("log")
            if max(self.values) < DECADES_RATIO_MIN * min(self.values):
                axes.xaxis.set_major_locator(LogLocator(subs=(1.0, 2.0, 5.0)))
            axes.xaxis.set_minor_formatter(NullFormatter())
        elif all(isinstance(value, int) for value in self.values):
            whole = MaxNLocator("auto", integer=True, min_n_ticks=1, steps=[1, 2, 5, 10])
            axes.xaxis.set_major_locator(whole)
        label.format_ticks(axes.xaxis)

    def _label_categories(self, axes: Axes, length_in: float) -> None:
        texts = [self.text(value) for value in self.values]
        widest_in = max(width_in(text, STYLE["xtick.labelsize"]) for text in texts)
        tilted: dict[str, Any] = {"rotation": TILT_DEG, "ha": "right", "rotation_mode": "anchor"}
        fits = widest_in * len(texts) <= length_in
        axes.set_xticks(range(len(texts)), texts, **({} if fits else tilted))
        axes.set_xlim(-0.5, len(texts) - 0.5)
