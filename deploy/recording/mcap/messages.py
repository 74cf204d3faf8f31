"""A recording as messages: what is said on which channel of `run.mcap`, and when.

Rule 1: a message has one time, the body's (`log_time`).
Rule 2: messages come tick by tick. What the recording does not hold comes from `replayed`.
Rule 3: what came from the recording is in them byte for byte, so it can be read back. What is said
        again for viewers (`showing`) is not read.
"""

from collections import deque
from collections.abc import Callable, Container, Iterable, Iterator
from typing import Any

from deploy.recording.epochs import epochs
from deploy.recording.mcap import (
    bodies,
    frame_bodies,
    realtime,
    realtime_schema,
    schema,
    topics,
    viewer_schema,
)
from deploy.recording.mcap.bodies import Body
from deploy.recording.mcap.json_text import dump
from deploy.recording.mcap.replayed import Messages, Replayed, replayed_messages
from deploy.recording.mcap.schema import ChannelKind
from deploy.recording.mcap.showing import Showing
from deploy.recording.support_motion import SupportState
from deploy.recording.trajectory import Trajectory
from plant_server.session.record import TickRecord, TickWallTimes
from plant_server.spool.spool import PLANT, Spool
from protocol.robot.cadence import cadence_of
from protocol.robot.structure import Near
from protocol.wire.frames import REPORTS
from protocol.wire.trace import HeardFrame, Trace
from protocol.wire.trace_differences import decode_account

PROGRESS_EVERY_TICKS = 50
Moments = Iterator[tuple[int, Messages]]
"""Ticks, each with messages of its time."""


def channels(
    joints: list[str], near: Near, *, in_realtime: bool = False, foreign: Container[int] = ()
) -> dict[str, ChannelKind]:
    """Every channel of a robot's recording, and what its messages say.

    `near`: of each board, its neighbours; `foreign`: boards that are other people's programs.
    """
    found = {
        topics.SCENARIO: schema.SCENARIO,
        topics.FACTS: schema.FACTS,
        topics.PLANT_TICK: schema.PLANT_TICK,
        topics.EPOCH: schema.EPOCH,
        topics.EVENT: schema.EVENT,
        topics.TIMING: schema.TIMING,
        topics.REFUSED: schema.REFUSED,
        topics.OUTCOME: schema.OUTCOME,
        topics.TRANSFORMS: viewer_schema.TRANSFORMS,
        topics.JOINT_STATES: viewer_schema.JOINT_STATES,
        topics.SCENE: viewer_schema.SCENE,
        topics.LOG: viewer_schema.LOG,
    }
    for board, joint in enumerate(joints):
        found[topics.observation(joint)] = schema.OBSERVATION
        found[topics.torque(joint)] = schema.TORQUE
        for kind in REPORTS:
            found[topics.report(joint, kind)] = schema.REPORTS[kind]
        if in_realtime or any(other in foreign for other in near[board]):
            found[topics.heard(joint)] = realtime_schema.HEARD_FRAME
        if in_realtime:
            found[topics.torque(joint)] = realtime_schema.IN_FORCE
            found[topics.turn(joint)] = realtime_schema.TURN
            continue
        for other in near[board]:
            found[topics.link(joint, joints[other])] = schema.LINK
    if in_realtime:
        found |= {topics.EPOCH: realtime_schema.ELECTED, topics.PACE: realtime_schema.PACE}
    return found


Account = Trace | HeardFrame | None
"""What a board reported of its turns; None: it is the plant's account."""


