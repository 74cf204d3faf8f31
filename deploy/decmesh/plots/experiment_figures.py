"""The figures of the paper's experiment: each controller, and their comparison.

The bytes of a file do not depend on the process that renders it, or on the files that this process
has rendered before.
"""

from functools import cache

# Matplotlib imports a backend at its first use, which each fork would repeat.
import matplotlib.backends.backend_agg
import matplotlib.backends.backend_pdf
import matplotlib.backends.backend_svg  # noqa: F401
from matplotlib import style
from matplotlib.figure import Figure

from decmesh.launch.twin import gc_disabled
from decmesh.plots.figures import CONTROLLERS, STYLE, encode_figure, stacked_figure
from decmesh.recording.trajectory import Trajectory


class ExperimentFigures:
    """Renders the files of both runs, and lays each figure out only once."""

    def __init__(self, original: Trajectory, distributed: Trajectory) -> None:
        self._titled_runs = {
            "original": [("", original)],
            "distributed": [("", distributed)],
            "comparison": list(zip(CONTROLLERS, (original, distributed), strict=True)),
        }
        self._figure = cache(self._lay_out)

    def render(self, name: str, extension: str) -> bytes:
        """Return the content of one file."""
        with style.context(["default", STYLE]), gc_disabled():
            return encode_figure(self._figure(name), extension)

    def _lay_out(self, name: str) -> Figure:
        runs = self._titled_runs[name]
        return stacked_figure(runs, strip=any(run.scenario.election.enabled for _, run in runs))
