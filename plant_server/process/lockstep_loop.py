"""Ticks of a plant process in lockstep: open, wait for every board, close.

At a pace, this thread waits between two ticks for the wall clock as well, and looks at once at what
comes meanwhile.
"""

import time
from contextlib import suppress
from queue import Empty

import zenoh

from plant_server.process.board_processes import BoardProcesses
from plant_server.process.network import STALLED, Event
from plant_server.session.lockstep import Lockstep
from plant_server.session.pace import Pace
from plant_server.session.silence import Silence
from protocol.process.stop_signals import signals_deferred
from protocol.robot.events import Plug, Unplug, Why

STALL_AFTER_S = 1.0
CHORES_EVERY_S = 0.005
"""Code that runs once between two waits finds its caches cold: for ten ticks at one go, recording
takes little longer than for one."""
LOOK_AGAIN_S = 1.0
"""How long the queue is waited for at a time, while the body is held."""


class PlantLockstepLoop:
    """Plays a plant that waits for its boards."""

    def __init__(
        self,
        lockstep: Lockstep,
        boards: BoardProcesses,
        *,
        patience_s: float | None,
        pace: Pace,
    ) -> None:
        self.lockstep = lockstep
        self.boards = boards
        self.released_s: float | None = None
        """When tick 0 released the body."""
        self._network = boards.network
        self._recorder = boards.recorder
        self._patience_s = patience_s
        self._pace = pace
        self._look_every_s = min(patience_s or STALL_AFTER_S, STALL_AFTER_S)
        near = lockstep.plant.roster.near
        self._order = sorted(range(len(near)), key=lambda board: -len(near[board]))
        """Who has most frames to put is waited for longest, and so is told first."""
        self._chores_s = 0.0
        self._silence = Silence()
        self._starved: dict[int, int] = {}
        """Boards that say whose frame they wait for."""

    def play(self) -> None:
        """Play one tick, and what comes before it."""
        self._wait_until_due()
        self._boundary()
        self._tick()

    def finish(self) -> None:
        """Tell by how much the run did not keep its pace. It may be the host, or a board."""
        pace = self._pace
        if pace.kept_throughout and pace.slipped_s > 0.0:
            self.boards.console.tell(
                f"the run fell {pace.slipped_s:.2f} s behind the requested pace"
            )

    def _wait_until_due(self) -> None:
        pace, tick = self._pace, self.lockstep.plant.tick
        while (wait_s := pace.wait_s(tick, time.monotonic())) > 0.0:
            self._do_chores()
            with suppress(Empty):
                self.boards.handle(self._network.events.get(timeout=min(wait_s, LOOK_AGAIN_S)))

    def _boundary(self) -> None:
        """Between two ticks: boards come and go."""
        plant, boards = self.lockstep.plant, self.boards
        match plant.begin():
            case None:
                pass
            case Unplug(board) if plant.roster.present(board):
                self._do_chores()
                boards.kill(board)
                boards.wait_until_gone(board)
            case Plug(board) if not plant.roster.present(board):
                self._do_chores()
                boards.start(board)
                if boards.comes(board):
                    boards.admit(board)
        boards.admit_newcomers()

    def _tick(self) -> None:
        lockstep, boards = self.lockstep, self.boards
        if lockstep.plant.tick == 0:
            self.released_s = time.monotonic()
        boards.answered_ns = [0] * len(boards.joints)
        opened_ns = time.monotonic_ns()
        for board, payload in lockstep.open(self._order):
            self._network.observe(board, payload)
        self._wait_for_answers()
        walls = opened_ns, tuple(boards.answered_ns), time.monotonic_ns()
        with signals_deferred:  # A body that is half way to the next tick is no ending.
            record = lockstep.close()
            if self._recorder is not None:
                self._recorder.keep(record, walls)
        boards.console.show(record.tick, self.released_s)

    def _wait_for_answers(self) -> None:
        """Do what can wait while the boards think; then take what comes until all have answered."""
        lockstep, boards, events = self.lockstep, self.boards, self._network.events
        now_s = time.monotonic()
        if now_s >= self._chores_s:
            self._do_chores()
        self._silence.begin(now_s)
        look_s = now_s + self._look_every_s
        events.open_tick()
        while lockstep.waiting:
            try:
                event = events.get(self._look_every_s)
            except Empty:
                pass
            else:
                if type(event) is tuple:
                    self._handle(event)
                else:
                    boards.take_torque(event)
            now_s = time.monotonic()
            if now_s >= look_s:
                look_s = now_s + self._look_every_s
                self._do_chores()
                self._lose_patience(now_s)
        events.close_tick()
        self._starved.clear()
        boards.watch.late = []

    def _do_chores(self) -> None:
        """Record the ticks that are over, and look for storms: now and then, and at long waits."""
        self._chores_s = time.monotonic() + CHORES_EVERY_S
        if self._recorder is not None:
            self._recorder.write(self._network.reports())
        self.boards.look_for_storms()

    def _handle(self, event: Event) -> None:
        """Take what comes besides torques while a tick is open."""
        if event[0] == STALLED:
            self._starve(event[1])
        else:
            self.boards.handle(event)
            self._excuse_orphans()  # Somebody may have gone.

    def _starve(self, sample: zenoh.Sample) -> None:
        """A board waits for a frame, which never comes if its sender is gone; or it hangs."""
        frame = self.boards.stalled(sample)
        if frame is None:
            return
        board, plant = self.boards.board_of(sample), self.lockstep.plant
        current = (plant.run_id, plant.roster.incarnations[board], plant.tick)
        if frame[:3] != current or board not in self.lockstep.waiting_for:
            return
        if frame.sender == board:
            self.boards.watch.stuck[board] += 1
            joint = self.boards.joints[board]
            self.boards.console.tell(
                f"{joint} is stuck in tick {frame.tick}; see its log for the location"
            )
        elif frame.sender in plant.roster.near[board]:
            if board not in self._starved:
                self._silence.heard(board, time.monotonic())
            self._starved[board] = frame.sender
            self._excuse_orphans()

    def _lose_patience(self, now_s: float) -> None:
        """A tick takes long: say who is waited for; without endless patience, go on."""
        lockstep, joints, silence = self.lockstep, self.boards.joints, self._silence
        slow = lockstep.waiting_for
        if slow and now_s - silence.opened_s >= self._look_every_s:
            waits = f"tick {lockstep.plant.tick} waits for"
            self.boards.console.tell(f"{waits} {', '.join(joints[board] for board in slow)}")
            self.boards.watch.late = [one for one in slow if one not in self._starved] or slow
            for board in self.boards.plugs.pulled.intersection(slow):
                self._pull(board)
        if self._patience_s is None:
            for board in slow:
                # A claimant would take its predecessor's observation for its own replacement.
                contested = self.boards.holders.contested(joints[board], now_s)
                if board not in self._starved and not contested:
                    self._network.observe(board, lockstep.observation(board))
            return
        for board in silence.longer_than(self._patience_s, slow, now_s):
            if board in self._starved:
                self._excuse(board)
            elif board in lockstep.waiting_for:
                self._dismiss(board)

    def _excuse(self, board: int) -> None:
        """Let a board go on without the frame that it waits for."""
        sender = self._starved.pop(board)
        self._silence.heard(board, time.monotonic())
        self._network.observe(board, self.lockstep.excuse(sender, board))

    def _excuse_orphans(self) -> None:
        """Let boards go on whose missing frame will never come, because its sender is gone."""
        for board, sender in list(self._starved.items()):
            if not self.lockstep.plant.roster.present(sender):
                self._excuse(board)

    def _dismiss(self, board: int) -> None:
        """Give up on a silent board; should it wake up, it learns so, and may enrol again."""
        self._go_on_without(board, "silent")
        joint = self.boards.joints[board]
        self.boards.console.tell(f"{joint} was silent for too long; continuing without it")

    def _pull(self, board: int) -> None:
        """A terminal has sent a board away in the next tick, which it would keep from coming."""
        boards = self.boards
        boards.console.ask(f"kill {boards.joints[board]}")
        tick = self.lockstep.plant.tick
        self._go_on_without(board, "unplugged")
        line = (
            f"{boards.joints[board]} was unplugged in tick {tick} while the plant was waiting for "
            "it"
        )
        if not boards.plugs.launched:
            line += "; end its process, or it will enrol again when it resumes"
        boards.console.tell(line)

    def _go_on_without(self, board: int, why: Why) -> None:
        self.boards.enrolment.dismiss(board)
        self.boards.plugs.end(board)
        self.lockstep.remove(board, why)
        self._excuse_orphans()
        # One that the launcher is about to end must not enrol again first, and then die.
        if why != "unplugged" or not self.boards.plugs.launched:
            self._network.observe(board, self.lockstep.observation(board))
