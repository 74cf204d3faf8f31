"""Standard streams that tolerate encoding errors, closed readers and untrusted text.

- A character that the encoding lacks is written as `?` on standard output and as an escape sequence
  on standard error. On standard output, signs that qualify a figure, such as `≥`, are spelt out.
- If the reader closes its pipe or terminal, further output is discarded and the process continues.
- A controller may close the streams or descriptors 1 and 2. The process writes through duplicates,
  so its own output is unaffected.
- Any other write error on standard output raises `OutputError` once, if that output is the
  process's result. Standard error carries only diagnostics and never raises.
- Control characters are escaped, whether they come from a file or from the network. Only decmesh's
  own colours and progress bars bypass this (`Unescaped`).
- A terminal wraps the messages on standard error between words.
"""

import codecs
import errno
import io
import os
import re
import select
import sys
from collections.abc import Callable, Mapping
from contextvars import ContextVar
from typing import Any, TextIO

STANDARD_DESCRIPTORS = range(3)
CHILD_VARIABLES: ContextVar[tuple[tuple[str, str], ...]] = ContextVar("variables", default=())
"""Further environment variables for the children that the current thread starts."""
_CONTROL_CHARACTERS = re.compile(
    "[\x00-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]"
)
"""Characters that move the cursor, colour, hide or reverse text, except tab and newline."""
_WORD = re.compile(r"""(?:"'"|(?<!\w)'[^']*'|[^ ])+ ?| """)
"""A word with its space, so that no row starts with one. An apostrophe opens no quotation."""
_STRICT = ("strict", "surrogateescape")
"""Python's default handlers for encoding errors, unless `PYTHONIOENCODING` sets another."""
_ASCII_HANDLER, _IN_ASCII = "decmesh-ascii", {"≥": ">=", "≤": "<=", "±": "+/-", "→": "->"}


class OutputError(OSError):
    """Standard output carries the process's result and cannot be written."""


def printable(text: str) -> str:
    """Escape control characters, except newlines and tabs."""
    return _CONTROL_CHARACTERS.sub(_escape, text)


def one_line(text: str) -> str:
    """Escape control characters, including newlines and tabs."""
    return printable(text).replace("\n", "\\n").replace("\t", "\\t")


def printable_json(text: str) -> str:
    """Escape control characters in JSON text without changing its value."""
    return _CONTROL_CHARACTERS.sub(lambda match: f"\\u{ord(match[0]):04x}", text)


def padded_to_wrap(line: str, width: int, cells: Callable[[str], int] = len) -> str:
    """Insert spaces so that a terminal of this width wraps the line between words.

    Unlike line breaks, spaces leave a command in the line intact when it is copied. Quoted text
    counts as one word, because a space would change it. `cells` measures the width of a word.
    """
    padded, column = "", 0
    for word in _WORD.findall(line):
        size = cells(word)
        if width - column < size <= width:
            padded, column = padded + " " * (width - column), 0
        padded, column = padded + word, (column + size) % width
    return padded


def _escape(match: re.Match[str]) -> str:
    return ascii(match[0])[1:-1]


class EscapedText(io.TextIOWrapper):
    """A text stream that escapes control characters."""

    def close(self) -> None:
        """Flush the stream but keep it open, because a controller may call this."""
        self.flush()

    def write(self, text: str) -> int:
        """Write untrusted text with its control characters escaped."""
        super().write(printable(text))
        return len(text)

    @property
    def rich_proxied_file(self) -> Unescaped:
        """The stream for `rich`, which looks up this name and writes control sequences."""
        return Unescaped(self)


class WrappedText(EscapedText):
    """An `EscapedText` for whole messages, which a terminal wraps between words."""

    def write(self, text: str) -> int:
        """Write untrusted text, padded to the terminal's current width."""
        try:
            width = os.get_terminal_size(self.fileno()).columns
        except OSError:  # Not a terminal.
            width = 0
        if not width:
            return super().write(text)
        lines = printable(text).split("\n")
        super().write("\n".join(padded_to_wrap(line, width) for line in lines))
        return len(text)


class Unescaped:
    """A view of an `EscapedText` for writers that escape untrusted text themselves."""

    def __init__(self, stream: EscapedText) -> None:
        self._stream = stream

    def write(self, text: str) -> int:
        """Write text unchanged."""
        return io.TextIOWrapper.write(self._stream, text)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._stream, name)


