"""Pages of reports, for tests of what they say and of what they show."""

from matplotlib import style

from decmesh.plots.figures import STYLE
from decmesh.recording.arrays import Recording
from decmesh.report.compose import compose
from decmesh.report.page import Page
from decmesh.report.runs import look_at


def page_of(*recordings: Recording, drawn: bool = False) -> Page:
    """Its figures are made, but become pictures only if it is `drawn`: that is most of the time."""
    several = enumerate(recordings, 1)
    page, pictures = compose([look_at(of, f"run {number}", number) for number, of in several])
    if drawn:
        pictures.draw()
    else:
        with style.context(["default", STYLE]):
            for make in pictures.makes:
                make()
    return page
