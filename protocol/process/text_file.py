"""Read text files of bounded size. Files that decmesh writes are UTF-8."""

import gzip
import zlib
from collections.abc import Callable
from pathlib import Path

_GZIP = b"\x1f\x8b"
_WORKBOOKS = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
_DOS_END_OF_FILE = "\x1a"


class TextFileError(ValueError):
    """A file is too large or is not text. The message does not name the file."""


def decode_utf8(content: bytes) -> str:
    """Decode UTF-8 and return it `normalised`. Raises `TextFileError`."""
    try:
        return normalised(content.decode())
    except UnicodeDecodeError as error:
        line = content.count(b"\n", 0, error.start) + 1
        raise TextFileError(f"line {line} is not valid UTF-8; save the file as UTF-8") from error


def read_text(path: Path, bytes_max: int, decode: Callable[[bytes], str] = decode_utf8) -> str:
    """Read and decode a file, which may be compressed with gzip.

    Raises OSError and `TextFileError`.
    """
    with path.open("rb") as file:
        try:
            source = gzip.GzipFile(fileobj=file) if file.peek(2).startswith(_GZIP) else file
            content = source.read(bytes_max + 1)
        except (EOFError, zlib.error, gzip.BadGzipFile) as error:
            raise TextFileError(f"invalid gzip data: {error}") from error
    if len(content) > bytes_max:
        raise TextFileError(f"the file is larger than the limit of {bytes_max >> 20} MiB")
    if content.startswith(_WORKBOOKS):
        raise TextFileError("the file is a workbook or an archive; save it as plain text")
    if "\0" in (text := decode(content)):
        raise TextFileError(
            "the file contains binary data, or UTF-16 that is damaged or lacks its byte order mark;"
            " save it as UTF-8"
        )
    return text


def normalised(text: str) -> str:
    """Drop the byte order mark and the DOS end-of-file character, and end all lines with LF."""
    text = text.lstrip("\ufeff").removesuffix(_DOS_END_OF_FILE)
    return text.replace("\r\n", "\n").replace("\r", "\n")