class Outlet(io.RawIOBase):
    """A raw stream that writes to a descriptor and discards all output after an error."""

    def __init__(self, descriptor: int, *, raises: bool) -> None:
        self.raises = raises
        """Whether write errors raise `OutputError`, unless the reader has gone."""
        self.error: OSError | None = None
        """The error that ended the output."""
        self._descriptor = descriptor
        self._errno_if_closed = errno.EIO if os.isatty(descriptor) else errno.EPIPE

    def writable(self) -> bool:
        """Return True."""
        return True

    def fileno(self) -> int:
        """Return the underlying descriptor."""
        return self._descriptor

    def isatty(self) -> bool:
        """Return whether the descriptor is a terminal."""
        return os.isatty(self._descriptor)

    def write(self, content: Any) -> int:
        """Write bytes and return the number consumed. Raises `OutputError`."""
        while self.error is None:
            try:
                return os.write(self._descriptor, content)
            except BlockingIOError:  # Another program made the terminal non-blocking.
                select.select([], [self._descriptor], [])
            except OSError as error:
                self.error = error
                if self.raises and error.errno != self._errno_if_closed:
                    raise OutputError(error.errno, error.strerror) from error
        return len(content)


def guard_streams(*, output_is_result: bool) -> None:
    """Replace the standard streams by guarded ones, reopening closed descriptors first."""
    while (descriptor := os.open(os.devnull, os.O_RDWR)) in STANDARD_DESCRIPTORS:
        pass  # It was closed, so the next file or socket would have taken its number.
    os.close(descriptor)
    output, errors = Outlet(os.dup(1), raises=output_is_result), Outlet(os.dup(2), raises=False)
    codecs.register_error(_ASCII_HANDLER, _in_ascii)
    sys.stdout = _guarded(sys.stdout, output, _ASCII_HANDLER)
    sys.stderr = _guarded(sys.stderr, errors, "backslashreplace", WrappedText)


def _in_ascii(error: UnicodeError) -> tuple[str | bytes, int]:
    if not isinstance(error, UnicodeEncodeError):
        return codecs.replace_errors(error)
    characters = error.object[error.start : error.end]
    return "".join(_IN_ASCII.get(each, "?") for each in characters), error.end


def to_stderr(line: str) -> None:
    """Print a line to standard error."""
    print(line, file=sys.stderr, flush=True)


def is_discarded(stream: TextIO) -> bool:
    """Return whether a guarded stream discards its output, as after `| head` has ended."""
    outlet = getattr(getattr(stream, "buffer", None), "raw", None)
    return isinstance(outlet, Outlet) and outlet.error is not None


def unbuffered(stream: TextIO) -> EscapedText:
    """Return a stream of messages on the same descriptor, which a signal handler can use."""
    outlet: Any = Outlet(stream.fileno(), raises=False)
    return WrappedText(outlet, stream.encoding, "backslashreplace", write_through=True)


def reserve_stdout() -> TextIO:
    """Return standard output for the caller's use; redirect other writers to standard error."""
    reserved, sys.stdout = sys.stdout, sys.stderr
    os.dup2(2, 1)
    return reserved


def write_utf8() -> None:
    """Switch standard output to UTF-8, which JSON requires (RFC 8259) on any terminal."""
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(encoding="utf-8")


def child_environment(**defaults: str) -> Mapping[str, str]:
    """Return the environment for a child whose output this process reads as UTF-8."""
    further = dict(CHILD_VARIABLES.get())
    return {**defaults, **os.environ, **further, "PYTHONIOENCODING": "utf-8:backslashreplace"}


def _guarded(
    stream: TextIO | None, outlet: Outlet, errors: str, kind: type[EscapedText] = EscapedText
) -> TextIO:
    """Wrap an outlet with the settings of a standard stream, which is None if it was closed."""
    original = stream if isinstance(stream, io.TextIOWrapper) else None
    keeps_handler = original is not None and original.errors not in _STRICT
    return kind(
        io.BufferedWriter(outlet),
        encoding="utf-8" if original is None else original.encoding,
        errors=original.errors if original is not None and keeps_handler else errors,
        line_buffering=original is not None and (original.line_buffering or original.isatty()),
        write_through=original is not None and original.write_through,
    )
