"""The rounds that `check` recommends for a trace, from a replay of the whole trace.

Rule 1: the rounds are chosen for the *rest* of the trace: the elections whose period has no part
        in an outage that is longer than a period. Rounds could save only those at its end.
        In fail-operational mode, shorter outages isolate the winner. The goal is 1 in 1,000 more
        than the failures that remain with the most rounds, whichever board wins.
Rule 2: the period stays, and a longer one is only named. It is recommended if most elections of
        the rest fail without it.
Rule 3: rates are those of the worst-placed winner, because a body favours some of its boards.
        Percentiles are those of all winners. Events are not counted. Of two legs, the one that
        needs more rounds counts.
Rule 4: the starts overlap, so a trace is evidence only for as many elections as it has periods.
        A sample counts once, however many periods replay it.
Rule 5: `keep-last` discards each epoch with a late or lost frame, so more rounds fail more often.
        The figures are those of `each-side`, which is recommended if the trace has such a frame.
"""

from collections.abc import Mapping
from functools import cache
from math import ceil
from typing import NamedTuple

import numpy as np

from decmesh.prediction.network import trace_replay
from decmesh.prediction.network.election_network import BOARDS_MAX, Booleans, rounds_needed
from decmesh.prediction.network.expired_samples import expired_sample
from decmesh.prediction.network.loss_rounds import is_wired_built_in
from decmesh.prediction.network.recommended_rounds import LESS_LOSS, Recommendation, with_cost
from decmesh.prediction.network.rounds import has_loss, round_overrides
from decmesh.prediction.network.trace_outages import long_outages, outage_lengths, silences, touches
from decmesh.prediction.network.trace_replay import NEVER, Ticks, TraceReplay, fewest_rounds
from decmesh.prediction.network.tree_flooding import THOUSANDTH
from decmesh.prediction.network.trial_events import trial_elections
from decmesh.recording.legs import leg_scenario
from decmesh.scenario.traces.constant_links import constant_links
from decmesh.scenario.traces.loops import Loop
from decmesh.scenario.traces.steps import median_state
from decmesh.tabular.columns import Floats
from decmesh.tabular.confidence import is_most, upper_bound
from decmesh.tabular.percentiles import percentiles
from module_agent.firmware.failsafe.ground_contact import FLAP_MEMORY_TIMEOUTS, FLAP_TIMEOUTS
from module_agent.firmware.failsafe.parameters import TIMEOUT_TICKS
from protocol.robot.events import DELAY_TICKS_MAX
from protocol.robot.network import Link
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

ELECTIONS = 3000
"""Without a failure, this many bound the rate at 1 in 1,000 with 95 % confidence."""
MOST_FAIL = 0.5
EACH_SIDE = "election.incomplete=each-side"


class Percentiles(NamedTuple):
    """The time to agreement. As in a run, it is None if the recommended rounds do not reach it."""

    rounds_p50: int | None
    rounds_p99: int | None
    latency_p50_ms: float | None
    latency_p99_ms: float | None


class TraceElections(NamedTuple):
    """The elections of a whole trace. Each rate is that of the worst-placed winner."""

    trace_s: float
    whole: Percentiles
    rest: Percentiles
    """Without the elections near a long outage."""
    failed: float
    """The rate with the scenario's rounds."""
    most_fail: bool
    """Whether those rounds fail most elections of the rest, as the mean of all winners."""
    failed_recommended: float
    failed_rest: float
    """The rate with the recommended rounds, without the elections near a long outage."""
    long_outages: int
    """The number of outages that split the network for longer than an election period."""
    longest_outage_s: float
    """The longest of them; 0 if there is none."""
    in_outages: float
    """The part of `failed_recommended` that they cause."""
    isolated: float
    """The part in which a shorter outage isolates the winner."""
    beyond_period: float
    """The part in which another election takes longer than its period."""
    longer_period: tuple[str, ...]
    """The overrides that leave only the isolation; empty if none are needed or found."""
    unseen_bound: float
    """The rate, at 95 % confidence, of failures that a trace of this length can miss."""
    needed_s: float
    """The length of a trace with which that bound is 1 in 1,000."""
    lost_sample_s: float
    """The trace's interval, if a single lost sample is a long outage; otherwise 0."""


Replayed = tuple[Recommendation, TraceElections]


def replay_obstacle(scenario: Scenario) -> str | None:
    """Name a setting of built-in elections on cables that the replay does not model."""
    election, links = scenario.election, scenario.initial_link_faults.values()
    obstacles = {
        "own timers": election.has_own_timers,
        election.active_protocol.description: not election.active_protocol.is_modelled,
        "a bus": scenario.bus is not None,
        "attached modules": any(scheduled_modules(scenario)),
        "loss bursts": any(link.burst_start for link in links),
        f"over {BOARDS_MAX} boards": len(scenario.built_in) > BOARDS_MAX,
    }
    return next((text for text, applies in obstacles.items() if applies), None)


