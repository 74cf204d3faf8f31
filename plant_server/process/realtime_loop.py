"""Ticks of a plant process in realtime: by the wall clock, and nobody is waited for.

Rule 1: between two ticks this thread sleeps, and looks at what has come when the next one is due.
Rule 2: how far a host is behind is reported, seldom, and the run is played to its end.
Rule 3: boards are started and ended, and come and go, while the body moves. A board that has lost
        its token, or has been silent for the lease, is gone.
"""

import time
from contextlib import suppress
from queue import Empty

from plant_server.process.board_processes import BoardProcesses
from plant_server.session.command_delivery import CommandDelivery
from plant_server.session.pace import Pace
from plant_server.session.realtime import FreeRunning
from plant_server.session.record import TickWallTimes
from plant_server.spool.spool import PLANT
from protocol.process.stop_signals import signals_deferred
from protocol.robot.events import Plug, StaleTorque, Unplug

COMPLAIN_EVERY_S = 1.0


class PlantRealtimeLoop:
    """Plays a plant that waits for nobody but the wall clock."""

    def __init__(self, running: FreeRunning, boards: BoardProcesses, *, pace: Pace) -> None:
        self.running = running
        self.boards = boards
        self.released_s: float | None = None
        """When tick 0 released the body."""
        self._network = boards.network
        self._recorder = boards.recorder
        self._pace = pace
        self._complained_s = 0.0
        self._commands = CommandDelivery() if self._network.datagram else None
        self._replugged: set[int] = set()
        """Boards that were plugged in again before their previous process had ended."""

    def play(self) -> None:
        """Play one tick, and what comes before it."""
        self._wait_until_due()
        self._boundary()
        self._tick()

    def finish(self) -> None:
        """Keep how far behind the host was, and tell it."""
        pace = self._pace
        if self._recorder is not None:
            account = {"behind_ms_max": pace.behind_s_max * 1e3, "slipped_s": pace.slipped_s}
            self._recorder.keep_realtime(PLANT, account)
        if pace.slipped_s > 0.0:
            self.boards.console.tell(
                f"the host is too slow for realtime: the run fell {pace.slipped_s:.2f} s behind "
                "the wall clock"
            )

    def _wait_until_due(self) -> None:
        tick, events = self.running.plant.tick, self._network.events
        while (wait_s := self._pace.wait_s(tick, time.monotonic())) > 0.0:
            time.sleep(wait_s)
        events.open_tick()
        with suppress(Empty):
            for _ in range(len(events)):  # More may come as fast as this one looks.
                self.boards.handle(events.get(timeout=0.0))

    def _boundary(self) -> None:
        """Between two ticks: boards come and go, and nobody waits until they have."""
        plant, boards = self.running.plant, self.boards
        match plant.begin():
            case Unplug(board) if plant.roster.present(board):
                self._replugged.discard(board)
                boards.kill(board)
            case Plug(board) if boards.plugs.ending(board):
                self._replugged.add(board)
            case Plug(board) if not plant.roster.present(board):
                boards.start(board)
        if boards.plugs.waited_for:
            self._remove_killed()
            boards.look_at_plugs()
        if self._replugged:
            self._start_replugged()
        boards.admit_newcomers()

    def _start_replugged(self) -> None:
        """Start each board that had to wait for its previous process to end."""
        for board in sorted(self._replugged):
            if not self.boards.plugs.ending(board):
                self._replugged.remove(board)
                if not self.running.plant.roster.present(board):
                    self.boards.start(board)

    def _tick(self) -> None:
        running, boards = self.running, self.boards
        if running.plant.tick == 0:
            self.released_s = time.monotonic()
        opened_ns = time.monotonic_ns()
        for board, payload in running.open():
            self._observe(board, payload)
        walls = TickWallTimes(opened_ns, tuple(boards.answered_ns), time.monotonic_ns())
        boards.answered_ns = [0] * len(boards.joints)
        with signals_deferred:  # A body that is half way to the next tick is no ending.
            record = running.close()
            if self._recorder is not None:
                self._recorder.keep(record, walls)
                self._recorder.write(())
        for event in record.events:
            if isinstance(event, StaleTorque):
                self._complain(event.board)
        boards.look_for_storms()
        boards.console.show(record.tick, self.released_s)

    def _observe(self, board: int, payload: bytes) -> None:
        seen_tick = self.running.tallies[board].seen_tick
        if self._commands is None or self._commands.needs_stream(board, payload, seen_tick):
            self._network.observe(board, payload)
        else:
            self._network.observe_by_datagram(board, payload)

    def _remove_killed(self) -> None:
        """Remove an unplugged board once its torque expires, as UDP has no connection reset."""
        boards, running = self.boards, self.running
        if self._network.datagram and boards.plugs.launched:
            for board in range(running.plant.size):
                if boards.plugs.ending(board) and running.stale[board]:
                    boards.enrolment.dismiss(board)
                    boards.plugs.end(board)
                    running.remove(board, "unplugged")

    def _complain(self, board: int) -> None:
        now_s = time.monotonic()
        if now_s - self._complained_s >= COMPLAIN_EVERY_S:
            self._complained_s = now_s
            plant, boards = self.running.plant, self.boards
            age_ms = self.running.cadence.age_ticks_max * plant.config.run.tick_s * 1e3
            boards.console.tell(
                f"{boards.joints[board]}'s torque was older than {age_ms:g} ms at tick "
                f"{plant.tick - 1}; applying 0 N m until a new one arrives"
            )
