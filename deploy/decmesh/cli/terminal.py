"""How decmesh speaks to who runs it: results on standard output, the way there on standard error.

Rule 1: what is piped has no colours, no bars and no line that a program would trip over.
Rule 2: with `--json`, standard output holds one JSON value and nothing else.
"""

import json
from collections.abc import Callable, Iterable
from contextvars import ContextVar
from math import isfinite
from pathlib import Path
from typing import Annotated, Any, TypeVar

import typer
from rich.table import Table

from decmesh.cli.table_layout import fitted, natural_width
from decmesh.failure import write_failure
from decmesh.failure import writing as writing  # noqa: PLC0414 - commands import it from here
from decmesh.progress import PlainConsole, err
from protocol.process.streams import printable_json, write_utf8

Value = TypeVar("Value")


out = PlainConsole()

SetOption = Annotated[
    list[str] | None,
    typer.Option(
        "--set", metavar="KEY=VALUE", help="Override a scenario key, e.g. run.duration_s=2."
    ),
]
OutOption = Annotated[
    Path | None, typer.Option("--out", help="Output folder. Default: a new folder in runs/.")
]
JsonOption = Annotated[bool, typer.Option("--json", help="Print only the result, as JSON.")]


def fraction(text: str) -> float:
    """Parse a number such as 0.2, or a percentage such as 20%. Raises ValueError."""
    number = text.strip()
    if not number.endswith("%"):
        return float(number)
    # Shifting the decimal point makes 1.1% the same float as 0.011; a division would not.
    return float(f"{number.removesuffix('%').rstrip()}e-2")


def numbers(text: str, read: Callable[[str], Value], option: str, example: str) -> list[Value]:
    """Read an option of several numbers, each once. Raises `typer.BadParameter`."""
    try:
        return list(dict.fromkeys(map(read, text.split(","))))
    except ValueError as error:
        line = f"{text!r}: expected comma-separated numbers, e.g. {example}"
        raise typer.BadParameter(line, param_hint=option) from error


def print_json(value: Any) -> None:
    """Print one JSON value; what is no number is null, tuples with names are objects."""
    write_utf8()
    text = json.dumps(_plain(value), indent=2, allow_nan=False, ensure_ascii=False)
    print(printable_json(text))


def print_table(table: Table) -> None:
    """Print a table without cutting a value: fitted to a terminal, or unwrapped in a pipe."""
    piped = not out.file.isatty()
    blocks = [table] if piped else fitted(table, out.width)
    for number, block in enumerate(blocks):
        if number:
            out.line()
        console = PlainConsole(width=max(out.width, natural_width(block)))
        console.print(block, soft_wrap=piped)


def print_files(paths: Iterable[Path]) -> None:
    """Print where results are, a line each."""
    for path in paths:
        print_dim(str(path))


def print_dim(line: str) -> None:
    """Print a line of lesser weight, to the letter: brackets are no markup."""
    out.print_line(line, style="dim")


PAGE_ANSWER: ContextVar[list[str] | None] = ContextVar("page_answer", default=None)
"""Where the lines go with which a command answers that was given in a page."""


def answer(line: str) -> None:
    """Answer a command on a running robot, to whoever gave it."""
    lines = PAGE_ANSWER.get()
    if lines is None:
        out.print_line(line)
    else:
        lines.append(line)


def say(line: str) -> None:
    """Say a line on the way to a result."""
    err.print_line(line)


def tell(
    facts: dict[str, Any],
    shown: Iterable[Table | str],
    write: Callable[[], list[Path]],
    *,
    as_json: bool,
) -> None:
    """Write files, and print what came out: the facts for programs, or what is shown to people.

    Where the files cannot be written the rest is not lost: it is printed, and then `FailedError`
    is raised.
    """
    files, trouble = [], None
    try:
        files = write()
    except OSError as error:
        trouble = error
    if as_json:
        print_json({**facts, "files": files})
    else:
        for one in shown:
            if isinstance(one, Table):
                print_table(one)
            else:
                print_dim(one)
        print_files(files)
    if trouble is not None:
        raise write_failure(trouble.filename or "the output folder", trouble) from trouble


def _plain(value: Any) -> Any:
    if isinstance(value, float):
        return value if isfinite(value) else None
    if isinstance(value, dict):
        return {key: _plain(inner) for key, inner in value.items()}
    if hasattr(value, "_asdict"):
        return _plain(value._asdict())
    if isinstance(value, list | tuple):
        return [_plain(inner) for inner in value]
    return str(value) if isinstance(value, Path) else value
