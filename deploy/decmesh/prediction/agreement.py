"""Analysis of whether a scenario's links let the elections end with one winner (S13).

`rounds` finds the settings for links that lose nothing. Loss leaves a share of epochs with several
winners. That share depends on which boards are the most urgent, so it is estimated by simulating
the linearised body from the scenario's initial posture, if a model exists.

A quorum election never has several winners; loss leaves a share of its epochs with none.

If the simulation has no failure, the share gets an upper bound instead. The simulated elections are
no independent trials: they reuse one sample of deliveries, and the body links their urgencies. The
bound therefore counts the independent deliveries with which any urgencies could fail.

Link parameters can change during a run; the lossiest phase is analysed.
"""

from itertools import islice
from math import inf
from typing import NamedTuple

import numpy as np

from decmesh.prediction.loop.closed_loop import ClosedLoop, if_computable
from decmesh.prediction.loop.linear_plant import standing_posture_rad
from decmesh.prediction.loop.switched import LARGE_STATES, not_modelled, postures_rad
from decmesh.prediction.loop.switched_loop import SwitchedLoop
from decmesh.prediction.network import wireless_elections
from decmesh.prediction.network.election_network import (
    BOARDS_MAX,
    Booleans,
    Deliveries,
    Links,
    deliveries,
    epoch_timing,
    is_random,
)
from decmesh.prediction.network.late_links import lasting_delays
from decmesh.prediction.network.loss_rounds import LossRounds
from decmesh.prediction.network.recommended_rounds import Recommendation
from decmesh.prediction.network.rounds import (
    WIRELESS_ROUNDS_MAX,
    has_built_in_rounds,
    link_phases,
    round_advice,
)
from decmesh.prediction.network.trace_rounds import TraceElections
from decmesh.prediction.network.trial_events import heals, trial_elections
from decmesh.recording.legs import leg_scenario
from decmesh.tabular.confidence import is_most, upper_bound
from protocol.robot.gains import with_upright_gains
from protocol.robot.link_conditions import is_down, late_ticks_max, loss_rate
from protocol.robot.link_traces import LinkTraces
from protocol.robot.occupancy import fixed_robot
from protocol.robot.scenario import Scenario

TRAJECTORIES = 64
EPOCHS_MAX = 300
FLOPS_MAX = 1e10
RANDOM_ELECTIONS = 4000


class Agreement(NamedTuple):
    """The effect of a scenario's links on its elections."""

    rounds_needed: int | None
    """Rounds for one winner when no frame is lost; None if no such number was found."""
    fix: tuple[str, ...] = ()
    """Overrides, as for `--set`, without which elections can fail even if no frame is lost."""
    never_complete: bool = False
    """Whether delay makes `keep-last` discard epochs, regardless of the number of rounds."""
    several_winners: float | None = None
    """Expected share of epochs with several boards enabled; None if not estimated."""
    basis: str = ""
    """The method behind `several_winners` and `no_winner`."""
    no_winner: float | None = None
    """Quorum elections: expected share of epochs with no board enabled; None if not estimated."""
    failure_bound: float | None = None
    """If the sampled share is 0: its upper bound at 95 % confidence. Otherwise None."""
    under_loss: LossRounds | None = None
    """Built-in protocols on cables: the failure rate, and the rounds that make it rare."""
    may_isolate: bool = False
    """Whether the links can isolate a winner. `under_loss` then covers only missing agreement.

    Outages count only if `loss_rounds.has_tight_rounds`; `recommended` always allows for them.
    """
    recommended: Recommendation | None = None
    """On lossy links: the settings for 1 failed election in 1,000, or why there are none."""
    on_trace: TraceElections | None = None
    """On links that replay a trace: its elections, which replace the other rates."""

    @property
    def fails(self) -> bool:
        """Whether elections can fail even if no frame is lost."""
        return self.rounds_needed is None or bool(self.fix)


def agreement(scenario: Scenario) -> Agreement | None:
    """Analyse the elections without executing custom code; None without built-in elections."""
    if not has_built_in_rounds(scenario):
        return None
    needed, fix, never_complete, phases = round_advice(scenario)
    result = Agreement(needed, fix, never_complete)
    election, has_bus, scenario = scenario.election, scenario.bus is not None, fixed_robot(scenario)
    worst = max(phases, key=lambda phase: _severity(phase.links))
    if not election.active_protocol.is_modelled or len(scenario.boards) > BOARDS_MAX:
        return result
    if not result.fails and not _total_loss(worst.links):
        share, basis = 0.0, "every vote arrives in time"
    else:
        share, bound, basis = _failure_estimate(scenario, worst.links)
        result = result._replace(failure_bound=bound)
        if has_bus:
            basis += ", with delay and jitter in place of the bus"
        if worst.tick:
            basis += f", with the links as from {worst.tick * scenario.run.tick_s:g} s"
    if election.active_protocol.has_one_winner_at_most:
        return result._replace(several_winners=0.0, no_winner=share, basis=basis)
    return result._replace(several_winners=share, basis=basis)


