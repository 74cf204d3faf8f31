"""Shared memory with a semaphore per directed pair of roles: a baseline without kernel buffers.

The POSIX semaphores are in the shared memory. On Linux they are futexes, which need a system call
only if a process has to wait.
"""

import ctypes
import mmap
import os
import time

from tests.bench.job import FRAME_BYTES, POLL_INTERVAL_S, JobSetup, partners

SEMAPHORE_BYTES = 64
SLOTS = 2
"""A board may be one tick ahead of its neighbour."""
PAIR_BYTES = SEMAPHORE_BYTES + SLOTS * FRAME_BYTES

_libc = ctypes.CDLL(None, use_errno=True)


class SharedMemory:
    """A memory-mapped file with a region for each directed pair."""

    def __init__(self, setup: JobSetup, role: int) -> None:
        roles = setup.boards + 1
        path = setup.folder / "memory"
        if role == 0:
            part = path.with_suffix(".part")
            part.write_bytes(bytes(roles * roles * PAIR_BYTES))
            part.rename(path)
        while not path.exists():
            time.sleep(POLL_INTERVAL_S)
        descriptor = os.open(path, os.O_RDWR)
        self._memory = mmap.mmap(descriptor, roles * roles * PAIR_BYTES)
        os.close(descriptor)
        self._base = ctypes.addressof(ctypes.c_char.from_buffer(self._memory))
        others = partners(role, setup.boards)
        self._out = {other: _Pair(self, role * roles + other) for other in others}
        self._in = {other: _Pair(self, other * roles + role) for other in others}
        for pair in self._in.values():
            _libc.sem_init(pair.semaphore, 1, 0)

    def at(self, pair: int) -> tuple[memoryview, ctypes.c_void_p]:
        """Return the slots and the semaphore of a pair."""
        start = pair * PAIR_BYTES
        slots = memoryview(self._memory)[start + SEMAPHORE_BYTES : start + PAIR_BYTES]
        return slots, ctypes.c_void_p(self._base + start)

    def put(self, receiver: int, frame: bytes) -> None:
        """Write a frame and post."""
        self._out[receiver].put(frame)

    def get(self, sender: int) -> bytes:
        """Wait for a post and read."""
        return self._in[sender].get()

    def close(self) -> None:
        """Do nothing; process exit unmaps the memory."""


class _Pair:
    """One direction between two roles."""

    def __init__(self, memory: SharedMemory, number: int) -> None:
        self._slots, self.semaphore = memory.at(number)
        self._slot = 0

    def put(self, frame: bytes) -> None:
        start = self._slot * FRAME_BYTES
        self._slots[start : start + FRAME_BYTES] = frame
        self._slot ^= 1
        _libc.sem_post(self.semaphore)

    def get(self) -> bytes:
        while _libc.sem_wait(self.semaphore) != 0:  # Interrupted by a signal.
            pass
        start = self._slot * FRAME_BYTES
        self._slot ^= 1
        return bytes(self._slots[start : start + FRAME_BYTES])


open_endpoint = SharedMemory
