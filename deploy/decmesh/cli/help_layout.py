"""The layout of `decmesh COMMAND --help`: plain text in two columns, with options in groups.

Typer's own tables leave a third of an 80-column terminal for the descriptions. The manual's page
of commands is generated from the same `synopsis` and `meaning`.
"""

import inspect
import shutil
import sys
import textwrap
from collections.abc import Iterable, Mapping
from typing import Any

from typer.core import TyperCommand, TyperGroup

from decmesh.cli.option_groups import OPTION_GROUPS
from decmesh.cli.options.repeated_lists import repeated_list_notes
from decmesh.cli.unknown_names import COMMAND_WORDS, suggested_name
from protocol.process.streams import one_line

HELP_OPTIONS = ["--help", "-h"]
WIDTH_MIN, WIDTH_MAX = 50, 100
TERM_WIDTH_MAX = 20
"""A longer option has a line of its own, so that it does not narrow all descriptions."""
VALUE_NAMES = {"<int>": "N", "<int range>": "N", "<path>": "PATH"}
"""The placeholder for each of Typer's types, unless the option names its own."""

Sections = Mapping[str, Iterable[tuple[str, str]]]
"""Terms and their descriptions, by heading."""


class Command(TyperCommand):
    """A command that prints its help in this layout, and a note on each repeated list option."""

    def parse_args(self, ctx: Any, args: list[str]) -> list[str]:
        """Parse the arguments. Shell completion does so too, and must print nothing."""
        remaining = super().parse_args(ctx, args.copy())
        if not ctx.resilient_parsing:
            for note in repeated_list_notes(self, ctx, args):
                print(one_line(note), file=sys.stderr)
        return remaining

    def format_help(self, ctx: Any, formatter: Any) -> None:  # noqa: ARG002 - Typer's call
        """Print the usage, the description, the arguments and the groups of options."""
        print(command_help(ctx, _terminal_width()))


class Group(TyperGroup):
    """A command with subcommands that prints its help in this layout."""

    def resolve_command(self, ctx: Any, args: list[str]) -> Any:
        """Replace Typer's suggestion for an unknown command, which accepts any similar name."""
        typed, names = args[0], list(self.commands)
        if not (typed in names or typed.startswith("-") or ctx.resilient_parsing):
            name = suggested_name(typed, names, COMMAND_WORDS)
            advice = f" (did you mean {name!r}?)" if name else ""
            ctx.fail(f"No such command {typed!r}{advice}")
        return super().resolve_command(ctx, args)

    def format_help(self, ctx: Any, formatter: Any) -> None:  # noqa: ARG002 - Typer's call
        """Print the usage, the description and the subcommands."""
        rows = [(name, summary(command)) for name, command in self.commands.items()]
        print_help(f"{ctx.command_path} COMMAND [OPTIONS]", self.help or "", {"Commands": rows})
        print(f"\n{ctx.command_path} COMMAND --help shows options and an example.")


def print_help(usage: str, description: str, sections: Sections) -> None:
    """Print a help text for the width of the terminal."""
    print(help_text(usage, description, sections, _terminal_width()))


def _terminal_width() -> int:
    return max(WIDTH_MIN, min(shutil.get_terminal_size().columns - 1, WIDTH_MAX))


def command_help(ctx: Any, width: int) -> str:
    """Return the help of a context's command."""
    command = ctx.command
    # The name of the subcommand `study SCENARIO` is already its argument.
    pieces = [piece for piece in argument_usage(command) if piece != command.name]
    usage = " ".join([ctx.command_path, *pieces, "[OPTIONS]"])
    return help_text(usage, command.help or "", parameter_sections(command, ctx), width)


def help_text(usage: str, description: str, sections: Sections, width: int) -> str:
    """Lay out a help text for a number of columns. An example stays on one line."""
    paragraphs = inspect.cleandoc(description).split("\n\n")
    blocks = [f"Usage: {usage}"]
    blocks += [text if text.startswith("Example:") else _fill(text, width) for text in paragraphs]
    tables = {heading: list(rows) for heading, rows in sections.items()}
    lengths = [len(term) for rows in tables.values() for term, _ in rows]
    term_width = min(max(lengths), TERM_WIDTH_MAX)
    for heading, rows in tables.items():
        if rows:
            lines = (_row(term, text, term_width, width) for term, text in rows)
            blocks.append("\n".join([f"{heading}:", *lines]))
    return "\n\n".join(blocks)


