"""A run in realtime, played again: the same boards, on exactly what they used.

Rule 1: the plant is played from its record: what happened in each tick, and the torque frames that
        were in force. It must come to the same states, to the bit, and it makes the observations.
Rule 2: a board plays a period as soon as what it used is there: the observation, and the frames
        that its neighbours have said in *their* replay. Each torque frame that the plant had in
        force must come out again, and each link frame as its CRC says.
Rule 3: counts of refused frames are not compared: what was refused was not recorded, and changes
        nothing else.

A board that was killed takes the record of its last periods with it, a frame's worth. What it said
in them is taken from what its neighbours have reported of it.
"""

from collections import deque
from collections.abc import Iterator
from itertools import takewhile
from typing import NamedTuple, assert_never

from decmesh.recording.chunk import NO_FRAME, RecordChunk
from decmesh.recording.replay.custom import NotRecordedError, RecordedParts
from decmesh.recording.replay.deviation import Deviation, on_track
from decmesh.recording.replay.external_boards import FrameOrigin, forwarded_frames
from decmesh.recording.replay.window import history_ticks
from decmesh.upgrade.origin import Origin
from module_agent.assembly import CustomParts, assemble_on_own_time
from module_agent.firmware.config import board_config
from plant_server.session.config import plant_config
from plant_server.session.plant import Plant
from plant_server.session.realtime import FreeRunning
from plant_server.session.record import TickRecord
from plant_server.spool.spool import Spool
from protocol.robot.events import (
    Admission,
    BoardFault,
    Consequence,
    Departure,
    Event,
    Midway,
    Scheduled,
    StaleTorque,
    check_event,
)
from protocol.robot.scenario import run_id
from protocol.wire.frames import (
    NO_TICK,
    TICK_MAX,
    Neighbour,
    Observation,
    TorqueFrame,
    decode,
)
from protocol.wire.trace import TickTrace, Trace


class Life(NamedTuple):
    """One board from its admission on."""

    board: int
    incarnation: int


Frames = dict[FrameOrigin, bytes]
"""Recent link frames: those that the replay produced, and those that were forwarded."""


class RealtimeReplay(NamedTuple):
    """What came of a replay."""

    ticks: int
    """Of the plant, warm-up included."""
    periods: int
    """Of all boards."""
    torques: int
    """Torque frames that were compared."""
    unplayed: int
    """Periods that could not be played, because what was heard in them is not recorded."""
    differences: tuple[str, ...]
    """What did not come out as it was recorded, the first of each kind."""
    deviation: Deviation


class PlantReplay:
    """The plant, replayed from the recorded events and torque frames."""

    def __init__(self, head: Spool) -> None:
        scenario = head.scenario
        self.running = FreeRunning(Plant(plant_config(scenario), run_id=run_id(scenario.digest)))
        self.difference: str | None = None
        self.deviation = Deviation()

    def preview(self, chunk: RecordChunk) -> None:
        """Adopt the recorded run identifier; a restarted plant does not use the default one."""
        answers = (frame for record in chunk.records.ticks for frame in record.answers)
        if frame := next(filter(None, answers), None):
            self.running.plant.run_id = decode(TorqueFrame, frame).run_id

    def play(self, record: TickRecord) -> tuple[dict[int, bytes], bool]:
        """Replay and compare one tick. Returns the observations and whether they are the run's."""
        running = self.running
        for event in record.events:
            self._happen(event)
        observations = dict(running.open())
        for board, payload in enumerate(record.answers):
            if payload:
                running.answer(board, payload)
        played = running.close()
        # Faults are reported by boards, so the plant does not reproduce them.
        events = (event for event in record.events if not isinstance(event, BoardFault))
        recorded = record._replace(events=tuple(events))
        for what in ("angles_rad", "rates_rad_s", "foot", "torques_nm", "events"):
            now, then = getattr(played, what), getattr(recorded, what)
            if now != then and not self.difference:
                self.difference = f"tick {record.tick}: {what} {now}, recorded {then}"
        if self.difference:
            self.deviation.add(record, played)
        return observations, on_track(record, played)

    def _happen(self, event: Event) -> None:
        plant = self.running.plant
        check_event(event, list(plant.config.joints), plant.config.near)
        if isinstance(event, Scheduled):
            plant.obey(event)
        elif isinstance(event, Admission):
            plant.admit(event.board, event.incarnation)
        elif isinstance(event, Departure):
            self.running.remove(event.board, event.why)
        elif isinstance(event, StaleTorque):
            self.running.assume_expired(event.board)
        elif isinstance(event, Midway | Consequence):
            pass  # Nobody is waited for, so that nothing comes midway; the rest comes by itself.
        else:
            assert_never(event)


