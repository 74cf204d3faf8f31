"""A recorded run as the page sees it: how it was at any tick, and what there is to jump to."""

from collections.abc import Iterator
from functools import cached_property
from math import degrees

import numpy as np

from deploy.columns import Floats
from deploy.live.curves import Point, curves, drawn
from deploy.live.view import (
    ELECTION,
    EVENT,
    TROUBLE,
    BoardView,
    Curves,
    EventView,
    LinkView,
    RobotView,
    RoundView,
    SegmentView,
)
from deploy.recording.arrays import Recording
from deploy.recording.link_counts import missed_share
from deploy.recording.posture import com_m, joint_positions_m
from deploy.recording.words import election_in_words, faults_in_words
from deploy.report.sections.happenings import happenings, link_faults, timeline
from protocol.robot.events import ReferenceChange
from protocol.robot.states import State
from protocol.robot.structure import all_pairs

POINTS_MAX = 3000
ABSENT = "absent"


class RecordedRun:
    """One recording; ticks are those since the release."""

    def __init__(self, name: str, recording: Recording) -> None:
        self.name = name
        self.recording = recording
        self.run = recording.trajectory
        self.pairs = all_pairs(self.run.scenario.near)
        self._faults = {pair: list(link_faults(self.run, pair)) for pair in self.pairs}
        self._spans = timeline(self.run)

    @property
    def curves(self) -> list[Curves]:
        """What is plotted of it over time."""
        joints = self.run.joints
        links = [(joints[sender], joints[receiver]) for sender, receiver in self.pairs]
        segments = self.run.scenario.link_names
        return curves(segments, joints, links, in_realtime=self.recording.realtime is not None)

    @cached_property
    def references_rad(self) -> Floats:
        """Each board's reference in each tick, (T, N)."""
        found = np.tile(
            [board.reference_rad for board in self.run.scenario.boards], (self.run.ticks, 1)
        )
        for tick, event in self.run.events:
            if isinstance(event, ReferenceChange):
                found[max(tick, 0) :, event.board] = event.reference_rad
        return found

    def points(self) -> list[Point]:
        """Values of all curves, every so many ticks."""
        run = self.run
        every = -(-run.ticks // POINTS_MAX)
        at = np.arange(0, run.ticks, every)
        boards, segments = drawn(len(run.joints)), drawn(len(run.scenario.link_names))
        errors_rad = np.abs(run.controlled_rad[at] - self.references_rad[at])
        there = run.state[at] > 0
        columns = [
            run.times_s[at, None],
            np.degrees(run.orientations_rad[at][:, segments]),
            np.where(there, np.degrees(errors_rad), np.nan)[:, boards],
            np.where(there, run.torques_nm[at], np.nan)[:, boards],
            self._missed(every, len(at)),
        ]
        rows: list[Point] = np.round(np.hstack(columns), 4).tolist()
        return rows

    def _missed(self, every: int, length: int) -> Floats:
        """Frames lost by link, in percent, or nothing where boards keep their own time."""
        links = self.recording.links
        if not links:
            return np.full((length, len(self.curves[-1].names)), np.nan)
        found = [self.pairs[place] for place in drawn(len(self.pairs))]
        return 100.0 * np.stack([missed_share(links[pair], every) for pair in found], axis=1)

    def events(self) -> list[EventView]:
        """What happened, and elections that did not elect one board."""
        found = [
            EventView(max(tick, 0), words, TROUBLE if trouble else EVENT)
            for tick, words, trouble in happenings(self.run)
        ]
        return sorted([*found, *self._wrong_elections()], key=lambda event: event.tick)

    def _wrong_elections(self) -> Iterator[EventView]:
        epochs, joints = self.recording.epochs, self.run.joints
        if epochs is None:
            return
        for place in np.flatnonzero(epochs.enabled_boards != 1).tolist():
            who = [joints[board] for board in np.flatnonzero(epochs.enabled[place])]
            words = election_in_words(epochs.number[place], who)
            yield EventView(int(epochs.latch_tick[place]), words, ELECTION)

    def at(self, tick: int) -> RobotView:
        """How it was at the start of a tick; after the last, how it ended."""
        run = self.run
        tick = min(max(tick, 0), run.ticks)
        boards, orientations_rad = run.scenario.boards, run.orientations_rad[tick][None]
        tilt_rad, forward_m = (0.0, 0.0) if run.support is None else run.support[tick, [0, 2]]
        joints_m = (joint_positions_m(boards, orientations_rad)[0] + [forward_m, 0.0]).tolist()
        x_m, y_m = com_m(boards, orientations_rad)[0]
        names = run.scenario.link_names
        return RobotView(
            tick=tick,
            time_s=tick * run.tick_s,
            segments=[
                SegmentView(name, tuple(joints_m[parent + 1]), tuple(end))
                for name, parent, end in zip(
                    names, run.scenario.structure.parents, joints_m[1:], strict=True
                )
            ],
            com_m=(float(x_m + forward_m), float(y_m)),
            tilt_deg=degrees(tilt_rad),
            boards=[self._board(board, min(tick, run.ticks - 1)) for board in range(len(boards))],
            links=[self._link(pair, tick) for pair in self.pairs],
            notes=[run.ending] if tick == run.ticks and run.ending != "complete" else [],
        )

    def _board(self, board: int, tick: int) -> BoardView:
        run, joint = self.run, self.run.joints[board]
        state = int(run.state[tick, board])
        notes = [
            f"{span.label}"
            for span in self._spans
            if span.lane == f"{joint} sensors" and span.first_tick <= tick < span.end_tick
        ]
        return BoardView(
            joint=joint,
            state=State(state).name.lower() if state else ABSENT,
            enabled=bool(run.enabled[tick, board]),
            torque_nm=float(run.torques_nm[tick, board]) if state else None,
            controlled_deg=degrees(run.controlled_rad[tick, board]) if state else None,
            reference_deg=degrees(self.references_rad[tick, board]),
            epoch=int(run.epoch[tick, board]) if run.epoch[tick, board] >= 0 else None,
            rounds=list(self._rounds(board, tick)),
            notes=notes,
        )

    def _rounds(self, board: int, tick: int) -> Iterator[RoundView]:
        """What it knew after each round of the election that it is in."""
        run = self.run
        if run.epoch[tick, board] < 0:
            return
        since = max(0, tick + 1 - run.scenario.election.period_ticks)
        same = np.flatnonzero(run.epoch[since : tick + 1, board] == run.epoch[tick, board]) + since
        numbers, first = np.unique(run.round[same, board], return_index=True)
        for number, at in zip(numbers.tolist(), same[first].tolist(), strict=True):
            joint = run.joints[run.candidate[at, board]]
            yield RoundView(number, joint, degrees(run.urgency[at, board]))

    def _link(self, pair: tuple[int, int], tick: int) -> LinkView:
        sender, receiver = (self.run.joints[board] for board in pair)
        for first, end, parameters in self._faults[pair]:
            if first <= tick < end:
                words = faults_in_words(parameters._asdict(), self.run.tick_s)
                return LinkView(sender, receiver, "cut" if parameters.cut else "lossy", words)
        return LinkView(sender, receiver, "flowing", "")