class RecordingMessages:
    """Turns a recording into messages."""

    def __init__(self, spool: Spool, run: Trajectory, replayed: Replayed | None = None) -> None:
        self.spool = spool
        self.scenario = spool.scenario
        self.joints = self.scenario.joints
        cadence = cadence_of(spool.scenario)
        self.channels = channels(
            self.joints,
            self.scenario.near,
            in_realtime=cadence is not None,
            foreign=self.scenario.foreign,
        )
        self._replayed = replayed or replayed_messages(spool)
        self._answered = [topics.torque(joint) for joint in self.joints]
        self._by_joint = bodies.by_joint(self.joints)
        self._periods = cadence.ticks_per_period if cadence else ()
        self._accounts = _decoded(spool.realtime)
        self._next_account = next(self._accounts, None)
        self._reports = deque(spool.reports)
        self._epochs = deque(bodies.of_epochs(epochs(run), self.joints))
        self._support = run.support
        self._showing = Showing(spool.scenario)

    def messages(self, on_tick: Callable[[int], None]) -> Moments:
        """Tell it from the first tick to the last. Raises as `Reconstruction.tick`."""
        spool = self.spool
        first_tick, last_tick = spool.ticks[0].tick, spool.ticks[-1].tick
        yield _one(first_tick, topics.SCENARIO, bodies.of_scenario(self.scenario))
        yield _one(first_tick, topics.FACTS, bodies.of_facts(spool.facts))
        yield _at(first_tick, self._showing.begin(first_tick))
        for record, walls in zip(spool.ticks, spool.walls, strict=True):
            tick = record.tick
            yield tick, self._of_tick(record, walls)
            while self._reports and self._reports[0][1].tick <= tick:
                yield self._report()
            if self._next_account is not None:
                yield from self._realtime(tick)
            while self._epochs and self._epochs[0]["tick"] == tick:
                election = self._epochs.popleft()
                yield _at(tick, [(topics.EPOCH, election), *self._showing.election(election)])
            if tick % PROGRESS_EVERY_TICKS == 0:
                on_tick(tick)
        while self._reports:
            yield self._report()
        yield from self._realtime(last_tick, to_the_end=True)
        yield last_tick, next(self._replayed)
        if (outcome := spool.outcome) is not None:
            body = bodies.of_outcome(outcome, self._by_joint, self._support_at(outcome.tick))
            yield _at(outcome.tick, [(topics.OUTCOME, body), *self._showing.end(outcome)])

    def _of_tick(self, record: TickRecord, walls: TickWallTimes | None) -> Messages:
        observations, links = next(self._replayed), next(self._replayed)
        tick, support = record.tick, self._support_at(record.tick)
        found = [
            (topics.EVENT, dump(bodies.of_event(tick, event, self.scenario)))
            for event in record.events
        ]
        for topic, payload in observations:
            found.append((topic, dump(frame_bodies.of_observation(payload))))
        answers = []
        for board, payload in enumerate(record.answers):
            answer = frame_bodies.of_torque(payload) if payload else None
            answers.append(answer)
            if answer is not None:
                found.append((self._answered[board], dump(answer)))
        found += links
        found.append((topics.PLANT_TICK, dump(bodies.of_tick(record, self._by_joint, support))))
        for topic, body in self._showing.tick(record, answers, support):
            found.append((topic, dump(body)))
        if walls is not None:
            found.append((topics.TIMING, dump(bodies.of_walls(tick, walls, self._by_joint))))
        return found

    def _support_at(self, tick: int) -> SupportState | None:
        """How the support lies and moves, if it does; in warm-up it lies as at the release."""
        if self._support is None:
            return None
        return SupportState(*self._support[max(tick, 0)].tolist())

    def _report(self) -> tuple[int, Messages]:
        board, report = self._reports.popleft()
        topic = topics.report(self.joints[board], type(report))
        return _one(report.tick, topic, bodies.of_report(report))

    def _realtime(self, tick: int, *, to_the_end: bool = False) -> Moments:
        """What boards reported of turns that are over by a tick, in the order in which it came."""
        while self._next_account is not None:
            board, payload, account = self._next_account
            if account is None:
                yield _one(tick, topics.PACE, payload)
            elif isinstance(account, HeardFrame):
                body = realtime.of_heard_frame(account, payload)
                yield _one(tick, topics.heard(self.joints[board]), body)
            else:
                period = self._periods[board]
                if account.lived[-1].slot * period > tick and not to_the_end:
                    return
                for body in realtime.of_trace(account, payload, period):
                    yield _one(body["tick"], topics.turn(self.joints[board]), body)
            self._next_account = next(self._accounts, None)


def _one(tick: int, topic: str, body: Body) -> tuple[int, Messages]:
    return _at(tick, [(topic, body)])


def _at(tick: int, said: Iterable[tuple[str, Body]]) -> tuple[int, Messages]:
    return tick, [(topic, dump(body)) for topic, body in said]


def _decoded(realtime: Iterable[tuple[int, Any]]) -> Iterator[tuple[int, Any, Account]]:
    """What boards reported; the plant's account as it is. One by one, for a long run has many."""
    for board, payload in realtime:
        yield board, payload, None if board == PLANT else decode_account(payload)
