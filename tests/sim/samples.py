"""The laws of samples (S9): how old what a board drives on is, which stage that makes, and that
what it says of a tick is true of that tick.

A board needs the sample of one lumped delay ago. In want of it, it drives on the newest older one:
held for at most 5 ticks, then moved on by its rates for at most 20; then it takes all above for
rigid. Each stage is counted here tick by tick, from what was heard, and compared with the state
that the board is in, with what it says of itself, and with what it takes its variable to be.

Values are compared where all sensors that they came from have said the truth, and nobody on the
way reckoned.
"""

from module_agent.firmware.board import Board
from protocol.robot.scenario import Controls
from protocol.robot.states import COUNTERS, DRIVING, State
from protocol.wire.frames import NO_TICK, LinkFrame, TorqueFrame
from tests.sim.body_truth import (
    Belief,
    Turn,
    apart_rad,
    carried_at,
    extrapolated,
    joint_at,
    link_at,
    reckoned,
    sampled,
)
from tests.sim.broken import law
from tests.sim.observer import REMEMBERED_TICKS, Life, Observer, close

FIRST_SEEN = LinkFrame._fields.index("lower_link_rad")
HELD_TICKS = 5
EXTRAPOLATED_TICKS = 20
STORED_TICKS = HELD_TICKS + EXTRAPOLATED_TICKS + 64
"""A board remembers a sample for at least so long beyond its lumped delay."""
FORGETS_WITHIN_TICKS = 32
COUNTED = {
    "held_ticks": State.HOLDING,
    "extrapolated_ticks": State.EXTRAPOLATING,
    "reckoned_ticks": State.RECKONING,
}
"""What a board tells of each stage."""


class Knowledge:
    """What one life has of the body; each sample with whether it must be true."""

    def __init__(self, life: Life) -> None:
        self.life = life
        config = life.firmware.config
        self.delay_ticks = config.lumped_delay_ticks
        self.drives_tick = max(0, life.began_tick + self.delay_ticks)
        self.own: dict[int, bool] = {}
        self.standing = config.standing
        self.above: dict[int, dict[int, bool]] = {}
        """By tick: which boards above have said theirs of it, and whether that must be true."""
        self.complete: dict[int, bool] = {}
        self.lower: dict[int, bool] = {}
        self.newest_complete: int | None = None
        self.newest_lower: int | None = None
        self.stage_ticks = dict.fromkeys(State, 0)

    def sense(self, tick: int) -> None:
        """Store the own sample of a tick, if sensors are believed."""
        firmware, trusted = self.life.firmware, self.life.trusted
        for stored in (self.own, self.above, self.complete, self.lower):
            stored.pop(tick - REMEMBERED_TICKS, None)
        if not firmware.sensing.safe:
            return
        self.own[tick] = trusted
        if firmware.config.has_imu and not self.standing:
            self._complete(tick, trusted=trusted)
        if firmware.config.index == 0:
            self.lower[tick], self.newest_lower = True, tick

    def hear(self, frame: LinkFrame, *, sender: int, trusted: bool) -> None:
        """Join what a neighbour said with the own sample of the same tick."""
        tick = frame.sample_tick
        if tick not in self.own:
            return
        if sender in self.standing:
            said = self.above.setdefault(tick, {})
            said[sender] = trusted
            if len(said) == len(self.standing):
                self._complete(tick, trusted=all(said.values()) and self.own[tick])
        elif self.newest_lower is None or tick >= self.newest_lower:
            self.lower[tick], self.newest_lower = trusted, tick
        else:
            self.lower[tick] = trusted

    def age_ticks(self, tick: int) -> int | None:
        """How much older than wanted the newest complete sample is; None: too old to be used."""
        wanted = tick - self.delay_ticks
        ages = range(HELD_TICKS + EXTRAPOLATED_TICKS + 1)
        return next((age for age in ages if wanted - age in self.complete), None)

    def stage(self, tick: int) -> State:
        """The state that a board must be in, unless its controller has failed."""
        if tick < self.drives_tick:
            return State.SYNCING
        if not self.life.firmware.sensing.safe or tick - self.delay_ticks not in self.own:
            return State.SAFE
        age = self.age_ticks(tick)
        if age is None:
            return State.RECKONING
        if age == 0:
            return State.RUNNING
        return State.HOLDING if age <= HELD_TICKS else State.EXTRAPOLATING

    def stores(self, sample_tick: int, tick: int) -> bool | None:
        """Whether a sample is remembered; None: it may be, or may be forgotten."""
        age = tick - self.delay_ticks - STORED_TICKS - sample_tick
        if age < 0:
            return True
        return None if age <= FORGETS_WITHIN_TICKS else False

    def _complete(self, tick: int, *, trusted: bool) -> None:
        self.complete[tick] = trusted
        if self.newest_complete is None or tick > self.newest_complete:
            self.newest_complete = tick