class BoardReplays:
    """All built-in boards of a run, replayed from their traces behind the plant."""

    def __init__(self, head: Spool, plant: PlantReplay, custom: RecordedParts) -> None:
        self._head, self._plant, self._custom = head, plant, custom
        self._boards: dict[Life, _BoardReplay] = {}
        self._frames: Frames = {}
        self._ticks = 0

    def preview(self, chunk: RecordChunk) -> None:
        """Take the traces and forwarded frames of a chunk."""
        self._custom.preview(chunk)
        self._frames.update(forwarded_frames(chunk))
        for board, trace in chunk.traces:
            if isinstance(trace, Trace) and (replay := self._board(board, trace.incarnation)):
                replay.lived += trace.lived
                replay.recorded += len(trace.lived)

    def add(self, tick: int, observations: dict[int, bytes], torques: list[TorqueFrame]) -> None:
        """Take what the plant sent and had in force in the tick that it has just replayed."""
        self._ticks += 1
        incarnations = self._plant.running.plant.roster.incarnations
        for board, payload in observations.items():
            if replay := self._board(board, incarnations[board]):
                replay.observations.append((tick, payload))
        for board, frame in enumerate(torques):
            if frame is not NO_FRAME and (replay := self._board(board, frame.incarnation)):
                replay.in_force[frame.tick] = frame

    def advance(self) -> None:
        """Replay every iteration whose inputs are known, and drop old frames."""
        tick = self._plant.running.plant.tick
        while sum(board.play(tick) for board in self._boards.values()):
            pass  # One board's output may be the input that another was waiting for.
        oldest = tick - history_ticks(self._head.scenario)
        for board in self._boards.values():
            board.settle(oldest, self._plant.deviation)
        for key in list(takewhile(lambda key: key.tick < oldest, self._frames)):
            del self._frames[key]

    def finish(self) -> RealtimeReplay:
        """Compare the remaining frames and return the result."""
        boards, plant = self._boards.values(), self._plant
        for board in boards:
            board.settle(TICK_MAX, plant.deviation)
        differences = plant.difference, *(board.difference() for board in boards)
        return RealtimeReplay(
            ticks=self._ticks,
            periods=sum(board.played for board in boards),
            torques=sum(board.compared for board in boards),
            unplayed=sum(board.recorded - board.played for board in boards),
            differences=tuple(filter(None, differences)),
            deviation=plant.deviation,
        )

    def _board(self, board: int, incarnation: int) -> "_BoardReplay | None":
        """Return the replay of a board; None for an external one, whose frames are forwarded."""
        life, scenario = Life(board, incarnation), self._head.scenario
        if life not in self._boards and board not in scenario.foreign:
            run = self._plant.running.plant.run_id
            self._boards[life] = _BoardReplay(self._head, run, life, self._frames, self._custom)
        return self._boards.get(life)


