"""With names of maximum length, all text fits into its figure and no legend hides a curve."""

from collections.abc import Callable, Iterator
from pathlib import Path

import numpy as np
import pytest
from matplotlib import style
from matplotlib.axes import Axes
from matplotlib.backends.backend_agg import FigureCanvasAgg
from matplotlib.figure import Figure
from matplotlib.text import Text
from matplotlib.transforms import Bbox

from decmesh.plots.figures import STYLE, stacked_figure
from decmesh.recording.arrays import Recording
from decmesh.report.compose import compose
from decmesh.report.runs import analyse_recording
from decmesh.scenario.load import load
from tests.decmesh.recordings import chain, long_names, read_back, recording, run
from tests.decmesh.spools import SHORT
from tests.realtime.robot import MS, Host, RealtimeRobot

pytestmark = pytest.mark.slow

TOLERANCE_PIXELS = 1.0
"""At 300 dpi, a smaller overlap is a rounding error."""
FigureFactories = dict[str, Callable[[], Figure]]


def figure_factories(*recordings: Recording) -> FigureFactories:
    """Return the function that draws each picture of a report, by name."""
    runs = [
        analyse_recording(recorded, f"run {number}", number)
        for number, recorded in enumerate(recordings, 1)
    ]
    _page, pictures = compose(runs)
    return {
        image.name: make for image, make in zip(pictures.images, pictures.factories, strict=True)
    }


def realtime_recording(name: str) -> Recording:
    scenario = load(name, ["run.mode=realtime", *SHORT["storm"]])
    return read_back(RealtimeRobot(scenario, Host(busy=0.05, busy_ns=12 * MS)).spool())


@pytest.fixture(scope="module")
def drawn_figures(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Figure]:
    """All figures of a lockstep run, a realtime run and a chain of eleven boards."""
    name = long_names(tmp_path_factory.mktemp("names"))
    folder = tmp_path_factory.mktemp("chain")
    factories = {
        **figure_factories(recording(run(name, *SHORT["storm"]))),
        **{
            f"realtime {key}": make
            for key, make in figure_factories(realtime_recording(name)).items()
        },
        **{
            f"chain {key}": make
            for key, make in figure_factories(recording(chain(folder, 11, 2.0))).items()
        },
        "paper motion": lambda: stacked_figure(
            [("", run("paper", "run.duration_s=2"))], strip=True
        ),
        "short foot": figure_factories(
            recording(run("short-foot", "event.0.at_s=0.2", "run.duration_s=1"))
        )["foot"],
    }
    with style.context(["default", STYLE]):
        figures = {key: make() for key, make in factories.items()}
        for figure in figures.values():
            FigureCanvasAgg(figure)  # Texts are measured as in a PNG file.
            figure.draw_without_rendering()
    return figures


def visible_texts(figure: Figure) -> Iterator[tuple[str, Bbox]]:
    """Yield each visible text of a figure with its bounding box."""
    hidden = _hidden_tick_labels(figure)
    for text in figure.findobj(Text):
        assert isinstance(text, Text)
        if text.get_visible() and text.get_text().strip() and text not in hidden:
            yield text.get_text(), text.get_window_extent()


def _hidden_tick_labels(figure: Figure) -> set[Text]:
    """Return the tick labels outside the axis limits, which exist but are not drawn."""
    axes = [axis for panel in figure.axes for axis in (panel.xaxis, panel.yaxis)]
    all_ticks = {tick for axis in axes for tick in (*axis.majorTicks, *axis.minorTicks)}
    drawn_ticks = {tick for axis in axes for tick in axis._update_ticks()}  # type: ignore[union-attr]
    return {label for tick in all_ticks - drawn_ticks for label in (tick.label1, tick.label2)}


