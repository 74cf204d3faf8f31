"""Text measurement: text is truncated only if necessary and never exceeds the available width."""

from xml.etree import ElementTree as ET

import pytest
from matplotlib import style
from matplotlib.figure import Figure
from matplotlib.lines import Line2D

from decmesh.plots.figures import STYLE, encode_figure
from decmesh.plots.legends import add_legend
from decmesh.plots.text_size import (
    KEY_GAP_IN,
    KEY_IN,
    legend_columns,
    legend_rows,
    names_width_in,
    shortened,
    width_in,
    wrapped,
)


def test_text_width_depends_on_characters_size_and_weight() -> None:
    assert width_in("", 6.0) == width_in(" ", 6.0) == 0.0
    assert width_in("mm", 6.0) > 1.8 * width_in("m", 6.0) > 3.0 * width_in("i", 6.0)
    assert width_in("knee", 12.0) == pytest.approx(2.0 * width_in("knee", 6.0))
    assert width_in("knee", 6.0, bold=True) > width_in("knee", 6.0)
    assert width_in("knee\nw = 4°", 6.0) == width_in("w = 4°", 6.0)


def test_name_column_fits_the_longest_name_and_has_a_minimum_width() -> None:
    assert names_width_in(["hip"], 6.0, 0.9) == 0.9
    assert names_width_in(["hip", "m" * 16], 6.0, 0.9) > width_in("m" * 16, 6.0)


@pytest.mark.parametrize("available_in", [0.3, 1.0, 2.0, 3.4, 9.0])
def test_a_legend_has_as_many_columns_as_fit(available_in: float) -> None:
    labels = ["ankle", "m" * 16, "knee", "w" * 16, "hip"]
    columns = legend_columns(labels, 6.5, available_in)
    rows = legend_rows(labels, columns)
    assert 1 <= columns <= len(labels)
    assert columns * rows >= len(labels)
    if columns > 1:
        assert columns * (width_in("hip", 6.5) + KEY_IN + KEY_GAP_IN) < available_in + KEY_GAP_IN
    if columns < len(labels):
        total_in = sum(width_in(label, 6.5) + KEY_IN + KEY_GAP_IN for label in labels)
        assert total_in > available_in + KEY_GAP_IN


def test_text_wraps_at_spaces() -> None:
    text = "enabled: " + ", ".join(["left_upper_ankl1"] * 6)
    lines = wrapped(text, 7.5, 3.0).split("\n")
    assert len(lines) > 1
    assert " ".join(lines) == text
    assert all(width_in(line, 7.5) <= 3.0 for line in lines)
    assert wrapped(text, 7.5, 99.0) == text


@pytest.mark.parametrize("available_in", [0.1, 0.5, 1.0, 1.5])
def test_label_is_truncated_to_fit_or_omitted(available_in: float) -> None:
    label = "loss 10 %, burst start 0.5 %, burst end 10 %"
    truncated = shortened(label, 5.5, available_in, letters_min=12)
    assert width_in(truncated, 5.5) <= available_in
    assert truncated == "" or (
        truncated.endswith("…") and label.startswith(truncated[:-1]) and len(truncated) > 12
    )
    assert shortened(label, 5.5, 9.0, letters_min=12) == label


@pytest.mark.slow
@pytest.mark.filterwarnings("error")
@pytest.mark.parametrize(("name", "texts"), [("日本 <1>", ["日本 <1>"]), ("日\x1b", []), ("é", [])])
def test_an_svg_leaves_missing_characters_to_the_fonts_of_its_viewer(name, texts) -> None:
    with style.context(["default", STYLE]):
        figure = Figure(figsize=(2.0, 1.0))
        add_legend(figure, [Line2D([], [])], [name])
        svg = ET.fromstring(encode_figure(figure, "svg"))  # noqa: S314 - drawn here
        assert encode_figure(figure, "png").startswith(b"\x89PNG")
    assert [each.text for each in svg.findall(".//{*}text")] == texts
