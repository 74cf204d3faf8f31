"""A custom election that finds no single leader after a permanent cut or outage, although it could.

A fault excuses the elections on which it acts. A permanent one acts on all of them, and would so
excuse a protocol that never replaces its lost leader. It is no excuse if the remaining boards *can
elect*, which means that all of these hold:

1. They are a majority of the robot's boards, and each of them drives its joint. None is in the
   state `isolated`, in which a board is never enabled.
2. They are not partitioned, and an election has enough rounds for the longest route between them. A
   link counts only if both of its directions work.
3. No other fault acts on them, apart from loss and delay, and no other leg pauses their winner.

The cuts and outages must have lasted for `FOLLOW_UP_S`, and the single leader must have been
missing for the second half of that time. Loss and delay can keep a sound protocol from electing, so
with these the finding `is_impaired`, and only a repeat without them decides.

Example: the hip of three boards is unplugged for good at 5 s, and the follow-up ends at 30 s. Ankle
and knee keep driving, and are connected. The protocol fails if it has had no single leader since
20 s or earlier.
"""

from typing import NamedTuple

import numpy as np

from decmesh.metrics.network.election_suspects import Suspect, Suspects
from decmesh.metrics.network.fault_attribution import lacks_route
from decmesh.metrics.network.leader_count import running
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.trajectory import Trajectory
from decmesh.verdict.rules.durations import lasting_end
from protocol.robot.quorum import majority
from protocol.robot.states import State
from protocol.robot.structure import all_pairs


class LostLeader(NamedTuple):
    """The final stretch without a single leader among boards that can elect."""

    finding: str
    is_impaired: bool
    """Whether loss or delay acted too, so that only a repeat without these decides."""


def lost_leader(leg: RunMetrics) -> LostLeader | None:
    """Apply the rules to the custom election of a leg or a planar robot."""
    run = leg.trajectory
    if not (run.scenario.has_custom_election and leg.leaderless):
        return None
    (stretch,), stage_ticks = leg.leaderless, lasting_end(run.scenario, 0)
    since_tick = run.end_tick - stage_ticks // 2
    if round(stretch.from_s / run.tick_s) > since_tick or _is_paused(leg, since_tick):
        return None
    suspects = Suspects.of(run, (leg.whole or leg).bus, leg.realtime_times)
    active = Suspects(
        *([each for each in group if each.fault.end_tick > since_tick] for group in suspects)
    )
    permanent = [*active.dead_links, *active.absences]
    is_steady = all(
        each.fault.first_tick <= run.end_tick - stage_ticks and each.fault.end_tick >= run.end_tick
        for each in permanent
    )
    others = active._replace(cuts=[], absences=[], losses=[], delays=[])
    if not (permanent and is_steady and _can_elect(run, since_tick, permanent)) or any(others):
        return None
    return LostLeader(
        f"no single leader from {stretch.from_s:g} s on, although a majority of the boards was"
        " running and connected",
        is_impaired=bool(active.delays) or any(each.loss != 1.0 for each in active.losses),
    )


def _is_paused(leg: RunMetrics, since_tick: int) -> bool:
    assert leg.epochs is not None
    paused = leg.paused_winners
    return paused is not None and bool(paused[leg.epochs.latch_tick >= since_tick].any())


def _can_elect(run: Trajectory, since_tick: int, permanent: list[Suspect]) -> bool:
    """Apply rules 1 and 2. An empty socket is no board."""
    scenario, states = run.scenario, run.state[since_tick - run.start_tick :]
    present = np.flatnonzero(states.any(axis=0)).tolist()
    drives = running(states[:, present]) & (states[:, present] != State.ISOLATED)
    fixed = set(scenario.built_in)
    if not drives.all() or len(fixed.intersection(present)) < majority(len(fixed)):
        return False
    dead = [pair for each in permanent for pair in each.pairs]
    dead += [pair for pair in all_pairs(scenario.adjacency) if not set(pair) <= set(present)]
    return not lacks_route(scenario, dead, present)
