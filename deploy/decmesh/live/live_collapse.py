"""The notice that a running robot has collapsed, from the same analysis as its final result.

The analysis reads the whole spool in a subprocess. It therefore runs only while a page is open, for
a few seconds after the legs or the trunk have moved to a low posture, and for a limited share of
the time.
"""

from math import inf
from pathlib import Path
from threading import Lock

import numpy as np

from decmesh.live.paced_analysis import PacedAnalysis
from decmesh.metrics.posture.collapse import OVERTURNED_RAD
from decmesh.metrics.posture.lost_posture import FAR_RAD, SUSTAINED_S
from decmesh.tabular.columns import Floats
from plant_server.process.collapse_check import collapse_line
from protocol.robot.biped import CHAIN_JOINTS
from protocol.wire.status import RobotStatus

FOLLOW_UP_S = SUSTAINED_S + 1.0
"""Simulated time after a motion in which it can become a collapse and reach the spool."""


class LiveCollapse:
    """A notice shared by any number of pages. Without a local spool, it stays empty."""

    def __init__(self, spool: Path | None) -> None:
        self._spool, self._lock, self._line = spool, Lock(), ""
        self._least_rad: Floats | float = OVERTURNED_RAD - FAR_RAD
        self._moved_to_rad: Floats | float = inf
        self._checked_s = self._follow_until_s = -inf
        """In simulated time."""
        self._analysis = PacedAnalysis(self._analyse)

    def notes(self, status: RobotStatus) -> list[str]:
        """Return the latest result, and start another analysis if the status calls for one."""
        time_s, lean_rad = status.tick * status.tick_s, np.abs(status.orientations_rad)
        lean_rad = lean_rad[: len(CHAIN_JOINTS) if status.biped else status.trunk + 1]
        with self._lock:
            self._least_rad = np.minimum(self._least_rad, lean_rad)
            suspect = bool(self._line) or (lean_rad > self._least_rad + FAR_RAD).any()
            if suspect and (np.abs(lean_rad - self._moved_to_rad) > FAR_RAD).any():
                self._moved_to_rad, self._follow_until_s = lean_rad, time_s + FOLLOW_UP_S
            outdated = self._checked_s < min(time_s, self._follow_until_s)
            if self._spool and outdated and self._analysis.start_if_idle():
                self._checked_s = time_s
            return [self._line] if self._line else []

    def _analyse(self) -> None:
        line = collapse_line(self._spool, lambda _reason: None)  # The final result follows anyway.
        with self._lock:
            self._line = line
