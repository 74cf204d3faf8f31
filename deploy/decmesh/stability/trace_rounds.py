"""The rounds that `check` recommends for a trace, from a replay of the whole trace.

Rule 1: an outage can outlast the election period, and in fail-operational mode it isolates the
        winner. More rounds remove neither, so the goal is 1 in 1,000 more than those failures,
        whichever board wins.
Rule 2: the period stays, and a longer one is only named. It is recommended if most elections fail
        without it.
Rule 3: rates are those of the worst-placed winner, because a body favours some of its boards.
        Percentiles are those of all winners. Events are not counted.
Rule 4: the starts overlap, so a trace is evidence only for as many elections as it has periods.
"""

from collections.abc import Mapping
from functools import cache, partial
from typing import NamedTuple

import numpy as np

from decmesh.scenario.traces.constant_links import constant_links
from decmesh.scenario.traces.loops import Loop
from decmesh.stability import trace_replay
from decmesh.stability.election_network import BOARDS_MAX, Booleans
from decmesh.stability.expired_samples import expired_sample
from decmesh.stability.loss_rounds import is_wired_built_in
from decmesh.stability.recommended_rounds import LESS_LOSS, Recommendation, with_cost
from decmesh.stability.rounds import round_overrides, rounds_after_fault
from decmesh.stability.trace_replay import NEVER, Ticks, TraceReplay, fewest_rounds
from decmesh.stability.tree_flooding import THOUSANDTH
from decmesh.tabular.columns import Floats
from decmesh.tabular.confidence import upper_bound
from decmesh.tabular.percentiles import percentiles
from module_agent.firmware.failsafe.ground_contact import FLAP_MEMORY_TIMEOUTS, FLAP_TIMEOUTS
from module_agent.firmware.failsafe.parameters import TIMEOUT_TICKS
from protocol.robot.network import Link
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

MOST_FAIL = 0.5


class TraceElections(NamedTuple):
    """The elections of a whole trace. Each rate is that of the worst-placed winner."""

    trace_s: float
    rounds_p50: int | None
    """The median rounds to agreement, whatever the scenario's; None if the boards never agree."""
    rounds_p99: int | None
    failed: float
    """The rate with the scenario's rounds."""
    failed_recommended: float
    isolated: float
    """The rate at which an outage isolates the winner."""
    beyond_period: float
    """The rate at which an election takes longer than its period."""
    longer_period: tuple[str, ...]
    """The overrides that reduce that rate to 1 in 1,000; empty if none are needed or found."""
    unseen_bound: float
    """The rate, at 95 % confidence, of failures that a trace of this length can miss."""


def replay_obstacle(scenario: Scenario) -> str | None:
    """Name a setting of built-in elections on cables that the replay does not model."""
    election, links = scenario.election, scenario.initial_link_faults.values()
    obstacles = {
        "own timers": election.has_own_timers,
        election.active_protocol.description: not election.active_protocol.is_modelled,
        "'keep-last'": election.incomplete == "keep-last",
        "a bus": scenario.bus is not None,
        "two legs": scenario.has_two_legs,
        "attached modules": any(scheduled_modules(scenario)),
        "loss bursts": any(link.burst_start for link in links),
        f"over {BOARDS_MAX} boards": len(scenario.built_in) > BOARDS_MAX,
    }
    return next((text for text, applies in obstacles.items() if applies), None)