def most_would_fail(scenario: Scenario) -> bool:
    """Apply the rule of `poor_links` to the mean rate of all winners on constant links.

    It takes the best case of a bus, of timers and of the phases in realtime. A trace has its own
    rate, and nothing is predicted for links that are dead or that events change for good.
    """
    if scenario.has_two_legs:
        return any(most_would_fail(leg_scenario(scenario, i)) for i in range(len(scenario.legs)))
    robot, protocol = fixed_robot(scenario), scenario.election.active_protocol
    links, boards = robot.initial_link_faults, len(robot.boards)
    if not (links and protocol.is_modelled) or robot.election.air or boards > BOARDS_MAX:
        return False
    has_changes = LinkTraces(scenario).steps or heals(scenario) or lasting_delays(scenario)
    if has_changes or any(map(is_down, links.values())):
        return False
    early_ticks = epoch_timing(robot).frame_ticks - 1
    network = deliveries(
        robot,
        {p: e._replace(delay_ticks=max(e.delay_ticks - early_ticks, 0)) for p, e in links.items()},
    )
    unreached = float((~network.reached.all(axis=1)).mean())
    rate = _share_at_random(network, boards) if protocol.needs_majority else unreached
    return is_most(round(rate * trial_elections(scenario)), trial_elections(scenario))


def is_worst_loss_brief(scenario: Scenario) -> bool:
    """Return whether the highest loss always falls below half within an election period.

    One lost ping in a trace gives such a phase. The sampled shares assume that it lasts, so they
    describe no epoch of the run.
    """
    phases = link_phases(fixed_robot(scenario), None)
    losses = [(phase.tick, _total_loss(phase.links)) for phase in phases]
    highest = max(loss for _, loss in losses)
    recovery_tick = inf
    for tick, loss in reversed(losses):
        if loss < highest / 2.0:
            recovery_tick = tick
        elif loss == highest and recovery_tick - tick >= scenario.election.period_ticks:
            return False
    return True


def _total_loss(links: Links) -> float:
    return sum(link.cut or loss_rate(link) for link in links.values())


def _severity(links: Links) -> tuple[float, float]:
    return _total_loss(links), sum(map(late_ticks_max, links.values()))


def _failure_estimate(scenario: Scenario, links: Links) -> tuple[float, float | None, str]:
    """Return the share of failed elections, its bound if it is 0 by chance, and the method."""
    if scenario.election.air is not None:
        return *_wireless_estimate(scenario, links), "simulated with random urgencies"
    network = deliveries(scenario, links)
    share, basis = _wired_share(scenario, network)
    return share, _bound(network.may_fail) if is_random(links) and not share else None, basis


def _bound(failed: Booleans) -> float:
    return upper_bound(int(failed.sum()), len(failed))


def _wireless_estimate(scenario: Scenario, links: Links) -> tuple[float, float | None]:
    rounds = min(scenario.election.rounds, WIRELESS_ROUNDS_MAX)
    counts = wireless_elections.winners(scenario, links, rounds)[:, -1]
    if share := float((counts > 1).mean()):
        return share, None
    if any(link.burst_start for link in links.values()):
        counts = wireless_elections.winners(scenario, links, rounds, independent=True)[:, -1]
    return share, _bound(counts > 1)


def _wired_share(scenario: Scenario, network: Deliveries) -> tuple[float, str]:
    if not_modelled(scenario) is None:
        with if_computable():
            system = SwitchedLoop(ClosedLoop(with_upright_gains(scenario)))
            if system.size <= LARGE_STATES:
                return _share_with_body(system, network), "simulated with the linearised body"
    return _share_at_random(network, len(scenario.boards)), "simulated with random urgencies"


def _share_with_body(system: SwitchedLoop, network: Deliveries) -> float:
    scenario = system.loop.scenario
    initial_rad = np.array([board.initial_rad for board in scenario.boards])
    bent_rad = scenario.structure.joint_angles(
        (initial_rad - standing_posture_rad(scenario.boards)).tolist()
    )
    starts_rad = (
        np.tile(bent_rad, (TRAJECTORIES, 1))
        if any(bent_rad)
        else postures_rad(TRAJECTORIES, len(bent_rad))
    )
    count = min(max(scenario.run.ticks // system.timing.epoch_ticks, 1), EPOCHS_MAX)
    shares = []
    for _growth, enabled in islice(system.epochs(system.at_rest(starts_rad), network), count):
        shares.append(_failed_share(enabled, network))
        if system.flops > FLOPS_MAX:
            break
    return float(np.mean(shares))


def _share_at_random(network: Deliveries, boards: int) -> float:
    """Estimate the share of failed elections with random urgencies.

    Each trajectory has several epochs, because `keep-last` carries y from one to the next.
    """
    random, shares = np.random.default_rng(0), []
    enabled = np.ones((TRAJECTORIES, boards), dtype=bool)
    for _ in range(RANDOM_ELECTIONS // TRAJECTORIES):
        drawn = random.integers(len(network.reached), size=TRAJECTORIES)
        enabled = network.enabled(drawn, random.random(enabled.shape), enabled)
        shares.append(_failed_share(enabled, network))
    return float(np.mean(shares))


def _failed_share(enabled: Booleans, network: Deliveries) -> float:
    """Return the share of elections with several winners, or with none if they need a quorum."""
    winners = enabled.sum(axis=1)
    return float(np.mean(winners > 1 if network.votes is None else winners == 0))
