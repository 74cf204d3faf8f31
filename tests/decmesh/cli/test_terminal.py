"""Terminal output: JSON conversion, piped tables, progress bars and write failures."""

import errno
import json
import os
from pathlib import Path
from typing import NamedTuple

import pytest
from rich.table import Table

from decmesh.cli.terminal import print_json, print_result, print_table
from decmesh.failure import FailedError
from decmesh.progress import progress
from protocol.process.exit_codes import ExitCode


class Pair(NamedTuple):
    first: float
    second: float | None


def table() -> Table:
    wide = Table("number", box=None)
    wide.add_row("123456789" * 12, style="red")
    return wide


def test_named_tuples_paths_and_non_finite_numbers_convert_to_json(
    capsys: pytest.CaptureFixture[str],
) -> None:
    value = {"pairs": [Pair(1.5, None), Pair(float("nan"), float("inf"))], "file": Path("a/b")}
    print_json(value)
    assert json.loads(capsys.readouterr().out) == {
        "pairs": [{"first": 1.5, "second": None}, {"first": None, "second": None}],
        "file": "a/b",
    }


def test_a_table_is_not_cut_and_not_coloured_in_a_pipe(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "20")
    print_table(table())
    output = capsys.readouterr().out
    assert "123456789" * 12 in output
    assert "\x1b" not in output


def test_no_progress_bar_is_drawn_without_a_terminal(capsys: pytest.CaptureFixture[str]) -> None:
    with progress("work", 10) as advance:
        advance(5)
    assert capsys.readouterr() == ("", "")


@pytest.mark.parametrize("as_json", [True, False])
def test_the_result_is_printed_even_if_the_disk_is_full(
    capsys: pytest.CaptureFixture[str], *, as_json: bool
) -> None:
    def write() -> list[Path]:
        raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC), "out/runs.csv")

    with pytest.raises(FailedError, match=r"^cannot write to out/runs\.csv: No space") as caught:
        print_result({"runs": [1, 2]}, [table(), "A legend."], write, as_json=as_json)
    assert caught.value.code == ExitCode.NO_OUTPUT
    output = capsys.readouterr().out
    if as_json:
        assert json.loads(output) == {"runs": [1, 2], "files": []}
    else:
        assert "123456789" in output
        assert "A legend." in output
