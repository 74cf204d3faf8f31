"""The seal, which tells a file that decmesh wrote from a copy by another MCAP tool.

It is the last record of the data section, and holds the checksum of all bytes before it. The data
section ends with the same checksum, continued over the seal. A tool that rewrites the file
computes that one anew, or omits it, so the two no longer agree. The seal is no signature: it
detects accidents, not forgery.
"""

import os
from pathlib import Path
from struct import Struct, pack
from zlib import crc32

from decmesh.recording.files import MCAP_MAGIC
from decmesh.recording.mcap.records import Opcode, record, string, string_map

SEAL = "seal"
"""The name of the metadata record."""
_DIGITS = 8
_FILE_END = Struct(f"<Q8x4x{len(MCAP_MAGIC)}x")
"""The footer's fields and the magic. The first field is the offset after the data section."""


def seal_fields(checksum: int) -> dict[str, str]:
    """Return the content of the seal. Its length is constant, so it is found without a scan."""
    return {"crc32": f"{checksum:0{_DIGITS}x}"}


def is_sealed(path: Path) -> bool:
    """Return whether a file has a valid seal. Only its end is read."""
    seal_size, size = len(_seal(0)), len(_data_end(0))
    try:
        with path.open("rb") as file:
            file.seek(-_FILE_END.size, os.SEEK_END)
            (end,) = _FILE_END.unpack(file.read())
            file.seek(end - size)
            stored = file.read(size)
        return stored == _data_end(int(stored[seal_size - _DIGITS : seal_size], 16))
    except OSError, OverflowError, ValueError:
        return False  # The reader of the recording reports any damage.


def _seal(checksum: int) -> bytes:
    return record(Opcode.METADATA, string(SEAL), string_map(seal_fields(checksum)))


def _data_end(checksum: int) -> bytes:
    """Return the last two records of a data section whose earlier bytes have this checksum."""
    seal = _seal(checksum)
    return seal + record(Opcode.DATA_END, pack("<I", crc32(seal, checksum)))
