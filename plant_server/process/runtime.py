"""A plant process: lets boards in, plays ticks until the run is over, and says goodbye."""

import sys
import time
from collections.abc import Callable
from pathlib import Path
from queue import SimpleQueue
from typing import NamedTuple

import zenoh

from plant_server.process.board_processes import BoardProcesses
from plant_server.process.console import Console
from plant_server.process.lockstep_loop import PlantLockstepLoop
from plant_server.process.network import Event, PlantNetwork
from plant_server.process.realtime_loop import PlantRealtimeLoop
from plant_server.session.config import plant_config
from plant_server.session.enrolment import Enrolment
from plant_server.session.lockstep import Lockstep
from plant_server.session.pace import Pace
from plant_server.session.plant import Plant
from plant_server.session.plugs import Plugs
from plant_server.session.realtime import FreeRunning
from plant_server.session.record import STOPPED, Outcome
from plant_server.session.termination import BoardLosses
from plant_server.spool.recorder import Recorder
from plant_server.spool.spool import SpoolWriter
from protocol.process.stop_signals import StoppedError
from protocol.robot.scenario import Scenario
from protocol.wire.wire_features import required_features

FAREWELL_S = 5.0
"""How long the plant waits for boards to have heard that the run is over."""
HURRIED_S = 0.5
"""The same when it was stopped: a board may be frozen, and somebody is waiting for the end."""


class PlantOptions(NamedTuple):
    """How a plant process is to behave, as its command line says."""

    spool: Path | None
    """Where to record, if anywhere."""
    progress: bool
    """Whether a launcher reads what is said on standard output."""
    patience_s: float | None
    """How long a silent board is waited for; None: for ever. Realtime waits for nobody."""
    pace: float | None = None
    """Seconds of the body in a second of the wall; None: what the scenario says."""
    from_launcher: "SimpleQueue[str] | None" = None
    """What a launcher says, line by line."""
    by_hand: bool = False
    """Whether people start and end boards, also where a launcher has started the plant."""
    how_to_start: Callable[[str], str] = "python -m module_agent {}".format
    """The command that people start the board of a joint with."""
    plug_within_s: float | None = None
    """How long a board may take until it is plugged in, or unplugged; None: as `Plugs` has it."""
    hold: bool = False
    """Whether the body is held at its release until a terminal lets it go."""
    zenoh_config: Path | None = None
    """A user's own configuration of Zenoh."""


class StoppableBoards(BoardProcesses):
    """Board processes whose event handling ends the run at a client's request.

    Every wait of the plant handles events, so this works while the run is paused, waits for a
    frozen board or has not begun.
    """

    _stopping = False

    def handle(self, event: "zenoh.Sample | Event") -> None:
        """Handle an event. Raises `StoppedError` once, after the reply to a stop order."""
        super().handle(event)
        if self.control.stop_requested and not self._stopping:
            self._stopping = True
            self.console.tell("a control client has stopped the run")
            raise StoppedError

    def say_goodbye(self, reason: str, patience_s: float) -> None:
        """Announce the end of the run; a stop order has no effect from here on."""
        self._stopping = True
        super().say_goodbye(reason, patience_s)


class PlantRuntime:
    """One plant process, from its place on the network to the end of the run."""

    def __init__(self, boards: BoardProcesses, loop: PlantLockstepLoop | PlantRealtimeLoop) -> None:
        self.boards = boards
        self.loop = loop
        self.plant = boards.driver.plant
        self.lost = BoardLosses()
        """The boards that the run lost, once it is over."""

    def run(self) -> Outcome:
        """Wait for every board, then tick to the end. Returns how the run ended."""
        network = self.boards.network
        with network.events.watched(), network.connections.supervised():
            return self._run()

    def _run(self) -> Outcome:
        try:
            self._assemble()
        except StoppedError:
            self.boards.say_goodbye(STOPPED, HURRIED_S)
            raise
        cut_short, timed_faults = None, self.boards.control.timed_faults
        try:
            while not self.plant.over:
                timed_faults.before_tick()
                self.loop.play()
        except StoppedError:
            cut_short = STOPPED
        released_s = self.loop.released_s
        wall_s = 0.0 if released_s is None else time.monotonic() - released_s
        outcome = self.plant.outcome(wall_s, cut_short)
        self.lost = self.plant.lost
        self._conclude(outcome)
        return outcome

    def _assemble(self) -> None:
        """Wait until all boards are here at once; then the run begins, and has its name."""
        boards, enrolment = self.boards, self.boards.enrolment
        everybody = range(self.plant.size - len(self.plant.sockets.boards))
        while not all(map(boards.connected, everybody)):
            for board in everybody:
                boards.wait_for(board)
        enrolment.begun = True
        self.plant.run_id = enrolment.run_id
        for board in everybody:
            boards.admit(board)
        if not boards.console.launches:
            boards.console.tell(f"the run begins: {', '.join(boards.joints[: len(everybody)])}")

    def _conclude(self, outcome: Outcome) -> None:
        """Tell everybody that the run is over, hear their last words, and close the recording."""
        boards = self.boards
        self.loop.finish()
        boards.console.say(f"{outcome.tick} {outcome.wall_s:.6f}")
        try:
            hurried = outcome.ending == STOPPED
            boards.say_goodbye(outcome.ending, HURRIED_S if hurried else FAREWELL_S)
        finally:
            if boards.recorder is not None:
                boards.recorder.close(outcome, boards.network.reports())


def assemble(
    network: PlantNetwork, scenario: Scenario, options: PlantOptions, writer: SpoolWriter | None
) -> PlantRuntime:
    """Put together the process that a scenario and the command line ask for."""
    config = plant_config(scenario)
    enrolment = Enrolment(
        rig=network.rig,
        joints=scenario.joints,
        near=scenario.near,
        digest=scenario.digest,
        features=required_features(scenario),
    )
    plant = Plant(config, run_id=enrolment.run_id)
    recorder = None if writer is None else Recorder(writer, enrolment)
    console = Console(sys.stdout if options.progress else None, by_hand=options.by_hand)
    how_to_start = None if console.launches else options.how_to_start
    plugs = Plugs(scenario.joints, how_to_start, options.plug_within_s)
    heard = options.from_launcher
    pace = options.pace or scenario.run.pace
    if config.cadence is None:
        lockstep = Lockstep(plant)
        boards = StoppableBoards(network, enrolment, lockstep, console, recorder, plugs, heard)
        held_at_tick = 0 if options.hold else None
        paced = Pace(tick_s=config.run.tick_s, pace=pace, held_at_tick=held_at_tick)
        boards.watch.pace = paced
        patience_s = options.patience_s
        loop = PlantLockstepLoop(lockstep, boards, patience_s=patience_s, pace=paced)
        return PlantRuntime(boards, loop)
    running = FreeRunning(plant)
    boards = StoppableBoards(network, enrolment, running, console, recorder, plugs, heard)
    realtime = Pace(tick_s=config.run.tick_s, pace=pace or 1.0)
    return PlantRuntime(boards, PlantRealtimeLoop(running, boards, pace=realtime))
