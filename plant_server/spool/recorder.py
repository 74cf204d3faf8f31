"""The recorder of a plant process: ticks with their wall times, and what boards tell of theirs.

Rule 1: nothing of this enters control, and nobody waits for it: a tick that is over is written
        while the boards think about the next one.
Rule 2: each board tells of each tick once, in order, so what is kept is bounded by the run.
"""

from collections import Counter
from collections.abc import Iterable

from plant_server.session.enrolment import Enrolment
from plant_server.session.record import Outcome, TickRecord, TickWallTimes
from plant_server.spool.spool import SpoolWriter
from protocol.process.fingerprint import valid_part
from protocol.process.stop_signals import signals_deferred
from protocol.wire.frames import NO_TICK, ProtocolError, Reason, Report, receive

Reports = Iterable[tuple[int, type[Report], bytes]]
"""Boards, and frames of a kind of report that have come from them."""
WallFields = tuple[int, tuple[int, ...], int]
"""Those of `TickWallTimes`: between two ticks, when all wait, there is no time to name them."""


class Recorder:
    """Decides what of a run goes into its spool."""

    def __init__(self, writer: SpoolWriter, enrolment: Enrolment) -> None:
        self.refused: Counter[Reason] = Counter()
        """Reports that were not of this run, of these boards, or of a tick to be reported."""
        self._writer = writer
        self._enrolment = enrolment
        self._unwritten: list[tuple[TickRecord, WallFields]] = []
        self._open_tick = NO_TICK
        self._reported_ticks: dict[tuple[type[Report], int], int] = {}
        """The last tick that each board has reported, in each kind of report."""
        self._fingerprinted: dict[int, int] = {}
        """The last incarnation of each board whose fingerprint was taken."""
        self._fingerprints: dict[str, set[str]] = {}
        """Joints, by the fingerprint of a board that drove them."""
        self._fingerprints_changed = False

    def keep_fingerprint(self, board: int, text: str) -> None:
        """Keep the libm fingerprint of an admitted board, if valid, once per incarnation."""
        incarnation, fingerprint = self._enrolment.seats[board].incarnation, valid_part(text)
        if fingerprint and self._fingerprinted.get(board) != incarnation:
            self._fingerprinted[board] = incarnation
            self._fingerprints.setdefault(fingerprint, set()).add(self._enrolment.joints[board])
            self._fingerprints_changed = True

    def keep(self, record: TickRecord, walls: WallFields) -> None:
        """Take a tick that is over, to write it when there is time."""
        self._unwritten.append((record, walls))

    def write(self, reports: Reports) -> None:
        """Write what has been taken, and what boards have reported meanwhile."""
        with signals_deferred:  # A tick is written once.
            if self._fingerprints_changed:
                joints = {text: sorted(names) for text, names in self._fingerprints.items()}
                self._writer.note({"board_fingerprints": joints})
                self._fingerprints_changed = False
            for record, walls in self._unwritten:
                self._writer.append(record, TickWallTimes._make(walls))
                self._open_tick = record.tick + 1
            self._unwritten.clear()
            self._keep_reports(reports)

    def keep_realtime(self, board: int, payload: bytes | dict[str, float]) -> None:
        """Keep what a board in realtime has reported of its turns; of `PLANT`, its account."""
        self._writer.keep_realtime(board, payload)

    def close(self, outcome: Outcome, reports: Reports) -> None:
        """Write the rest: what boards reported on their way out, and how the run ended."""
        self.write(reports)
        self._writer.note({"reports_refused": self.refused})
        self._writer.close(outcome)

    def _keep_reports(self, reports: Reports) -> None:
        """Keep frames that tell of ticks up to the open one, and count what cannot be used."""
        for board, kind, payload in reports:
            try:
                frame, out_of_range = receive(kind, payload)
                self._check(board, frame)
                if out_of_range is not None:
                    raise out_of_range
            except ProtocolError as error:
                self.refused[error.reason] += 1
            else:
                self._reported_ticks[kind, board] = frame.tick + _ticks(frame) - 1
                self._writer.keep_report(board, payload)

    def _check(self, board: int, frame: Report) -> None:
        if frame.run_id != self._enrolment.run_id:
            raise ProtocolError(Reason.RUN, f"run {frame.run_id:08x}")
        if frame.incarnation != self._enrolment.seats[board].incarnation:
            raise ProtocolError(Reason.INCARNATION, f"incarnation {frame.incarnation}")
        ticks, last_tick = _ticks(frame), self._reported_ticks.get((type(frame), board), NO_TICK)
        if not last_tick < frame.tick <= self._open_tick + 1 - ticks:
            raise ProtocolError(Reason.TICK, f"{ticks} ticks from {frame.tick}")
        if not ticks:
            raise ProtocolError(Reason.RANGE, "no ticks")


def _ticks(report: Report) -> int:
    """Of how many ticks on end a report is."""
    return len(getattr(report, "ticks", (None,)))
