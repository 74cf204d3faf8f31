"""Terminal output and shared options: results on standard output, messages on standard error.

1. Piped output has no colours, progress bars or other lines that would break a parser.
2. With `--json`, standard output contains exactly one JSON value.
"""

import json
import sys
from collections.abc import Callable, Iterable, Iterator
from contextvars import ContextVar
from pathlib import Path
from typing import Annotated, Any

import typer
from rich.table import Table

from decmesh.cli.options.quantities import as_bad_parameter
from decmesh.cli.table_layout import fitted, natural_width
from decmesh.failure import write_failure
from decmesh.progress import PlainConsole, err
from decmesh.scenario.key_completion import complete_key
from decmesh.tabular.json_types import to_json_types
from protocol.process.shares import check_units
from protocol.process.streams import is_discarded, printable_json, write_utf8

out = PlainConsole()
COLLECTED_OUTPUT: ContextVar[list[str] | None] = ContextVar("collected_output", default=None)
"""The list that collects the output of a command from the live page or a script; otherwise None."""


def _complete_setting(incomplete: str) -> list[str]:
    """Complete a key. A shell appends a space to a sole match, so that gets `KEY=` beside it."""
    keys = complete_key(incomplete)
    return [*keys, f"{keys[0]}="] if len(keys) == 1 else keys


SetOption = Annotated[
    list[str] | None,
    typer.Option(
        "--set",
        metavar="KEY=VALUE",
        autocompletion=_complete_setting,
        help="Override a scenario key, e.g. run.duration_s=2.",
    ),
]
OutOption = Annotated[
    Path | None, typer.Option("--out", help="Output folder. Default: a new folder in runs/.")
]
JsonOption = Annotated[bool, typer.Option("--json", help="Print only the result, as JSON.")]


def check_list_units(text: str, parse: Callable[[str], float], option: str) -> None:
    """Raise `typer.BadParameter` if a unit can apply to other values of a list."""
    with as_bad_parameter(ValueError, option=option):
        check_units(text, parse)


def parse_numbers(
    text: str, parse: Callable[[str], float], option: str, example: str
) -> list[float]:
    """Parse comma-separated numbers and drop duplicates. Raises `typer.BadParameter`."""
    check_list_units(text, parse, option)
    try:
        return list(dict.fromkeys(map(parse, text.split(","))))
    except ValueError as error:
        line = f"{text!r}: expected comma-separated numbers, e.g. {example}"
        raise typer.BadParameter(line, param_hint=option) from error


def print_json(value: Any) -> None:
    """Print one JSON value. Non-finite numbers become null, and named tuples become objects."""
    text = json.dumps(to_json_types(value), indent=2, allow_nan=False, ensure_ascii=False)
    if (lines := COLLECTED_OUTPUT.get()) is not None:
        lines.append(text)
        return
    write_utf8()
    print(printable_json(text))


def print_json_list(key: str, items: Iterable[Any]) -> None:
    """Print an object with one list as `print_json` would, but each item at once, on one line."""
    write_utf8()
    print_lines(_json_list_lines(key, items))


def _json_list_lines(key: str, items: Iterable[Any]) -> Iterator[str]:
    encode = json.JSONEncoder(allow_nan=False, ensure_ascii=False).encode
    line, separator = f"{{{encode(key)}: [", ""
    for item in items:
        yield line + separator
        line, separator = f"  {printable_json(encode(to_json_types(item)))}", ","
    yield from (line, "]}")


def print_lines(lines: Iterable[str]) -> None:
    """Print lines as they are produced, and stop producing them when the reader has gone."""
    for line in lines:
        sys.stdout.write(f"{line}\n")
        if is_discarded(sys.stdout):
            return


def print_table(table: Table, target: PlainConsole = out) -> None:
    """Print a table without cutting a value: fitted to a terminal, or unwrapped in a pipe."""
    piped = not target.file.isatty()
    blocks = [table] if piped else fitted(table, target.width)
    for number, block in enumerate(blocks):
        if number:
            target.line()
        console = PlainConsole(width=max(target.width, natural_width(block)), stderr=target.stderr)
        console.print(block, soft_wrap=piped)


def print_files(paths: Iterable[Path]) -> None:
    """Print the paths of the output files, one per line."""
    for path in paths:
        print_dim(str(path))


def print_dim(line: str) -> None:
    """Print a dimmed line literally, without interpreting brackets as markup."""
    out.print_line(line, style="dim")


def print_reply(line: str) -> None:
    """Print the reply to a control command, or add it to `COLLECTED_OUTPUT`."""
    lines = COLLECTED_OUTPUT.get()
    if lines is None:
        out.print_line(line)
    else:
        lines.append(line)


def log(line: str) -> None:
    """Print a status message or a warning to standard error."""
    err.print_line(line)


def log_notes(notes: Iterable[str]) -> None:
    """Print the notes on a scenario to standard error."""
    for note in notes:
        log(str(note))


def print_result(
    json_fields: dict[str, Any],
    renderables: Iterable[Table | str],
    write: Callable[[], list[Path]],
    *,
    as_json: bool,
) -> None:
    """Write the output files, then print the result as JSON or as tables and lines.

    If the files cannot be written, the result is still printed before `FailedError` is raised.
    """
    files, write_error = [], None
    try:
        files = write()
    except OSError as error:
        write_error = error
    if as_json:
        print_json({**json_fields, "files": files})
    else:
        for renderable in renderables:
            if isinstance(renderable, Table):
                print_table(renderable)
            else:
                print_dim(renderable)
        print_files(files)
    if write_error is not None:
        raise write_failure(
            write_error.filename or "the output folder", write_error
        ) from write_error