def trace_rounds(scenario: Scenario, loops: Mapping[Link, Loop]) -> Replayed | None:
    """Replay the traces of a robot's links; None if the replay does not apply."""
    if not (loops and is_wired_built_in(scenario)) or replay_obstacle(scenario):
        return None
    if not scenario.has_two_legs:
        return _of_network(scenario, loops)
    legs = []
    for leg, boards in enumerate(scenario.legs):
        own = {(a - boards[0], b - boards[0]): loop for (a, b), loop in loops.items()}
        legs.append(_of_network(leg_scenario(scenario, leg), own))
    return max(
        filter(None, legs),
        key=lambda leg: (leg[0].rounds or np.inf, leg[1].failed_recommended),
        default=None,
    )


def link_remedy(scenario: Scenario, loops: Mapping[Link, Loop]) -> str:
    """Name what must improve on traced links whose elections no rounds save."""
    if any(loop.is_too_late for loop in loops.values()):
        limit_ms = 1e3 * DELAY_TICKS_MAX * scenario.run.tick_s
        return f"reduce the delay, because the boards accept at most {limit_ms:g} ms"
    loses = any(step.state.loss for loop in loops.values() for step in loop.steps)
    return LESS_LOSS if loses or has_loss(scenario) else "reduce the delay"


def _of_network(scenario: Scenario, loops: Mapping[Link, Loop]) -> Replayed | None:
    robot = fixed_robot(scenario)
    loops = {pair: loops[pair] for pair in all_pairs(robot.adjacency) if pair in loops}
    if not loops or expired_sample(scenario):
        return None
    outcomes = _Outcomes(scenario, robot, loops)
    rounds = outcomes.enough_rounds()
    figures = _figures(scenario, loops, outcomes, rounds)
    if figures.failed_rest > MOST_FAIL:
        obstacle = f"most elections fail; {link_remedy(scenario, loops)}"
        return Recommendation(None, obstacle=obstacle), figures
    overrides, ages = [*round_overrides(scenario, rounds)], outcomes.replay.ages.values()
    if scenario.election.incomplete == "keep-last" and any((each != 1).any() for each in ages):
        overrides.append(EACH_SIDE)
    found = Recommendation(rounds, (*overrides,))
    return with_cost(found, scenario, max(figures.failed_recommended, THOUSANDTH)), figures


class _Outcomes:
    """The failures of a replay for any number of rounds, by start and winner, (e, n)."""

    def __init__(self, scenario: Scenario, robot: Scenario, loops: Mapping[Link, Loop]) -> None:
        election, self.replay = scenario.election, _replay(scenario, robot, loops)
        self._protocol, self._isolated = election.active_protocol, _isolated(robot, self.replay)
        self.failed = cache(self._failed)
        self.split = long_outages(self.replay, election.period_ticks)
        self.rest = ~touches(self.split, self.replay.starts, election.period_ticks)
        if not self.rest.any():  # The outages leave no period, so they are the normal state.
            self.split[:], self.rest[:] = False, True
        self._rounds_min = max(election.rounds, _detour_rounds(robot, loops))
        self.rounds_max = min(election.period_ticks - 1, self.replay.rounds_max)
        if _share(self.failed(self.rounds_max)[self.rest]) > MOST_FAIL:  # Rule 2
            self.rounds_max = self.replay.rounds_max

    def isolated(self, rounds: int) -> Booleans:
        """Return whether the winner is isolated when the election ends."""
        return self._isolated.take(self.replay.starts + rounds, axis=0, mode="wrap")

    def enough_rounds(self) -> int:
        """Apply rule 1."""
        floors = self.failed(self.rounds_max)[self.rest].mean(axis=0)
        rounds = self._fewest(floors, self.rounds_max, self.rest)
        return self._protocol.rounds_in_fitting_period(
            rounds or max(self.rounds_max, self._rounds_min)
        )

    def rounds_of_longer_period(self, rounds: int) -> int | None:
        """Return the rounds that leave only the isolation, if they exceed the period.

        They must at least halve the failures of `rounds`, since they delay every decision.
        """
        longer = self._fewest(self._isolated.mean(axis=0), self.replay.rounds_max, slice(None))
        if longer is None or longer <= self.rounds_max:
            return None
        halves = _share(self.failed(rounds)) > 2 * _share(self.failed(longer)) + THOUSANDTH
        return longer if halves else None

    def _failed(self, rounds: int) -> Booleans:
        return self.replay.failed(self._protocol, rounds) | self.isolated(rounds)

    def _fewest(self, floors: Floats, rounds_max: int, rows: Booleans | slice) -> int | None:
        """Return the fewest rounds with which no winner fails 1 in 1,000 more than its floor."""

        def excess(rounds: int) -> float:
            return float((self.failed(rounds)[rows].mean(axis=0) - floors).max())

        return fewest_rounds(excess, self._rounds_min, max(rounds_max, self._rounds_min))


