"""Report pages for tests. Drawing and encoding take most of a report's time, so tests opt in."""

from pathlib import Path

from matplotlib import style
from matplotlib.backends.backend_agg import FigureCanvasAgg

from decmesh.plots.figures import STYLE
from decmesh.recording.arrays import Recording
from decmesh.report.compose import compose
from decmesh.report.page import Page
from decmesh.report.pictures import Pictures
from decmesh.report.runs import analyse_recording, read_runs


def composed(*recordings: Recording) -> tuple[Page, Pictures]:
    """Compose a page without building its figures."""
    numbered = enumerate(recordings, 1)
    return compose(
        [analyse_recording(recorded, f"run {number}", number) for number, recorded in numbered]
    )


def page_of(*recordings: Recording, drawn: bool = False) -> Page:
    """Compose a page and build its figures; rasterise them only if `drawn`."""
    page, pictures = composed(*recordings)
    with style.context(["default", STYLE]):
        for make in pictures.factories:
            figure = make()
            if drawn:
                FigureCanvasAgg(figure).draw()  # type: ignore[no-untyped-call]
    return page


def report_of(recording: Recording) -> tuple[Page, Pictures]:
    """Compose a page and encode its pictures, as `decmesh report` does."""
    page, pictures = composed(recording)
    pictures.draw()
    return page, pictures


def report_html(folder: Path) -> str:
    """Return the report of a run folder, with empty pictures."""
    page, _pictures = compose(read_runs([folder]))
    return page.html()
