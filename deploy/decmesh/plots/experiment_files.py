"""The figure files of the paper's experiment: each controller, and their comparison.

Each file is a task of its own, so that the cores finish together. Its bytes do not depend on the
process that renders it, or on the files that this process has rendered before.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from functools import cache, partial
from itertools import product
from pathlib import Path

# Matplotlib imports a backend at its first use, which each fork would repeat.
import matplotlib.backends.backend_agg
import matplotlib.backends.backend_pdf
import matplotlib.backends.backend_svg  # noqa: F401
from matplotlib import style
from matplotlib.figure import Figure

from decmesh.atomic_file import atomic_file
from decmesh.launch.forks import map_in_forks, run_when_idle
from decmesh.launch.machine import usable_cores
from decmesh.launch.twin import gc_disabled
from decmesh.plots.figures import CONTROLLERS, FORMATS, STYLE, encode_figure, stacked_figure
from decmesh.recording.trajectory import Trajectory

File = tuple[str, str]
"""The name of a figure, and an extension."""
TitledRuns = Sequence[tuple[str, Trajectory]]
SLOWEST_FIRST = "pdf", "svg", "png"


class _Renderer:
    """Renders files, and lays each figure out only once."""

    def __init__(self, figures: Mapping[str, TitledRuns]) -> None:
        self._figure = cache(lambda name: _figure(figures[name]))

    def render(self, file: File) -> bytes:
        name, extension = file
        with style.context(["default", STYLE]), gc_disabled():
            return encode_figure(self._figure(name), extension)


def _figure(runs: TitledRuns) -> Figure:
    return stacked_figure(runs, strip=any(run.scenario.election.enabled for _title, run in runs))


def render_in_advance(
    original: Trajectory,
) -> AbstractContextManager[Callable[[], list[tuple[File, bytes]]]]:
    """Render the first controller's files while a core is idle; see `run_when_idle`."""
    return run_when_idle(partial(_original_files, original))


def _original_files(original: Trajectory) -> Iterator[tuple[File, bytes]]:
    renderer = _Renderer({"original": [("", original)]})
    return ((file, renderer.render(file)) for file in product(["original"], FORMATS))


def write_experiment_figures(
    original: Trajectory,
    distributed: Trajectory,
    folder: Path,
    rendered: Sequence[tuple[File, bytes]] = (),
) -> list[Path]:
    """Write all files and return their paths. Those not `rendered` yet are drawn in parallel.

    Raises OSError.
    """
    figures: dict[str, TitledRuns] = {
        "original": [("", original)],
        "distributed": [("", distributed)],
        "comparison": list(zip(CONTROLLERS, (original, distributed), strict=True)),
    }
    renderer, contents = _Renderer(figures), dict(rendered)
    tasks = [file for file in product(reversed(figures), SLOWEST_FIRST) if file not in contents]
    results = map_in_forks(lambda i: renderer.render(tasks[i]), len(tasks), usable_cores())
    contents.update(zip(tasks, results, strict=True))
    paths = []
    for name, extension in product(figures, FORMATS):
        paths.append(folder / f"{name}.{extension}")
        with atomic_file(paths[-1]) as file:
            file.write(contents[name, extension])
    return paths