def trace_rounds(
    scenario: Scenario, loops: Mapping[Link, Loop]
) -> tuple[Recommendation, TraceElections] | None:
    """Replay the traces of a robot's links; None if the replay does not apply."""
    if not (loops and is_wired_built_in(scenario)) or replay_obstacle(scenario):
        return None
    robot, election = fixed_robot(scenario), scenario.election
    if loops.keys().isdisjoint(all_pairs(robot.adjacency)) or expired_sample(scenario):
        return None
    replay = _replay(scenario, robot, loops)
    isolated, limit = _isolated(robot, replay), replay.rounds_max

    least = max(election.rounds, rounds_after_fault(scenario) or 0)

    @cache
    def rates(rounds: int) -> Floats:
        failed = replay.failed(election.active_protocol, rounds)
        failed |= isolated.take(replay.starts + rounds, axis=0, mode="wrap")
        return np.asarray(failed.mean(axis=0))

    def rate(rounds: int, floors: Floats | float = 0.0) -> float:
        return float((rates(rounds) - floors).max())

    def fewest(floors: Floats, most: int) -> int | None:
        return fewest_rounds(partial(rate, floors=floors), least, max(most, least))

    fitting = min(election.period_ticks - 1, limit)
    most = fitting if rate(fitting) <= MOST_FAIL else limit
    rounds = fewest(rates(most), most) or max(most, least)
    isolation = np.minimum(isolated.mean(axis=0), rates(most))
    beyond_period = rate(most, isolation)
    longer = fewest(isolation, limit) if beyond_period > THOUSANDTH else None
    trace_ticks = min(loop.ticks for loop in loops.values())
    ranked = percentiles(replay.agreed.astype(float).ravel(), (50, 99))
    p50, p99 = (None if each == NEVER else int(each) for each in ranked)
    figures = TraceElections(
        trace_ticks * scenario.run.tick_s,
        rounds_p50=p50,
        rounds_p99=p99,
        failed=rate(election.rounds),
        failed_recommended=rate(rounds),
        isolated=float(isolation.max()),
        beyond_period=beyond_period,
        longer_period=(*round_overrides(scenario, longer),) if longer else (),
        unseen_bound=upper_bound(0, max(trace_ticks // max(election.period_ticks, rounds), 1)),
    )
    if rate(rounds) > MOST_FAIL:
        return Recommendation(None, obstacle=f"most elections fail; {LESS_LOSS}"), figures
    found = Recommendation(rounds, (*round_overrides(scenario, rounds),))
    return with_cost(found, scenario, max(rate(rounds), THOUSANDTH)), figures


def _replay(scenario: Scenario, robot: Scenario, loops: Mapping[Link, Loop]) -> TraceReplay:
    boards, constant, late = len(robot.boards), constant_links(scenario), {}
    for pair in all_pairs(robot.adjacency):
        loop, seed = loops.get(pair, trace_replay.UNTRACED), (scenario.run.seed, *pair)
        late[pair] = trace_replay.late_ticks(loop, constant.parameters(pair), boards, seed)
    return TraceReplay(late, boards, max(trace_replay.ROUNDS_MAX, scenario.election.period_ticks))


def _isolated(robot: Scenario, replay: TraceReplay) -> Booleans:
    """Estimate whether each board is isolated in each tick (S28), (ticks, n).

    A detour is not counted, so with spare links this is an upper bound.
    """
    isolated = np.zeros((replay.ticks, replay.boards), dtype=bool)
    parents = robot.structure.parents[1:] if robot.failsafe.operational else ()
    for child, parent in enumerate(parents, start=1):
        isolated[:, child] = isolated[:, parent]
        for way in (parent, child), (child, parent):
            isolated[:, child] |= np.resize(_timed_out(replay.ages[way]), replay.ticks)
    return isolated


def _timed_out(ages: Ticks) -> Booleans:
    """Return the ticks in which a link has been silent for longer than `GroundContact` allows."""
    arrivals, flap_tick = np.flatnonzero(ages != NEVER), -np.inf
    timed_out = np.full(len(ages), fill_value=not len(arrivals))
    gaps = np.diff(arrivals, append=arrivals[:1] + len(ages))
    for tick, gap in zip(arrivals[gaps > TIMEOUT_TICKS], gaps[gaps > TIMEOUT_TICKS], strict=True):
        flaps = tick - flap_tick <= FLAP_MEMORY_TIMEOUTS * TIMEOUT_TICKS
        silent = range(tick + 1 + TIMEOUT_TICKS * (FLAP_TIMEOUTS if flaps else 1), tick + gap)
        np.put(timed_out, silent, v=True, mode="wrap")
        flap_tick = tick + gap if gap <= FLAP_TIMEOUTS * TIMEOUT_TICKS else flap_tick
    return timed_out
