"""The one choice of rounds that `check` recommends on lossy links, or the reason why none helps."""

from bisect import bisect_left
from math import inf
from typing import NamedTuple

from decmesh.prediction.network import loss_rounds
from decmesh.prediction.network.bus import is_overloaded
from decmesh.prediction.network.expired_samples import expired_sample
from decmesh.prediction.network.loss_rounds import LossRounds
from decmesh.prediction.network.rounds import (
    can_count,
    has_loss,
    round_overrides,
    rounds_after_fault,
)
from decmesh.prediction.network.tree_flooding import ROUNDING, THOUSANDTH
from decmesh.prediction.network.vote_flood import REPEATS, vote_repeats
from decmesh.scenario.finding import Finding
from decmesh.scenario.timers import timer_spread_ticks
from decmesh.tabular.percentages import probability_percent
from module_agent.firmware.election.lease import GUARD_ROUNDS
from protocol.robot.compact_limits import ROUND_MAX
from protocol.robot.scenario import Scenario

LESS_LOSS = "reduce the loss or shorten its bursts"


class Recommendation(NamedTuple):
    """The settings with which at most 1 in 1,000 elections fails, and their cost."""

    rounds: int | None
    """None if no number of rounds reaches that goal, or if the scenario rejects that number."""
    overrides: tuple[str, ...] = ()
    """The rounds and all settings that they need, as for `--set`."""
    decision_s: float | None = None
    """The time from the first board's start of an election to the last board's decision."""
    without_one_leader: float | None = None
    """The share of the time with no leader or several, if each election changes the leader."""
    obstacle: str | None = None
    """The reason why `rounds` is None, and its remedy."""


class RejectedRounds(Recommendation):
    """Rounds reach the goal, but make the scenario invalid. `obstacle` has the number and error."""

    __slots__ = ()


def can_recommend(scenario: Scenario) -> bool:
    """Return whether the links lose frames of elections that `loss_rounds` describes."""
    return loss_rounds.is_wired_built_in(scenario) and has_loss(scenario)


def recommendation(
    scenario: Scenario, under_loss: LossRounds | None, lossless: int | None
) -> Recommendation | None:
    """Return the rounds and repeats for the goal; None if the analysis does not apply.

    They are never below the scenario's, which can be a reserve for a cut or for more loss.
    `lossless` is the number of rounds without loss. The time in which a winner is isolated is
    subtracted from the goal, because no number of rounds enables that winner.
    """
    if not can_recommend(scenario):
        return None
    if obstacle := _setting_obstacle(scenario):
        return Recommendation(None, obstacle=obstacle)
    if under_loss is None or lossless is None:
        return None
    if (isolated := loss_rounds.isolated_share(scenario)) >= THOUSANDTH:
        return Recommendation(
            None,
            obstacle=f"outages isolate a board for up to about {probability_percent(isolated)} % of"
            f" the time, and an isolated winner is not enabled; {LESS_LOSS}",
        )
    goal = (THOUSANDTH - isolated) * ROUNDING
    if (rounds := _fewest_rounds(scenario, under_loss, lossless, goal)) is None:
        limit = ROUND_MAX if scenario.has_compact_copies else loss_rounds.rounds_max(scenario)
        return Recommendation(None, obstacle=f"{limit:,} are too few; {LESS_LOSS}")
    rounds = max(rounds, scenario.election.rounds)
    overrides = [*round_overrides(scenario, rounds)]
    if (repeats := vote_repeats(scenario)) < inf:
        overrides.append(f"{REPEATS}={max(_fewest_repeats(scenario, rounds, goal), repeats)}")
    return with_cost(Recommendation(rounds, (*overrides,)), scenario)


def with_cost(
    found: Recommendation, scenario: Scenario, rate: float = THOUSANDTH
) -> Recommendation:
    """Add the cost of the recommended rounds at a scenario's period, if they fail at this rate."""
    assert found.rounds is not None
    lag_ticks, change_ticks = _delays(scenario)
    period_ticks = max(scenario.election.period_ticks, found.rounds + 1)
    return found._replace(
        decision_s=(found.rounds + lag_ticks) * scenario.run.tick_s,
        without_one_leader=rate + change_ticks / period_ticks,
    )


def _setting_obstacle(scenario: Scenario) -> str | None:
    if is_overloaded(scenario):
        return "the bus is overloaded; remedy that first, and check again"
    if expired_sample(scenario) is not None:
        return "the delay isolates boards; reduce it first"
    if scenario.election.incomplete == "keep-last":
        return Finding(
            "'keep-last' discards each epoch with a lost frame; check again with"
            " --set election.incomplete=each-side",
            has_override=True,
        )
    return None


def _fewest_rounds(
    scenario: Scenario, under_loss: LossRounds, lossless: int, goal: float
) -> int | None:
    """Return the rounds for the goal with unlimited repeats. They cover detours and modules."""
    limit = loss_rounds.rounds_max(scenario)
    horizon = under_loss.worst.rounds_per_thousand or 2 * lossless
    while (rates := loss_rounds.worst_rates(scenario, inf, min(horizon, limit)))[-1] > goal:
        if horizon >= limit:
            return None
        horizon *= 2
    protocol = scenario.election.active_protocol
    with_modules = protocol.rounds_needed(scenario.network.hops) if scenario.sockets else 0
    least = max(lossless, with_modules, rounds_after_fault(scenario) or 0)
    rounds = protocol.rounds_in_fitting_period(max(int((rates <= goal).argmax()), least))
    return rounds if can_count(scenario, rounds) else None


def _fewest_repeats(scenario: Scenario, rounds: int, goal: float) -> int:
    def suffices(repeats: int) -> bool:
        return bool(loss_rounds.worst_rates(scenario, repeats, rounds)[-1] <= goal)

    return bisect_left(range(rounds), True, lo=1, key=suffices)


def _delays(scenario: Scenario) -> tuple[int, int]:
    """Return the ticks by which timers lag, and those without one leader at each change."""
    election, protocol = scenario.election, scenario.election.active_protocol
    lag_ticks = timer_spread_ticks(scenario) * election.has_own_timers
    if election.timer == "gossip":
        lag_ticks = loss_rounds.longest_crossing(scenario)
    # Promises end as late as the old claim arrived, and the new votes must then return.
    change_ticks = lag_ticks * (1 + protocol.has_promises) + GUARD_ROUNDS * protocol.needs_majority
    return lag_ticks, change_ticks