class Samples:
    """What all boards know, and say that they know."""

    def __init__(self, witness: Observer) -> None:
        self.witness = witness
        self.beliefs: dict[int, Belief] = {}
        """What those boards of the last tick drive on of which that is certain."""
        self._known: dict[int, Knowledge] = {}
        self._trusted: dict[int, dict[tuple[int, int], bool]] = {}
        """By tick, sender and receiver: whether what was said of the body must be true."""
        self._tick_s = witness.robot.twin.scenario.run.tick_s

    def check(self) -> None:
        """Judge what the boards said in the last tick."""
        witness, tick = self.witness, self.witness.tick
        self.beliefs = {}
        self._trusted[tick] = {}
        self._trusted.pop(tick - REMEMBERED_TICKS, None)
        for board, frame in witness.said.items():
            known = self._known.get(board)
            if known is None or known.life is not witness.lives[board]:
                known = self._known[board] = Knowledge(witness.lives[board])
            known.sense(tick)
            for sender, heard in witness.heard(board):
                trusted = self._trusted[heard.tick][sender, board]
                known.hear(heard, sender=sender, trusted=trusted)
            self._stage(known, frame)
            self._counted(known, frame)
            belief = self._belief(board, known, State(frame.state))
            if belief is not None:
                self.beliefs[board] = belief
                self._controlled(known.life.firmware, frame, belief)
        for board in witness.said:
            self._statements(board, self._known[board])

    def _stage(self, known: Knowledge, frame: TorqueFrame) -> None:
        expected = known.stage(frame.tick)
        known.stage_ticks[expected] += 1
        about = known.age_ticks(frame.tick), expected.name, frame
        law(frame.state == expected, "S9 5 ticks are held, 20 extrapolated, then it reckons", about)

    def _counted(self, known: Knowledge, frame: TorqueFrame) -> None:
        name = COUNTERS[frame.counter]
        if name in COUNTED:
            same = frame.counted == known.stage_ticks[COUNTED[name]]
            law(same, "S9 each stage is counted", (name, known.stage_ticks, frame))

    def _belief(self, board: int, known: Knowledge, state: State) -> Belief | None:
        """What the board drives on; None: nothing, or it may be wrong."""
        witness, wanted = self.witness, self.witness.tick - known.delay_ticks
        if state not in DRIVING or not known.own[wanted]:
            return None
        if state is State.RECKONING:
            return self._reckoned(board, known, wanted)
        age = known.age_ticks(witness.tick)
        if age is None or not known.complete[wanted - age]:
            return None
        belief = sampled(witness, board, wanted - age, joint_tick=wanted)
        if state is State.EXTRAPOLATING:
            return extrapolated(belief, age * self._tick_s)
        return belief

    def _reckoned(self, board: int, known: Knowledge, wanted: int) -> Belief | None:
        witness, shape_tick = self.witness, known.newest_complete
        if shape_tick is not None and not known.complete.get(shape_tick, False):
            return None
        joint = joint_at(witness, board, wanted)
        if known.life.firmware.config.has_imu:
            link = link_at(witness, board, wanted)
        else:
            lower_tick = wanted if wanted in known.lower else known.newest_lower
            if lower_tick is None or not known.lower.get(lower_tick, False):
                return None
            lower = link_at(witness, witness.structure.parents[board], lower_tick)
            link = Turn(lower.rad + joint.rad, lower.rad_s + joint.rad_s)
        return reckoned(witness, board, joint, link, shape_tick)

    def _controlled(self, firmware: Board, frame: TorqueFrame, belief: Belief) -> None:
        match firmware.config.controls:
            case Controls.BODY_SWAY:
                off_rad = apart_rad(frame.controlled_rad, belief.sway.rad)
                same = off_rad <= belief.sway_slack_rad
            case Controls.JOINT_ANGLE:
                same = close(frame.controlled_rad, belief.joint.rad)
            case Controls.LINK_ORIENTATION:
                same = close(frame.controlled_rad, belief.link.rad)
        law(same, "S9 a board drives on the sample of one lumped delay ago", (frame, belief))

    def _statements(self, board: int, known: Knowledge) -> None:
        """What a board tells its neighbours of the body."""
        tick, state = self.witness.tick, self.witness.said[board].state
        for other in known.life.firmware.config.neighbours:
            frame = self.witness.frame(board, other, tick)
            assert frame is not None, "each tick is told to each neighbour"
            down, reckons = other not in known.standing, state == State.RECKONING
            stored = known.complete if down and not reckons else known.lower
            newest = known.newest_complete if down and not reckons else known.newest_lower
            self._named(known, frame, newest)
            trusted = stored.get(frame.sample_tick, False) and not (down and reckons)
            trusted = trusted and known.own.get(frame.sample_tick, False)
            self._trusted[tick][board, other] = trusted
            if trusted:
                self._true(board, frame, down=down)

    def _named(self, known: Knowledge, frame: LinkFrame, newest: int | None) -> None:
        said = None if frame.sample_tick == NO_TICK else frame.sample_tick
        stores = False if newest is None else known.stores(newest, frame.tick)
        expected = {newest} if stores else {None} if stores is False else {newest, None}
        law(said in expected, "S9 the newest sample is passed on", (expected, frame))

    def _true(self, board: int, frame: LinkFrame, *, down: bool) -> None:
        witness, tick = self.witness, frame.sample_tick
        below = witness.structure.parents[board]
        truth: tuple[float, ...] = link_at(witness, below if down else board, tick)
        if down:
            truth += carried_at(witness, board, tick)
        said = frame[FIRST_SEEN : FIRST_SEEN + len(truth)]
        same = all(map(close, said, truth))
        law(same, "S9 what is said of a tick is true of that tick", (frame, truth))