def _figures(
    scenario: Scenario, loops: Mapping[Link, Loop], outcomes: _Outcomes, rounds: int
) -> TraceElections:
    replay, rest, tick_s = outcomes.replay, outcomes.rest, scenario.run.tick_s
    failed, isolated = outcomes.failed(rounds), outcomes.isolated(rounds)
    in_outages = _share(failed & ~rest[:, None])
    too_slow = _share(failed & outcomes.failed(outcomes.rounds_max) & ~isolated & rest[:, None])
    failed_now, elections = outcomes.failed(scenario.election.rounds), trial_elections(scenario)
    loop_ticks, lengths = [loop.ticks for loop in loops.values()], outage_lengths(outcomes.split)
    sample_ticks = max(loop.ticks / loop.samples for loop in loops.values())
    observation_ticks = max(scenario.election.period_ticks, rounds + 1, sample_ticks)
    is_sparse = bool((np.rint(lengths / sample_ticks) == 1).any())
    needs_longer = in_outages * (not is_sparse) + too_slow > THOUSANDTH
    longer = needs_longer and outcomes.rounds_of_longer_period(rounds)
    return TraceElections(
        min(loop_ticks) * tick_s,
        whole=_percentiles(replay.agreed, rounds, tick_s),
        rest=_percentiles(replay.agreed[rest], rounds, tick_s),
        failed=_share(failed_now),
        most_fail=is_most(round(failed_now[rest].mean() * elections), elections),
        failed_recommended=_share(failed),
        failed_rest=_share(failed[rest]),
        long_outages=ceil(len(lengths) / max(replay.ticks // max(loop_ticks), 1)),
        longest_outage_s=int(lengths.max(initial=0)) * tick_s,
        in_outages=in_outages,
        isolated=_share(isolated & rest[:, None]),
        beyond_period=too_slow,
        longer_period=(*round_overrides(scenario, longer),) if longer else (),
        unseen_bound=upper_bound(0, max(int(min(loop_ticks) / observation_ticks), 1)),
        needed_s=ELECTIONS * observation_ticks * tick_s,
        lost_sample_s=sample_ticks * tick_s * is_sparse,
    )


def _share(failed: Booleans) -> float:
    """Return the rate of the worst-placed winner, given the failures of each, (e, n)."""
    return float(failed.mean(axis=0).max())


def _percentiles(agreed: Ticks, rounds: int, tick_s: float) -> Percentiles:
    ranked = percentiles(agreed.astype(float).ravel(), (50, 99))
    p50, p99 = (int(each) if each <= rounds else None for each in ranked)
    p50_ms, p99_ms = (each and round(1e3 * each * tick_s, 9) for each in (p50, p99))
    return Percentiles(p50, p99, p50_ms, p99_ms)


def _detour_rounds(robot: Scenario, loops: Mapping[Link, Loop]) -> int:
    """Return the rounds after any one cut or unplug, with each trace at its median delay."""
    if not robot.spare_links:
        return 0
    constant = constant_links(robot)
    links = {pair: constant.parameters(pair) for pair in all_pairs(robot.adjacency)}
    for pair, loop in loops.items():
        delay_ticks = max(links[pair].delay_ticks, median_state(loop.steps, loop.ticks).delay_ticks)
        links[pair] = links[pair]._replace(delay_ticks=delay_ticks)
    return max(rounds_needed(robot, links, left) for left in robot.network.after_faults())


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
    timed_out, flap_tick = np.full(len(ages), fill_value=(ages == NEVER).all()), -np.inf
    for tick, gap in silences(ages, TIMEOUT_TICKS):
        flaps = tick - flap_tick <= FLAP_MEMORY_TIMEOUTS * TIMEOUT_TICKS
        silent = range(tick + 1 + TIMEOUT_TICKS * (FLAP_TIMEOUTS if flaps else 1), tick + gap)
        np.put(timed_out, silent, v=True, mode="wrap")
        flap_tick = tick + gap if gap <= FLAP_TIMEOUTS * TIMEOUT_TICKS else flap_tick
    return timed_out
