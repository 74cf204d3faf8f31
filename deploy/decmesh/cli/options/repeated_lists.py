"""The note on a list option that is given more than once, as in `--boards 3 --boards 5`.

The last value replaces the others, because scripts override their own defaults in this way. An
option is a list if its placeholder ends in `LIST_ENDING`, so the help and the note cannot disagree.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from protocol.process.shell import command_line

LIST_ENDING = ",…"


def repeated_list_notes(command: Any, ctx: Any, arguments: Sequence[str]) -> Iterator[str]:
    """Yield a line for each list option that loses a value. The arguments must be valid."""
    options = [option for option in command.params if _is_list(option)]
    parser = command.make_parser(ctx)  # Only the parser can tell an option from another's value.
    for option in options:
        parser.add_option(obj=option, opts=option.opts, dest=option.name, action="append")
    given, _, _ = parser.parse_args(list(arguments))
    for option in options:
        values, flag = given.get(option.name, ()), option.opts[0]
        lost = [text for text in values if text and {*text.split(",")} - {*values[-1].split(",")}]
        if lost:
            # The values stay whole, because an item can contain a quoted comma.
            combined = ",".join(dict.fromkeys(filter(None, [*lost, values[-1]])))
            yield (
                f"note: {flag} is repeated, so only {command_line([flag, values[-1]])} applies;"
                f" for all values, write {command_line([flag, combined])}"
            )


def _is_list(option: Any) -> bool:
    return not option.multiple and (option.metavar or "").endswith(LIST_ENDING)
