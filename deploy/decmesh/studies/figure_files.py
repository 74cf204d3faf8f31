"""Save the figure of an experiment, and its caption.

A paper sets its own captions, so a picture has no notes. They go into a text file beside it.
"""

from collections.abc import Callable
from pathlib import Path

lazy from matplotlib import style
lazy from matplotlib.figure import Figure

from decmesh.isolation.forks import map_in_forks
from decmesh.isolation.machine import usable_cores
from decmesh.user_files.atomic_file import atomic_file
from protocol.process.streams import one_line
lazy from decmesh.plots.figures import STYLE, encode_figure, enlarged_page, fix_layout

PICTURES = ("svg", "png")
CAPTION = "caption.txt"


def set_caption(figure: Figure, *notes: str) -> None:
    """Attach a caption with a line for each note, as the figure's label, which is never drawn."""
    figure.set_label("".join(f"{one_line(note)}\n" for note in notes if note))


def caption_of(figure: Figure) -> str:
    """Return the text that `set_caption` has attached."""
    return str(figure.get_label())


def figure_paths(stem: Path) -> list[Path]:
    """Return the files of a figure: its pictures, and then its caption."""
    return [stem.with_name(f"{stem.name}.{extension}") for extension in (*PICTURES, CAPTION)]


def save_figure(draw: Callable[[], Figure], stem: Path) -> list[Path]:
    """Draw in the plot style, and write each of `figure_paths` atomically. Raises OSError."""
    with style.context(["default", STYLE]):
        fix_layout(figure := draw())
        page = enlarged_page(figure)
        pictures = map_in_forks(
            lambda i: encode_figure(figure, PICTURES[i], page), len(PICTURES), usable_cores()
        )
    paths, caption = figure_paths(stem), caption_of(figure).encode(errors="backslashreplace")
    for path, content in zip(paths, [*pictures, caption], strict=True):
        with atomic_file(path) as file:
            file.write(content)
    return paths
