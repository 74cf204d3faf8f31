"""Read text files that users wrote, in the encodings that editors and spreadsheets save."""

import codecs
import gzip
import zlib
from pathlib import Path

_MARKS = (
    (codecs.BOM_UTF32_LE, "utf-32"),  # Begins with the mark of UTF-16.
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
_GZIP = b"\x1f\x8b"
_WORKBOOKS = (b"PK\x03\x04", b"\xd0\xcf\x11\xe0")
_DOS_END_OF_FILE = "\x1a"


class TextFileError(ValueError):
    """A file is too large or is not text. The message does not name the file."""


def read_text(path: Path, bytes_max: int, *, legacy: bool = False) -> str:
    """Read and decode a file, which may be compressed with gzip; see `decode_text`.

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
    return decode_text(content, legacy=legacy)


def decode_text(content: bytes, *, legacy: bool = False) -> str:
    """Decode UTF-8, UTF-16 or UTF-32, drop the byte order mark and end all lines with LF.

    With `legacy`, invalid UTF-8 is read as Windows-1252. That can garble words but not numbers.
    Raises `TextFileError`.
    """
    if content.startswith(_WORKBOOKS):
        raise TextFileError("the file is a workbook or an archive; save it as plain text")
    encoding = _encoding(content)
    try:
        text = content.decode(encoding)
    except UnicodeDecodeError as error:
        if not legacy or encoding != "utf-8":
            line = content[: error.start].decode(encoding, "replace").count("\n") + 1
            raise TextFileError(
                f"line {line} is not valid {encoding.upper()}; save the file as UTF-8"
            ) from error
        text = content.removeprefix(codecs.BOM_UTF8).decode("cp1252", "replace")
    if "\0" in text:
        raise TextFileError("the file contains binary data; save it as UTF-8 text")
    text = text.lstrip("\ufeff").removesuffix(_DOS_END_OF_FILE)
    return text.replace("\r\n", "\n").replace("\r", "\n")


def _encoding(content: bytes) -> str:
    """Detect the encoding. Without a BOM, a zero in the first two bytes indicates UTF-16."""
    for mark, encoding in _MARKS:
        if content.startswith(mark):
            return encoding
    if content[:2].count(0) == 1:
        return "utf-16-le" if content[0] else "utf-16-be"
    return "utf-8"