def summary(command: Any) -> str:
    """Return the first paragraph of a command's help, on one line."""
    return " ".join(command.help.partition("\n\n")[0].split())


def argument_usage(command: Any) -> list[str]:
    """Return the arguments of a command in order, the optional ones in brackets."""
    return [
        synopsis(parameter) if parameter.required else f"[{synopsis(parameter)}]"
        for parameter in command.params
        if is_argument(parameter)
    ]


def is_argument(parameter: Any) -> bool:
    """Return whether a parameter is positional."""
    return bool(parameter.param_type_name == "argument")


def synopsis(parameter: Any) -> str:
    """Return an argument or option as it is written on the command line, e.g. `--seed N`."""
    if is_argument(parameter):
        name = (parameter.metavar or parameter.name.upper()).rstrip(".…")
        return name if parameter.nargs == 1 else f"{name}..."
    names = ", ".join([*sorted(parameter.opts, key=len), *parameter.secondary_opts])
    if parameter.is_flag:
        return names
    return f"{names} {parameter.metavar or VALUE_NAMES.get(parameter.display_type(None), 'VALUE')}"


def meaning(parameter: Any) -> str:
    """Return the help of an argument or option, with its valid values and its default."""
    text, label, described = parameter.help.partition(" Default: ")
    default = f"{label.lstrip()}{described}" or _default(parameter)
    sentences = [text, _valid_values(parameter), default]
    return " ".join(f"{sentence.removesuffix('.')}." for sentence in sentences if sentence)


def _valid_values(parameter: Any) -> str:
    """Describe the choices or the range. That a count starts at 0 or 1 needs no mention."""
    choices = parameter.display_type(None).strip("<>").split("|")
    if len(choices) > 1:
        return f"One of: {', '.join(choices)}"
    if parameter.min is not None and parameter.max is not None:
        return f"Range: {_number(parameter.min)} to {_number(parameter.max)}"
    if parameter.min not in (None, 0, 1):
        return f"Minimum: {_number(parameter.min)}"
    return "" if parameter.max is None else f"Maximum: {_number(parameter.max)}"


def _default(parameter: Any) -> str:
    value = parameter.default
    if parameter.required:
        return "" if is_argument(parameter) else "Required"
    if value is None or value is False or value == "" or not parameter.show_default:
        return ""
    return f"Default: {parameter.opts[0] if value is True else _number(value)}"


def _number(value: object) -> str:
    return str(value).removesuffix(".0") if isinstance(value, float) else str(value)


def parameter_sections(command: Command, ctx: Any) -> Sections:
    """Group the parameters. Options that `OPTION_GROUPS` does not list come last."""
    arguments = [parameter for parameter in command.params if is_argument(parameter)]
    options = {p.opts[0]: p for p in command.get_params(ctx) if not is_argument(p)}
    name = f"{ctx.parent.command.name} {command.name}".removeprefix("decmesh ")
    groups = {
        heading: [options.pop(flag) for flag in flags.split()]
        for heading, flags in OPTION_GROUPS.get(name, {}).items()
    }
    groups["Other options" if groups else "Options"] = list(options.values())
    return {
        heading: [(synopsis(parameter), meaning(parameter)) for parameter in parameters]
        for heading, parameters in {"Arguments": arguments, **groups}.items()
    }


def _row(term: str, text: str, term_width: int, width: int) -> str:
    start = f"  {term:{term_width}}  "
    indent = " " * (term_width + 4)
    lines = _fill(text, width, indent)
    return start + lines.lstrip() if len(start) == len(indent) else f"  {term}\n{lines}"


def _fill(text: str, width: int, indent: str = "") -> str:
    """Wrap at spaces only, so that options and values can be copied."""
    return textwrap.fill(
        text,
        width,
        initial_indent=indent,
        subsequent_indent=indent,
        break_long_words=False,
        break_on_hyphens=False,
    )
