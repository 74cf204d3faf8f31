"""A helper that composes report pages for tests."""

from matplotlib import style

from decmesh.plots.figures import STYLE
from decmesh.recording.arrays import Recording
from decmesh.report.compose import compose
from decmesh.report.page import Page
from decmesh.report.runs import analyse_recording


def page_of(*recordings: Recording, drawn: bool = False) -> Page:
    """Compose a page and build its figures. Encode them only if `drawn`, because that is slow."""
    numbered = enumerate(recordings, 1)
    page, pictures = compose(
        [analyse_recording(recorded, f"run {number}", number) for number, recorded in numbered]
    )
    if drawn:
        pictures.draw()
    else:
        with style.context(["default", STYLE]):
            for make in pictures.factories:
                make()
    return page
