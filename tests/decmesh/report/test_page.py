import re
from dataclasses import replace

import pytest

from decmesh.report.page import (
    SVG_BYTES_MAX,
    Block,
    Figure,
    Image,
    Page,
    PageTable,
    Remark,
    Section,
)

MARKUP = "<script>alert('x')</script> & \"co\" ${oops}"
IMAGE = Image("picture", "", b"<svg/>", b"pixels")
TABLE = PageTable("Numbers", "Read it so.", ["name", "value"], [["one", "1"], ["two", "2"]])


def page(*blocks: Figure | PageTable | Remark, title: str = "Run") -> str:
    return Page(title, "About it.", [Section("part", "Part", blocks)]).html()


def test_names_are_escaped_everywhere() -> None:
    image = replace(IMAGE, label=MARKUP)
    table = PageTable(
        MARKUP, MARKUP, [MARKUP, MARKUP], [[MARKUP, MARKUP]], notes=[(MARKUP, MARKUP)]
    )
    blocks: list[Block] = [
        Figure(MARKUP, MARKUP, [image, image]),
        table,
        replace(table, folded=True),
    ]
    html = Page(
        MARKUP, MARKUP, [Section(MARKUP, MARKUP, [*blocks, Remark(MARKUP)])], [MARKUP], MARKUP
    ).html()
    assert "<script" not in html
    assert '"co"' not in html
    assert "${oops}" in html


def test_page_is_self_contained() -> None:
    html = page(Figure("A", "So.", [IMAGE]), TABLE, Remark("Nothing."))
    assert "http:" not in html
    assert "https:" not in html
    assert "url(" not in html
    assert "@import" not in html
    loaded = re.findall(r"(?:src|href)\s*=\s*[\"']?([^\"'\s>]+)", html)
    assert loaded
    assert all(address.startswith(("data:", "#")) for address in loaded)


def test_figure_or_table_without_a_caption_is_rejected() -> None:
    for block in (Figure("A", " ", [IMAGE]), replace(TABLE, reading="")):
        with pytest.raises(AssertionError, match="missing caption"):
            page(block)


def test_a_row_has_a_cell_for_each_column() -> None:
    with pytest.raises(AssertionError, match="Numbers"):
        page(replace(TABLE, rows=[["one"]]))


def test_a_name_that_repeats_is_written_once() -> None:
    rows = [["run", "1"], ["run", "2"], ["other", "3"], ["run", "4"]]
    html = page(replace(TABLE, rows=rows))
    assert html.count(">run<") == 2
    assert html.count(">other<") == 1


def test_numbers_that_repeat_are_all_written() -> None:
    table = PageTable(
        "Times", "So.", ["s", "what"], [["1", "a"], ["1", "b"]], text_columns=frozenset({1})
    )
    assert page(table).count('<td class="n">1</td>') == 2


@pytest.mark.parametrize(
    ("svg", "png", "kind"),
    [
        (10, 1, "svg+xml"),
        (SVG_BYTES_MAX, 1, "svg+xml"),
        (SVG_BYTES_MAX + 1, 1, "png"),
        (SVG_BYTES_MAX + 1, SVG_BYTES_MAX + 1, "svg+xml"),
    ],
)
def test_large_svg_is_embedded_as_png_if_that_is_smaller(svg: int, png: int, kind: str) -> None:
    html = page(Figure("A", "So.", [Image("a", "", b"s" * svg, b"p" * png)]))
    assert f"data:image/{kind};base64," in html


def test_small_figures_and_tables_are_grouped_but_wide_figures_are_not() -> None:
    small, wide = Figure("S", "So.", [IMAGE]), Figure("W", "So.", [IMAGE], wide=True)
    html = page(small, small, wide, TABLE, TABLE, small)
    order = re.findall(r'class="(beside|wide|tables)"', html)
    assert order == ["beside", "wide", "tables", "beside"]