class _BoardReplay:
    """One incarnation of a board."""

    def __init__(
        self, head: Spool, run: int, life: Life, frames: Frames, custom: CustomParts
    ) -> None:
        config = board_config(head.scenario, head.scenario.joints[life.board])
        self.life, self.neighbours = life, config.neighbours
        self.board = assemble_on_own_time(
            config, run_id=run, incarnation=life.incarnation, custom=custom
        )
        self.lived: deque[TickTrace] = deque()
        self.observations: deque[tuple[int, bytes]] = deque()
        self.in_force: dict[int, TorqueFrame] = {}
        """The recorded torque frames by their tick, as `_sent` has the replayed ones."""
        self.recorded = self.played = self.compared = 0
        self._sent: dict[int, bytes] = {}
        self._mismatches, self._first_mismatch = 0, TICK_MAX
        self._frames, self._origin = frames, Origin(head.facts)
        self._lost = False
        self._roster: tuple[Neighbour, ...] = ()
        self._taken = [NO_TICK] * len(config.neighbours)

    def play(self, plant_tick: int) -> bool:
        """Replay the iterations whose inputs are known. Returns whether there was one."""
        before, lived = self.played, self.lived
        while lived and not self._lost and lived[0].seen_tick < plant_tick and self._play(lived[0]):
            lived.popleft()
            self.played += 1
        return self.played > before

    def settle(self, oldest: int, deviation: Deviation) -> None:
        """Compare and drop the torque frames before a tick; give up if inputs are that overdue."""
        for tick in list(takewhile(lambda tick: tick < oldest, self.in_force)):
            past, sent = self.in_force.pop(tick), self._sent.pop(tick, None)
            if sent is None:
                continue
            self.compared += 1
            now = decode(TorqueFrame, sent)._replace(counter=past.counter, counted=past.counted)
            if past != now:
                self._mismatches += 1
                self._first_mismatch = min(self._first_mismatch, tick)
                deviation.add_torques([past.torque_nm], [now.torque_nm])
        for tick in list(takewhile(lambda tick: tick < oldest, self._sent)):
            del self._sent[tick]
        if self._lost or (self.observations and self.observations[0][0] < oldest):
            self._lost = True
            self.observations.clear()
            self.lived.clear()

    def difference(self) -> str | None:
        """Describe the mismatches, if there are any."""
        if not self._mismatches:
            return None
        return (
            f"board {self.life.board}, incarnation {self.life.incarnation}: {self._mismatches}"
            f" torque frames differ, the first at tick {self._first_mismatch}"
        )

    def _play(self, lived: TickTrace) -> bool:
        while self.observations and self.observations[0][0] <= lived.seen_tick:
            _, payload = self.observations.popleft()
            self.board.observe(payload)
            self._roster = decode(Observation, payload).neighbours
        if self.board.seen_tick != lived.seen_tick:
            return False
        inputs = [
            (link, FrameOrigin(tick, *sender, self.life.board))
            for link, (sender, tick) in self._heard(lived)
        ]
        if any(key not in self._frames for _, key in inputs):
            return False
        for link, key in inputs:
            self.board.hear(link, self._frames[key])
        try:
            output = self._origin.actuation(self.board.play(lived.slot))
        except NotRecordedError:  # The state is unknown from the middle of this iteration on.
            self._lost = True
            return False
        tick = self.board.own_time.plant_tick(lived.slot)
        self._sent[tick] = output.torque
        for receiver, frame in zip(self.neighbours, output.links, strict=True):
            self._frames[FrameOrigin(tick, *self.life, receiver)] = frame
        self._taken = [taken.newest_tick for taken in lived.taken]
        return True

    def _heard(self, lived: TickTrace) -> Iterator[tuple[int, tuple[Life, int]]]:
        """Which frames of which neighbours are new in a period: the link, who, and said when."""
        for link, (newest_tick, before) in enumerate(lived.taken):
            if newest_tick in (self._taken[link], NO_TICK):
                continue
            sender = Life(self.neighbours[link], self._roster[link].incarnation)
            period = self.board.own_time.cadence.ticks_per_period[sender.board]
            for age in range(before.bit_length(), 0, -1):
                if before >> (age - 1) & 1:
                    yield link, (sender, newest_tick - age * period)
            yield link, (sender, newest_tick)
