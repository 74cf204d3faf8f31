"""The reason for an overlap or a gap of a running robot, as far as it is already certain.

The rules of `leader_causes` need the whole run. These name a fault only where those cannot name
another for the start of the stretch. If a later cut or outage then lasts for most of it, the
result and the page of the recording name that one instead.

1. A gap that begins when the leader's board leaves is caused by that outage. If the leader
   stopped driving in another way, no fault is named.
2. A stretch within a successful election is a hand-over, unless the leader was isolated, or it is
   an overlap near a fault that keeps votes away.
3. A two-way cut that no spare link can bridge precedes loss and delay. It is named if it covers the
   stretch or a whole election of it, and no other fault that can keep votes away is near.
4. Otherwise, a fault of a link or a missing board is named if it is the only one nearby, and the
   robot has nothing else that can fail an election, such as a bus or missed deadlines.
"""

from collections.abc import Sequence
from typing import NamedTuple

from decmesh.live.live_elections import LiveElections
from decmesh.live.timed_elections import TimedElections
from decmesh.metrics.injected.faults import Fault, FaultKind
from decmesh.metrics.network.leader_causes import Relation, StretchCause
from decmesh.metrics.network.leader_count import Stretch
from decmesh.prediction.network.election_network import epoch_timing
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario
from protocol.robot.states import DRIVING, State

UNKNOWN = StretchCause(Relation.COINCIDENCE)
SUSPECT_KINDS = FaultKind.CUT, FaultKind.OUTAGE, FaultKind.LINK, FaultKind.SENSOR
RIVAL_EPOCHS = 3
"""The effect of a fault can outlast it by a late promise, the next election and its rounds."""


class FormerLeader(NamedTuple):
    """A board that led just before a stretch, and its state in the first tick of that."""

    joint: str
    state: int


def hand_over_ticks(scenario: Scenario) -> int:
    """Return the usual length of a gap at a change of the leader, at most; 0 if there is none."""
    election = scenario.election
    if not election.active_protocol.needs_majority:
        return 0
    return (election.rounds + 1) * epoch_timing(scenario).round_ticks


class LiveCauses:
    """Explains the overlaps and gaps of a planar robot or a leg."""

    def __init__(
        self, scenario: Scenario, boards: range, elections: LiveElections | TimedElections
    ) -> None:
        timing, election = epoch_timing(scenario), scenario.election
        self._elections, self._hand_over_ticks = elections, hand_over_ticks(scenario)
        self._election_ticks = timing.epoch_ticks + election.rounds * timing.round_ticks
        self._report_ticks = timing.round_ticks - 1
        """The time by which the plant may learn late of a decision."""
        self.reach_ticks = RIVAL_EPOCHS * self._election_ticks
        """No fault or election that is further from a stretch affects its cause."""
        self._voters = set() if scenario.spare_links else set(boards) - scenario.sockets
        """The boards between which a cut fails every election."""
        self.has_other_causes = _has_other_causes(scenario)
        """Whether elections can fail for a reason that is not among the faults."""

    def of(
        self, stretch: Stretch, former: Sequence[FormerLeader], faults: Sequence[Fault], now: int
    ) -> StretchCause:
        """Return the reason for a stretch, given the faults of the ticks before `now`."""
        ticks = stretch.ticks
        near = [
            fault
            for fault in faults
            if fault.kind in SUSPECT_KINDS
            and ticks.start - self.reach_ticks <= fault.end_tick
            and fault.first_tick < ticks.stop + self._election_ticks
        ]
        states = {each.state for each in former}
        if not stretch.is_overlap and not states.issubset(DRIVING):
            outage = _outage_of(former, near, ticks.start)
            return StretchCause(Relation.LOST_LEADER, outage) if outage else UNKNOWN
        is_blocked = any(fault.kind is not FaultKind.LINK for fault in near)
        is_disturbed = is_blocked if stretch.is_overlap else State.ISOLATED in states
        if not is_disturbed and self._is_hand_over(stretch, now):
            # An open gap may still outlast its election.
            is_doubtful = is_blocked and ticks.stop >= now
            return UNKNOWN if is_doubtful else StretchCause(Relation.HAND_OVER)
        fault = self._only_cut(ticks, near, now) or self._only_fault(ticks, near)
        return StretchCause(Relation.COINCIDENCE, fault)

    def _is_hand_over(self, stretch: Stretch, now: int) -> bool:
        """A gap that is still open, or whose election is, gets the time that a hand-over takes."""
        ticks = stretch.ticks
        for decision in reversed(self._elections.decisions):
            if decision.ticks.start <= ticks.start:
                if ticks.start < (end_tick := decision.ticks.stop + self._report_ticks):
                    return decision.is_success and ticks.stop <= end_tick
                break
        is_pending = ticks.stop >= now or ticks.start >= self._elections.settled_tick
        return is_pending and not stretch.is_overlap and len(ticks) <= self._hand_over_ticks

    def _only_cut(self, ticks: range, near: Sequence[Fault], now: int) -> Fault | None:
        covered = min(ticks.stop, ticks.start + self._election_ticks)
        blocking = [
            fault
            for fault in near
            if fault.first_tick < covered + self._election_ticks
            and (fault.kind is not FaultKind.LINK or fault.is_trace_outage)
        ]
        if len(blocking) != 1 or (cut := blocking[0]).kind is not FaultKind.CUT:
            return None
        covers = cut.first_tick <= ticks.start and covered <= cut.end_tick and covered < now
        two_way = (pair for pair in cut.pairs if pair[::-1] in cut.pairs)
        return cut if covers and any(map(self._voters.issuperset, two_way)) else None

    def _only_fault(self, ticks: range, near: Sequence[Fault]) -> Fault | None:
        if self.has_other_causes or len(near) != 1 or near[0].kind is FaultKind.SENSOR:
            return None
        (fault,) = near
        reaches = fault.first_tick <= ticks.start <= fault.end_tick + self._election_ticks
        return fault if reaches else None


def _outage_of(former: Sequence[FormerLeader], faults: Sequence[Fault], tick: int) -> Fault | None:
    """Return the outage that took the only leader away in a tick."""
    if len(former) != 1 or former[0].state:
        return None
    own = (fault for fault in faults if fault.absent_joint == former[0].joint)
    return next((fault for fault in own if fault.first_tick <= tick < fault.end_tick), None)


def _has_other_causes(scenario: Scenario) -> bool:
    clocks = (board.clock for board in scenario.boards)
    return (
        scenario.realtime is not None
        or scenario.bus is not None
        or scenario.has_custom_election
        or scenario.has_two_legs  # A degraded leg pauses the other.
        or bool(LinkTraces(scenario).steps)
        or any(clock.overrun_ticks or clock.skew_ppm < 0.0 for clock in clocks)
    )
