"""A host library's calls of `decmesh_record`, from its replies to its board's `SignalBuffer`.

1. A reply has a `signal_row_t` (`c/step/runner_reply.h`) if its step has recorded. Each name is
   sent once.
2. Python reads each reply with a new name, so an invalid name faults the board in that tick.
3. The C code appends the rows of the ticks that it completes to `rows`. Python reads the reply of
   an undone tick, so each row arrives once.
"""

from struct import Struct, iter_unpack

from module_agent.firmware.signal_buffer import SignalBuffer

NAME_BYTES = 64
ROW_HEAD = "=qQ"


class LibrarySignals:
    """The signals of one host library. Without a buffer, they are discarded unchecked."""

    def __init__(self, buffer: SignalBuffer | None) -> None:
        self.rows = bytearray()
        """The rows that await `flush`. Each has a value for every name so far."""
        self.zero_tick = 0
        """Rows have the firmware's tick. Adding this gives the plant's, which signals keep."""
        self._buffer = buffer
        self._row = Struct(ROW_HEAD)
        self._places: list[tuple[int, int, int]] = []
        """For each name, its bit and its field in a row, and its position in the buffer."""

    def add(self, row: bytes, new_names: bytes) -> None:
        """Process the signals of a reply. Raises `SignalError`."""
        if (buffer := self._buffer) is None:
            return
        self.rows += row[: self._row.size]
        self.flush()
        if new_names:
            self._add_names(buffer, row, new_names)

    def flush(self) -> None:
        """Move `rows` to the buffer. Call it before any other use of the buffer."""
        if not self.rows:
            return
        rows = bytes(self.rows)
        self.rows.clear()
        if (buffer := self._buffer) is None:
            return
        values, places = buffer.values, self._places
        for row in self._row.iter_unpack(rows) if places else ():
            written = row[1]
            for bit, field, position in places:
                if written & bit:  # Otherwise the board's rule may have set a newer value.
                    values[position] = row[field]
            buffer.commit(row[0] + self.zero_tick)

    def _add_names(self, buffer: SignalBuffer, row: bytes, names: bytes) -> None:
        known = len(self._places)
        self._row = Struct(f"{ROW_HEAD}{known + len(names) // NAME_BYTES}d")
        tick, _, *values = self._row.unpack(row)
        try:
            for index, (padded,) in enumerate(iter_unpack(f"{NAME_BYTES}s", names), known):
                name = padded.partition(b"\0")[0].decode(errors="replace")
                buffer.set(name, values[index])
                self._places.append((1 << index, 2 + index, buffer.positions[name]))
        finally:
            if buffer.is_written:
                buffer.commit(tick + self.zero_tick)
