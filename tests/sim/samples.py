"""The sample invariants (S9): the age of a board's sample, the resulting state, and its values.

A board needs the sample from one lumped delay ago. If that is missing, it uses the newest older
one: held for at most 5 ticks, then extrapolated for at most 20. After that it treats the supported
mass as rigid (dead reckoning). The checker derives each stage from the consumed frames, and
compares it with the board's state, counters and controlled variable.

Values are compared only if all contributing sensors were correct and no board on the way used dead
reckoning.
"""

from module_agent.firmware.board import Board
from protocol.robot.scenario import Controls
from protocol.robot.states import COUNTERS, DRIVING, State
from protocol.wire.frames import NO_TICK, LinkFrame, TorqueFrame
from tests.sim.body_truth import (
    AngleState,
    ExpectedSample,
    angle_between_rad,
    extrapolated,
    joint_at,
    link_at,
    reckoned,
    sampled,
    supported_at,
)
from tests.sim.broken import invariant
from tests.sim.observer import REMEMBERED_TICKS, BoardInstance, Observer, is_close

FIRST_BODY_FIELD = LinkFrame._fields.index("lower_link_rad")
HELD_TICKS = 5
EXTRAPOLATED_TICKS = 20
STORED_TICKS = HELD_TICKS + EXTRAPOLATED_TICKS + 64
"""A board keeps a sample for at least this many ticks beyond its lumped delay."""
FORGETS_WITHIN_TICKS = 32
COUNTED = {
    "held_ticks": State.HOLDING,
    "extrapolated_ticks": State.EXTRAPOLATING,
    "reckoned_ticks": State.RECKONING,
}
"""The counter in which a board reports each stage."""


class SampleModel:
    """The samples that one incarnation must have, each with whether its values must be correct."""

    def __init__(self, instance: BoardInstance) -> None:
        self.instance = instance
        config = instance.firmware.config
        self.delay_ticks = config.lumped_delay_ticks
        self.drives_tick = max(0, instance.began_tick + self.delay_ticks)
        self.own: dict[int, bool] = {}
        self.children = config.standing
        self.above: dict[int, dict[int, bool]] = {}
        """By tick: the child boards whose sample has arrived, and whether it must be correct."""
        self.complete: dict[int, bool] = {}
        self.lower: dict[int, bool] = {}
        self.newest_complete: int | None = None
        self.newest_lower: int | None = None
        self.stage_ticks = dict.fromkeys(State, 0)

    def sense(self, tick: int) -> None:
        """Store the board's own sample of a tick, if it accepts its sensors."""
        firmware, trusted = self.instance.firmware, self.instance.trusted
        for stored in (self.own, self.above, self.complete, self.lower):
            stored.pop(tick - REMEMBERED_TICKS, None)
        if not firmware.sensing.safe:
            return
        self.own[tick] = trusted
        if firmware.config.has_imu and not self.children:
            self._complete(tick, trusted=trusted)
        if firmware.config.index == 0:
            self.lower[tick], self.newest_lower = True, tick

    def receive(self, frame: LinkFrame, *, sender: int, trusted: bool) -> None:
        """Combine a neighbour's sample with the board's own sample of the same tick."""
        tick = frame.sample_tick
        if tick not in self.own:
            return
        if sender in self.children:
            arrived = self.above.setdefault(tick, {})
            arrived[sender] = trusted
            if len(arrived) == len(self.children):
                self._complete(tick, trusted=all(arrived.values()) and self.own[tick])
        elif self.newest_lower is None or tick >= self.newest_lower:
            self.lower[tick], self.newest_lower = trusted, tick
        else:
            self.lower[tick] = trusted

    def age_ticks(self, tick: int) -> int | None:
        """Return the newest complete sample's age beyond the lumped delay, or None if too old."""
        due_tick = tick - self.delay_ticks
        ages = range(HELD_TICKS + EXTRAPOLATED_TICKS + 1)
        return next((age for age in ages if due_tick - age in self.complete), None)

    def stage(self, tick: int) -> State:
        """Return the state that the board must be in, unless its controller has failed."""
        if tick < self.drives_tick:
            return State.SYNCING
        if not self.instance.firmware.sensing.safe or tick - self.delay_ticks not in self.own:
            return State.SAFE
        age = self.age_ticks(tick)
        if age is None:
            return State.RECKONING
        if age == 0:
            return State.RUNNING
        return State.HOLDING if age <= HELD_TICKS else State.EXTRAPOLATING

    def stores(self, sample_tick: int, tick: int) -> bool | None:
        """Return whether a sample is still stored, or None if either is allowed."""
        age = tick - self.delay_ticks - STORED_TICKS - sample_tick
        if age < 0:
            return True
        return None if age <= FORGETS_WITHIN_TICKS else False

    def _complete(self, tick: int, *, trusted: bool) -> None:
        self.complete[tick] = trusted
        if self.newest_complete is None or tick > self.newest_complete:
            self.newest_complete = tick


