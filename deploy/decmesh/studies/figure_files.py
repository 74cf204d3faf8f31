"""Save the figure of an experiment."""

from pathlib import Path

from matplotlib.figure import Figure

from decmesh.atomic_file import atomic_file
from decmesh.plots.figures import encode_figure


def save_figure(figure: Figure, stem: Path) -> list[Path]:
    """Write `stem.svg` and `stem.png` atomically and return their paths. Raises OSError."""
    paths = {extension: stem.with_name(f"{stem.name}.{extension}") for extension in ("svg", "png")}
    for extension, path in paths.items():
        with atomic_file(path) as file:
            file.write(encode_figure(figure, extension))
    return list(paths.values())
