"""Quoting for the commands that decmesh prints, so that each can be pasted into a POSIX shell."""

import os
import shlex
from collections.abc import Iterable

from protocol.process.streams import one_line


def quote(word: str) -> str:
    """Return text that a shell reads as this one word.

    The output streams escape control characters, and cannot encode the undecodable bytes of a file
    name. Such a word is therefore written as `$'…'`, in which the shell restores them.
    """
    if one_line(word) != word or any("\udc80" <= letter <= "\udcff" for letter in word):
        return "$'" + "".join(map(_escaped, os.fsencode(word))) + "'"
    quoted = shlex.quote(word)
    return f"'{word}'" if quoted.startswith("=") else quoted  # zsh expands `=name`.


def _escaped(byte: int) -> str:
    letter = chr(byte)
    is_plain = letter.isascii() and letter.isprintable() and letter not in "'\\!"
    return letter if is_plain else f"\\{byte:03o}"


def quote_path(path: str | os.PathLike[str]) -> str:
    """Like `quote`, and a path that starts with a dash cannot be taken for an option."""
    name = os.fspath(path)
    return quote(f"./{name}" if name.startswith("-") else name)


def command_line(words: Iterable[str]) -> str:
    """Return the command that runs with exactly these words."""
    return " ".join(map(quote, words))


def set_options(overrides: Iterable[str]) -> str:
    """Return one `--set` option for each `KEY=VALUE`."""
    return " ".join(f"--set {quote(override)}" for override in overrides)
