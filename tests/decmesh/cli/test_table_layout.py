"""Tables are fitted to the terminal without truncating any value."""

from io import StringIO

import pytest
from rich.table import Table

from decmesh.cli.comparison_table import side_by_side
from decmesh.cli.table_layout import fitted, natural_width
from decmesh.progress import PlainConsole
from decmesh.studies.tables import titled_table


def rendered(table: Table) -> list[str]:
    file = StringIO()
    PlainConsole(file=file, width=natural_width(table)).print(table)
    return file.getvalue().splitlines()


def grid_of_measures() -> Table:
    table = titled_table("Title")
    for heading in ("loss", "delay", *(f"measure_{number}" for number in range(8))):
        table.add_column(heading, justify="right")
    for loss in "01":
        for delay in "23":
            table.add_row(loss, delay, *(f"{loss}.{delay}{n} (0.1 to 9.9)" for n in range(8)))
    return table


def test_a_table_that_fits_is_unchanged() -> None:
    table = grid_of_measures()
    assert fitted(table, natural_width(table)) == [table]


@pytest.mark.slow
@pytest.mark.parametrize("width", [40, 80, 120])
def test_each_block_repeats_the_columns_that_identify_a_row(width: int) -> None:
    table = grid_of_measures()
    before = rendered(table)
    blocks = fitted(table, width)
    lines = [line for block in blocks for line in rendered(block)]
    assert max(map(len, lines)) <= width
    assert [block.title for block in blocks] == ["Title"] + [None] * (len(blocks) - 1)
    for block in blocks:
        assert [column.header for column in block.columns[:2]] == ["loss", "delay"]
    for column in table.columns[2:]:
        for cell in column.cells:
            assert "\n".join(lines).count(str(cell)) == 1
    assert rendered(table) == before


def test_long_text_wraps_between_words() -> None:
    table = Table("name", "description", box=None)
    table.add_row("first", "several ordinary words " * 10)
    (block,) = fitted(table, 60)
    lines = rendered(block)
    assert max(map(len, lines)) <= 60
    assert " ".join(lines[1:]).split() == ["first", *["several", "ordinary", "words"] * 10]


def test_a_word_wider_than_the_terminal_is_not_cut() -> None:
    table = Table("name", "digest", box=None)
    table.add_row("first", "0123456789" * 10)
    (block,) = fitted(table, 60)
    assert "0123456789" * 10 in rendered(block)[1]


def test_four_runs_stand_side_by_side_in_80_columns() -> None:
    rows = [
        ["board.ankle.servo.load_stiffness_nm_rad", *["1.23456e-05"] * 4],
        ["board", *["ankle, right_shoulder, right_elbow"] * 4],
        ["event", *["{at_s = 0.202, duration_s = 0.2}"] * 4],
    ]
    (block,) = fitted(side_by_side(["", "calm", "plug", "st", "60loss"], rows, 80), 80)
    assert natural_width(block) <= 80
    assert rendered(block)[2].count("1.23456e-05") == 4
