"""The header and the decimal mark of a table."""

from random import Random

import pytest

from decmesh.tabular.number_table import parse_named_table
from decmesh.tabular.table_rows import TableError

KEYS = {"rtt_ms", "ping"}


@pytest.mark.parametrize("seed", range(60))
def test_titles_labels_and_decimal_commas_give_the_clean_values(seed):
    random = Random(seed)
    delimiter, mark = random.choice([",.", ";,", ";.", "\t,", " ."])
    title = random.choice([[], ["Ping test 3"], ["Tool,ping", "Count,100"], ["# ping log"]])
    time = random.choice(["0.{}", "12:00:0{}", "2025-01-31T12:00:0{}Z"])
    values = [random.randrange(1000, 9999) / 1000 for _ in range(5)]
    rows = [["time", "test", "load", "rtt_ms"]]
    rows += [[time.format(i), "ping", "0.5", f"{value:.3f}"] for i, value in enumerate(values)]
    lines = [delimiter.join(row).replace(".", mark) for row in rows]
    assert parse_named_table("\n".join(title + lines), KEYS, 10).numbers([3]) == [values]


def test_a_row_without_numbers_is_not_a_header():
    table = parse_named_table("time,test,rtt_ms\n12:00:00,ping,lost\n12:00:01,ping,4", KEYS, 10)
    assert (table.names, len(table.rows)) == (["time", "test", "rtt_ms"], 2)


def test_a_decimal_comma_in_another_column_makes_a_point_ambiguous():
    table = parse_named_table("time_s\trtt_ms\n0,1\t980\n0,2\t1.234", KEYS, 10)
    with pytest.raises(TableError, match=r"line 3.*'1\.234' is ambiguous"):
        table.numbers([1])
