"""The recovery times of a running robot, from the same analysis as its final result.

The analysis reads the whole spool in a subprocess. It therefore runs only while a page is open, and
only from a possible repair until that repair's recovery is known.
"""

import subprocess
from contextlib import suppress
from math import inf
from pathlib import Path
from threading import Lock

import msgspec

from decmesh.live.paced_analysis import PacedAnalysis
from decmesh.text.fault_rows import Recovery
from decmesh.text.recovery_check import CheckedSpool
from protocol.process.interpreter import module_command
from protocol.process.streams import child_environment

EXPECTED_WITHIN_S = 10.0
"""Simulated time. A recovery that takes longer may never come, so the analyses become rarer."""


class LiveRecoveries:
    """Finds each recovery once. Without a local spool, it finds none."""

    def __init__(self, spool: Path | None, tick_s: float) -> None:
        self._spool, self._tick_s, self._lock = spool, tick_s, Lock()
        self._analysis = PacedAnalysis(self._analyse)
        self._known: set[Recovery] = set()
        self._new: list[Recovery] = []
        self._repair_tick = self._repair_bytes = 0
        """The last possible repair, and the size of the spool at that time."""
        self._due_bytes = inf
        """The next analysis is due once the spool is larger."""

    def expect(self, tick: int) -> None:
        """Look for a recovery after a tick."""
        with self._lock:
            self._repair_tick, self._repair_bytes = tick, self._size_bytes()
            # Not the present size, because the spool may have the recovery already and then pause.
            self._due_bytes = 0

    def check(self) -> None:
        """Start an analysis if one is due."""
        with self._lock:
            if self._size_bytes() > self._due_bytes:
                self._analysis.start_if_idle()

    def take(self) -> list[Recovery]:
        """Return the recoveries that have been found since the last call."""
        with self._lock:
            new, self._new = self._new, []
            return new

    def _size_bytes(self) -> int:
        with suppress(OSError):
            return self._spool.stat().st_size if self._spool else 0
        return 0

    def _analyse(self) -> None:
        size_bytes = self._size_bytes()
        end_tick, found = _checked(self._spool)
        complete = [recovery for recovery in found if recovery.is_complete]
        with self._lock:
            self._new += [recovery for recovery in complete if recovery not in self._known]
            self._known.update(complete)
            waited_s = (end_tick - self._repair_tick) * self._tick_s
            if waited_s > 0.0 and complete == found:
                self._due_bytes = inf
            elif waited_s > EXPECTED_WITHIN_S:
                self._due_bytes = size_bytes + (size_bytes - self._repair_bytes)
            else:
                self._due_bytes = size_bytes


def _checked(spool: Path | None) -> CheckedSpool:
    """Analyse a spool. One that cannot be read has no ticks; the timeline reports the reason."""
    command = module_command("decmesh.text.recovery_check", str(spool))
    check = subprocess.run(command, capture_output=True, env=child_environment(), check=False)
    if check.returncode != 0:
        return CheckedSpool(0, [])
    return msgspec.json.decode(check.stdout, type=CheckedSpool)
