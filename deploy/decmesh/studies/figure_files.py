"""Save the figure of an experiment."""

from collections.abc import Callable
from pathlib import Path

from matplotlib import style
from matplotlib.figure import Figure

from decmesh.isolation.forks import map_in_forks
from decmesh.isolation.machine import usable_cores
from decmesh.plots.figures import STYLE, encode_figure, enlarged_page, fix_layout
from decmesh.user_files.atomic_file import atomic_file

EXTENSIONS = ("svg", "png")


def save_figure(draw: Callable[[], Figure], stem: Path) -> list[Path]:
    """Draw in the plot style, and write `stem.svg` and `stem.png` atomically. Raises OSError."""
    paths = [stem.with_name(f"{stem.name}.{extension}") for extension in EXTENSIONS]
    with style.context(["default", STYLE]):
        fix_layout(figure := draw())
        page = enlarged_page(figure)
        contents = map_in_forks(
            lambda i: encode_figure(figure, EXTENSIONS[i], page), len(paths), usable_cores()
        )
    for path, content in zip(paths, contents, strict=True):
        with atomic_file(path) as file:
            file.write(content)
    return paths