class SampleInvariants:
    """The checker of the sample invariants for all boards."""

    def __init__(self, observer: Observer) -> None:
        self.observer = observer
        self.expected: dict[int, ExpectedSample] = {}
        """The samples that the boards used in the last tick, where they are certain."""
        self._models: dict[int, SampleModel] = {}
        self._trusted: dict[int, dict[tuple[int, int], bool]] = {}
        """Whether a link frame's body data must be correct, by tick, sender and receiver."""
        self._tick_s = observer.robot.twin.scenario.run.tick_s

    def check(self) -> None:
        """Check the frames of the last tick."""
        observer, tick = self.observer, self.observer.tick
        self.expected = {}
        self._trusted[tick] = {}
        self._trusted.pop(tick - REMEMBERED_TICKS, None)
        for board, frame in observer.torque_frames.items():
            model = self._models.get(board)
            if model is None or model.instance is not observer.instances[board]:
                model = self._models[board] = SampleModel(observer.instances[board])
            model.sense(tick)
            for sender, link_frame in observer.consumed(board):
                trusted = self._trusted[link_frame.tick][sender, board]
                model.receive(link_frame, sender=sender, trusted=trusted)
            self._check_stage(model, frame)
            self._check_counters(model, frame)
            sample = self._expected_sample(board, model, State(frame.state))
            if sample is not None:
                self.expected[board] = sample
                self._check_controlled(model.instance.firmware, frame, sample)
        for board in observer.torque_frames:
            self._check_link_frames(board, self._models[board])

    def _check_stage(self, model: SampleModel, frame: TorqueFrame) -> None:
        expected = model.stage(frame.tick)
        model.stage_ticks[expected] += 1
        context = model.age_ticks(frame.tick), expected.name, frame
        invariant(
            frame.state == expected,
            "S9 hold for 5 ticks, extrapolate for 20, then reckon",
            context,
        )

    def _check_counters(self, model: SampleModel, frame: TorqueFrame) -> None:
        name = COUNTERS[frame.counter]
        if name in COUNTED:
            same = frame.counted == model.stage_ticks[COUNTED[name]]
            invariant(same, "S9 each stage is counted", (name, model.stage_ticks, frame))

    def _expected_sample(
        self, board: int, model: SampleModel, state: State
    ) -> ExpectedSample | None:
        """Return the sample that the board must use, or None if it has none or it is uncertain."""
        observer, due_tick = self.observer, self.observer.tick - model.delay_ticks
        if state not in DRIVING or not model.own[due_tick]:
            return None
        if state is State.RECKONING:
            return self._reckoned(board, model, due_tick)
        age = model.age_ticks(observer.tick)
        if age is None or not model.complete[due_tick - age]:
            return None
        sample = sampled(observer, board, due_tick - age, joint_tick=due_tick)
        if state is State.EXTRAPOLATING:
            return extrapolated(sample, age * self._tick_s)
        return sample

    def _reckoned(self, board: int, model: SampleModel, due_tick: int) -> ExpectedSample | None:
        observer, shape_tick = self.observer, model.newest_complete
        if shape_tick is not None and not model.complete.get(shape_tick, False):
            return None
        joint = joint_at(observer, board, due_tick)
        if model.instance.firmware.config.has_imu:
            link = link_at(observer, board, due_tick)
        else:
            lower_tick = due_tick if due_tick in model.lower else model.newest_lower
            if lower_tick is None or not model.lower.get(lower_tick, False):
                return None
            lower = link_at(observer, observer.structure.parents[board], lower_tick)
            link = AngleState(lower.rad + joint.rad, lower.rad_s + joint.rad_s)
        return reckoned(observer, board, joint, link, shape_tick)

    def _check_controlled(
        self, firmware: Board, frame: TorqueFrame, sample: ExpectedSample
    ) -> None:
        match firmware.config.controls:
            case Controls.BODY_SWAY:
                off_rad = angle_between_rad(frame.controlled_rad, sample.sway.rad)
                same = off_rad <= sample.sway_tolerance_rad
            case Controls.JOINT_ANGLE:
                same = is_close(frame.controlled_rad, sample.joint.rad)
            case Controls.LINK_ORIENTATION:
                same = is_close(frame.controlled_rad, sample.link.rad)
        invariant(same, "S9 a board drives on the sample of one lumped delay ago", (frame, sample))

    def _check_link_frames(self, board: int, model: SampleModel) -> None:
        """Check the body data that a board sends to its neighbours."""
        tick, state = self.observer.tick, self.observer.torque_frames[board].state
        for other in model.instance.firmware.config.neighbours:
            frame = self.observer.frame(board, other, tick)
            assert frame is not None, "each neighbour gets a frame in every tick"
            down, reckons = other not in model.children, state == State.RECKONING
            stored = model.complete if down and not reckons else model.lower
            newest = model.newest_complete if down and not reckons else model.newest_lower
            self._check_sample_tick(model, frame, newest)
            trusted = stored.get(frame.sample_tick, False) and not (down and reckons)
            trusted = trusted and model.own.get(frame.sample_tick, False)
            self._trusted[tick][board, other] = trusted
            if trusted:
                self._check_values(board, frame, down=down)

    def _check_sample_tick(self, model: SampleModel, frame: LinkFrame, newest: int | None) -> None:
        sent_tick = None if frame.sample_tick == NO_TICK else frame.sample_tick
        stores = False if newest is None else model.stores(newest, frame.tick)
        expected = {newest} if stores else {None} if stores is False else {newest, None}
        invariant(sent_tick in expected, "S9 the newest sample is passed on", (expected, frame))

    def _check_values(self, board: int, frame: LinkFrame, *, down: bool) -> None:
        observer, tick = self.observer, frame.sample_tick
        below = observer.structure.parents[board]
        truth: tuple[float, ...] = link_at(observer, below if down else board, tick)
        if down:
            truth += supported_at(observer, board, tick)
        sent = frame[FIRST_BODY_FIELD : FIRST_BODY_FIELD + len(truth)]
        same = all(map(is_close, sent, truth))
        invariant(same, "S9 body data is correct for its sample tick", (frame, truth))
