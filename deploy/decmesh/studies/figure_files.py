"""Save the figure of an experiment."""

from pathlib import Path

from matplotlib.figure import Figure

from decmesh.isolation.forks import map_in_forks
from decmesh.isolation.machine import usable_cores
from decmesh.plots.figures import encode_figure, enlarged_page, fix_layout
from decmesh.user_files.atomic_file import atomic_file

EXTENSIONS = ("svg", "png")


def save_figure(figure: Figure, stem: Path) -> list[Path]:
    """Write `stem.svg` and `stem.png` atomically and return their paths. Raises OSError."""
    paths = [stem.with_name(f"{stem.name}.{extension}") for extension in EXTENSIONS]
    fix_layout(figure)
    page = enlarged_page(figure)
    contents = map_in_forks(
        lambda i: encode_figure(figure, EXTENSIONS[i], page), len(paths), usable_cores()
    )
    for path, content in zip(paths, contents, strict=True):
        with atomic_file(path) as file:
            file.write(content)
    return paths
