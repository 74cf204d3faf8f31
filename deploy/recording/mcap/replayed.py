"""The messages of a recording that come out of its replay: half of the work for `run.mcap`.

Rule 1: a link frame is with the tick in which it was said, though its fate is known only later. So
        a tick is held back until the fates of its frames are known.
Rule 2: they are plain tuples, strings and bytes, so that another process can make them.
"""

from collections.abc import Iterator
from contextlib import AbstractContextManager
from functools import partial

from deploy.launch.forks import made_ahead
from deploy.launch.machine import cores
from deploy.recording.frame_fate import FrameFate, FrameOutcome
from deploy.recording.mcap import bodies, frame_bodies, topics
from deploy.recording.mcap.json_text import dump
from deploy.recording.reconstruction import (
    RealtimeReconstruction,
    ReconstructedTick,
    Reconstruction,
)
from deploy.recording.replay import UnplayableError
from deploy.upgrade.origin import Origin
from plant_server.spool.spool import Spool
from protocol.robot.scenario import Scenario

Messages = list[tuple[str, bytes]]
"""Topics, and what is said there as JSON."""
Replayed = Iterator[Messages]
"""For each tick its observations, then its link frames; after the last, what boards refused.

Observations are still frames: to write them is left to the other half, which has less to do."""
TICKS_AT_ONCE = 64
"""Played before any is told: each of the two finds its code in the caches."""
FORKED_TICKS_MIN = 1000
"""Fewer are not worth another process."""
UNSAID = FrameFate.UNSAID


def replayed_ahead(spool: Spool) -> AbstractContextManager[Replayed]:
    """Begin with `replayed_messages` on another core, if there is one."""
    processes = cores() if len(spool.ticks) >= FORKED_TICKS_MIN else 1
    return made_ahead(partial(replayed_messages, spool), processes)


def replayed_messages(spool: Spool) -> Replayed:
    """Play a recording again. Raises as `Reconstruction.tick`."""
    pending = PendingTicks(spool.scenario, Origin(spool.facts))
    reconstruction = RealtimeReconstruction(spool) if spool.in_realtime else Reconstruction(spool)
    for first in range(0, len(spool.ticks), TICKS_AT_ONCE):
        for record in spool.ticks[first : first + TICKS_AT_ONCE]:
            pending.hold(reconstruction.tick(record))
        yield from pending.release(fates_min=len(reconstruction.links))
    pending.settle(reconstruction.end())
    yield from pending.release(fates_min=0)
    joints = spool.scenario.joints
    refused = bodies.of_refused(
        {(joints[a], joints[b]): reconstruction.refused((a, b)) for a, b in reconstruction.links},
        {joint: reconstruction.refused_by_network(board) for board, joint in enumerate(joints)},
    )
    yield [(topics.REFUSED, dump(refused))]


class PendingTicks:
    """Ticks that wait until it is known what became of their frames."""

    def __init__(self, scenario: Scenario, origin: Origin) -> None:
        self._origin = origin
        joints = scenario.joints
        self._held: dict[int, tuple[ReconstructedTick, list[FrameOutcome]]] = {}
        self._observed = [topics.observation(joint) for joint in joints]
        self._links = {
            (sender, other): (topics.link(joints[sender], joints[other]), sender, place)
            for sender, others in enumerate(scenario.near)
            for place, other in enumerate(others)
        }

    def hold(self, rebuilt: ReconstructedTick) -> None:
        """Take the next tick. Raises `UnplayableError`."""
        tick = rebuilt.recorded.tick
        if tick in self._held:
            raise UnplayableError(f"tick {tick} comes a second time")
        self._held[tick] = rebuilt, []
        self.settle(rebuilt.settled)

    def settle(self, settled: list[FrameOutcome]) -> None:
        """Take frames whose fate is known. Raises `UnplayableError`."""
        for frame in settled:
            if frame.said_tick not in self._held:
                raise UnplayableError(f"a frame of tick {frame.said_tick} comes a second time")
            self._held[frame.said_tick][1].append(frame)

    def release(self, *, fates_min: int) -> Replayed:
        """Tell the oldest ticks, as long as they have so many fates."""
        for tick, (rebuilt, fates) in list(self._held.items()):
            if len(fates) < fates_min:
                return
            del self._held[tick]
            yield [
                (self._observed[board], payload) for board, payload in rebuilt.observations.items()
            ]
            yield [self._link(frame, rebuilt) for frame in fates if frame.fate is not UNSAID]

    def _link(self, frame: FrameOutcome, rebuilt: ReconstructedTick) -> tuple[str, bytes]:
        topic, sender, place = self._links[frame.link]
        answer = rebuilt.answers[sender]
        sent_crc = answer and answer.links[place].sent_crc
        payload = rebuilt.links.get(frame.link)
        size = len(self._origin.link_frame(payload)) if payload else 0
        return topic, dump(frame_bodies.of_link(frame, sent_crc, payload, size))