def test_every_text_is_within_its_figure(drawn_figures: dict[str, Figure]) -> None:
    assert len(drawn_figures) > 20
    for name, figure in drawn_figures.items():
        width, height = figure.get_size_inches() * figure.dpi
        for text, box in visible_texts(figure):
            corners = (round(box.x0), round(box.y0), round(box.x1), round(box.y1))
            assert box.x0 >= -TOLERANCE_PIXELS, f"{name}: {text!r} is cut on the left, {corners}"
            assert box.x1 <= width + TOLERANCE_PIXELS, (
                f"{name}: {text!r} is cut on the right, {corners}"
            )
            assert box.y0 >= -TOLERANCE_PIXELS, f"{name}: {text!r} is cut below, {corners}"
            assert box.y1 <= height + TOLERANCE_PIXELS, f"{name}: {text!r} is cut above, {corners}"


def curves(axes: Axes) -> Iterator[np.ndarray]:
    """Yield the points of lines and markers in pixels, interpolated to leave no large gaps."""
    for line in axes.lines:
        points = line.get_transform().transform(np.column_stack(line.get_data(orig=False)))
        points = points[np.isfinite(points).all(axis=1)]
        if line.get_linestyle() != "None" and len(points) > 1:
            steps = np.linspace(0.0, 1.0, 20)[:, None, None]
            points = (points[:-1] + steps * np.diff(points, axis=0)).reshape(-1, 2)
        yield points
    for dots in axes.collections:
        yield dots.get_offset_transform().transform(np.ma.filled(dots.get_offsets(), np.nan))


def test_no_legend_hides_a_curve(drawn_figures: dict[str, Figure]) -> None:
    legends = 0
    for name, figure in drawn_figures.items():
        axes_legends = [(axes.get_legend(), [axes]) for axes in figure.axes if axes.get_legend()]
        for legend, panels in [
            *axes_legends,
            *((legend, figure.axes) for legend in figure.legends),
        ]:
            assert legend is not None
            legends += 1
            box = legend.get_window_extent()
            for axes in panels:
                for points in curves(axes):
                    hidden = (
                        box.contains(*points.T) if len(points) == 1 else _contains_any(box, points)
                    )
                    assert not hidden, f"{name}: the legend hides a curve"
    assert legends > 10


def _contains_any(box: Bbox, points: np.ndarray) -> bool:
    return bool(box.count_contains(points))


def test_row_labels_do_not_overlap_their_axes(drawn_figures: dict[str, Figure]) -> None:
    for name, figure in drawn_figures.items():
        for axes in figure.axes:
            left = axes.get_window_extent().x0
            for label in axes.get_yticklabels():
                if label.get_text().strip() and axes.yaxis.get_ticks_position() == "left":
                    assert label.get_window_extent().x1 <= left, f"{name}: {label.get_text()}"


def test_deadline_chart_has_a_colour_bar(drawn_figures: dict[str, Figure]) -> None:
    texts = [text for text, _box in visible_texts(drawn_figures["realtime deadlines"])]
    assert {"missed", "0 %", "1 %", "10 %", "100 %"} <= set(texts)


@pytest.mark.parametrize("letters", [1, 16])
def test_left_margin_grows_only_for_long_names(letters: int, tmp_path: Path) -> None:
    name = "paper" if letters == 1 else long_names(tmp_path)
    settings = ["run.duration_s=0.5"] if letters == 1 else SHORT["storm"]
    with style.context(["default", STYLE]):
        first, *_ = stacked_figure([("", run(name, *settings))], strip=True).axes
    position = first.get_position()
    assert (position.x0 * 7.16 == pytest.approx(0.62)) == (letters == 1)
    assert position.x1 * 7.16 == pytest.approx(0.62 + 2.86)


@pytest.mark.parametrize("boards", [7, 11])
def test_the_motion_figure_labels_every_segment_and_board(boards: int, tmp_path: Path) -> None:
    trajectory = chain(tmp_path, boards, 0.2)
    with style.context(["default", STYLE]):
        angles, strip = stacked_figure([("", trajectory)], strip=True).axes[:2]
    segments = [text.get_text() for text in angles.get_legend().get_texts()]
    assert segments == list(trajectory.scenario.link_names)
    assert [text.get_text() for text in strip.get_yticklabels()] == list(trajectory.joints)
