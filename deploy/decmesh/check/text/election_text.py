"""The lines of `check` on elections: how many fail, and the rounds that the links need."""

from collections.abc import Iterator
from math import ceil, inf

from decmesh.check.text.advice_text import use_options
from decmesh.prediction.agreement import Agreement, is_worst_loss_brief
from decmesh.prediction.network.expired_samples import expired_sample
from decmesh.prediction.network.loss_rounds import (
    LossRounds,
    has_tight_rounds,
    isolated_share,
    rounds_max,
)
from decmesh.prediction.network.recommended_rounds import LESS_LOSS
from decmesh.prediction.network.rounds import can_count, must_fail, rounds_after_fault
from decmesh.prediction.network.rounds_study import study_cause
from decmesh.prediction.network.trace_rounds import EACH_SIDE
from decmesh.prediction.network.tree_flooding import MILLIONTH
from decmesh.prediction.network.vote_flood import REPEATS, vote_repeats
from decmesh.prediction.stability import Stability
from decmesh.scenario.finding import Finding
from decmesh.scenario.timers import free_drift_ppm, leases_can_overlap
from decmesh.tabular.confidence import bound_text
from decmesh.tabular.percentages import POSITIONAL_MIN, probability_percent
from protocol.counts import counted
from protocol.robot.compact_limits import ROUND_MAX
from protocol.robot.scenario import Scenario

NO_EXACT_RATE = (
    "failed elections: no exact rate for this network or protocol; they can be far more frequent"
    " than several winners, so measure them with decmesh study"
)
OWN_TIMERS = (
    "failed elections: no rate is predicted for own timers on these links; measure them with"
    " decmesh study"
)
WORST_CASE = "upper bounds that runs can stay far below"
NO_BOUND = (
    "no rate is predicted, because the worst case needs more rounds; runs can still succeed, so"
    " measure them with decmesh study"
)
TINY_RATE = "below 1 in a million"
ISOLATION = (
    "  long outages also isolate boards in fail-operational mode, and an isolated winner is not"
    " enabled; more rounds do not prevent that, so measure failed elections with decmesh study"
)


def election_warnings(
    scenario: Scenario, result: Stability, remedy: str | None = None
) -> list[str]:
    """Return a warning if elections can fail even when no frame is lost."""
    agreement, rounds = result.agreement, scenario.election.rounds
    if agreement is None or not agreement.fails:
        return []
    if free_drift_ppm(scenario):
        return ["election.rounds: no number is enough for free timers that drift apart"]
    if agreement.on_trace is not None and agreement.fix:
        return [_trace_warning(rounds, agreement.fix, remedy)]
    if agreement.rounds_needed is None:
        line = "election.rounds: no number was found that gives one winner on these links"
        limit = f"; compact frames count at most {ROUND_MAX} rounds, so use faster links"
        return [line + limit * scenario.has_compact_copies]
    problems = []
    if agreement.never_complete:
        problems.append("election.incomplete: 'keep-last' discards epochs with a delayed vote")
    if agreement.rounds_needed > rounds:
        effect = (
            "an election can have no winner"
            if scenario.election.active_protocol.has_one_winner_at_most
            else "several boards can win"
        )
        causes = "links and timers" if scenario.election.has_own_timers else "links"
        verb = "are" if must_fail(scenario) else "can be"
        problems.append(
            f"election.rounds: {rounds} rounds {verb} too few for these {causes}, so {effect};"
            f" {agreement.rounds_needed} rounds suffice without loss"
        )
    if any(each.startswith(REPEATS) for each in agreement.fix):
        problems.append(f"{REPEATS}: too few for these timers and links, so votes can be missed")
    if leases_can_overlap(scenario):
        remedy = "synchronise the timers first"
    elif expired_sample(scenario):
        remedy = "reduce the delay first"
    return [Finding.of(*problems, remedy or use_options(agreement.fix))]


def _trace_warning(rounds: int, fix: tuple[str, ...], remedy: str | None) -> str:
    problem = f"election.rounds: {rounds} rounds are too few for this trace"
    if EACH_SIDE in fix:
        problem = "election.incomplete: 'keep-last' discards epochs with a late or lost vote"
    return Finding.of(problem, remedy or use_options(fix))


def agreement_lines(scenario: Scenario, result: Stability, *, verbose: bool = True) -> list[str]:
    """Return the rate of failed elections where it is known, and then the sampled estimate."""
    if (agreement := result.agreement) is None:
        return []
    under_loss, recommended = agreement.under_loss, agreement.recommended
    if agreement.on_trace is not None:
        rate = probability_percent(failed) if (failed := agreement.on_trace.failed) else "0"
        rule = " and 'each-side'" * (EACH_SIDE in agreement.fix)
        rounds = counted(scenario.election.rounds, "round")
        line = (
            f"failed elections with {rounds}{rule}: {rate} % for the worst-placed winner (replayed"
            " on the whole trace; events are not counted)"
        )
        return [line]
    sampled = [] if is_worst_loss_brief(scenario) else _sampled_lines(agreement)
    if under_loss is None:
        if scenario.election.has_own_timers:
            caveat = [OWN_TIMERS]
        else:  # A quorum election fails only without a winner, which the estimate covers.
            caveat = [NO_EXACT_RATE] * bool(sampled and agreement.no_winner is None)
        is_answered = recommended is not None or study_cause(scenario) is not None
        return sampled if is_answered else caveat + sampled
    may_isolate = agreement.may_isolate or (
        not has_tight_rounds(scenario) and isolated_share(scenario) > MILLIONTH
    )
    is_named = expired_sample(scenario) or (recommended and recommended.obstacle)
    isolation = [ISOLATION] * (may_isolate and not is_named)  # A delay has its own warning.
    lines = [_failed_line(scenario, under_loss, may_isolate=may_isolate)]
    if not verbose:
        return lines + isolation
    lines += _goal_lines(scenario, agreement, under_loss)
    if agreement.rounds_needed is not None and not agreement.fails:
        lines.append(f"  without loss: {counted(agreement.rounds_needed, 'round')}")
    if (after_fault := rounds_after_fault(scenario)) is not None:
        lines.append(
            f"  after a cut or unplug: {counted(after_fault, 'round')} without loss, more with it"
        )
    # The rate covers all failures, so a sample without one adds nothing.
    return lines + isolation + sampled * bool(agreement.several_winners or agreement.no_winner)


def _failed_line(scenario: Scenario, under_loss: LossRounds, *, may_isolate: bool) -> str:
    reason = under_loss.bound_reason
    basis = f"{WORST_CASE}, because {reason}" if reason else "exact"
    if _has_other_faults(scenario):
        basis += "; cuts, unplugs and late boards are not counted"
    subject = "no agreement" if may_isolate else "failed elections"
    subject += f" with {counted(scenario.election.rounds, 'round')}"
    if reason and under_loss.worst.rate >= 1.0:
        return f"{subject}: {NO_BOUND}"
    mean, worst = (_rate(each.rate, is_bound=bool(reason)) for each in under_loss[:2])
    rates = f"{worst} for the worst-placed winner"
    if under_loss.worst.rate >= MILLIONTH:
        rates += f", {mean} as the mean of all winners"
    return f"{subject}: {rates} ({basis})"


def _rate(rate: float, *, is_bound: bool) -> str:
    if rate < MILLIONTH:
        return TINY_RATE
    if 100.0 * rate < POSITIONAL_MIN:  # A percentage would need an exponent.
        return f"up to {ceil(rate / MILLIONTH)} in a million"
    return f"{'up to ' * is_bound}{probability_percent(rate, round_up=is_bound)} %"


def _has_other_faults(scenario: Scenario) -> bool:
    """Return whether an event or a late board could fail further elections."""
    can_be_late = any(
        board.clock.skew_ppm or board.clock.overrun_ticks or board.mcu for board in scenario.boards
    )
    return bool(scenario.events or scenario.leader_events or can_be_late)


def _goal_lines(scenario: Scenario, agreement: Agreement, under_loss: LossRounds) -> Iterator[str]:
    """Yield the rounds for 1 in a million, without options: those belong to the recommendation.

    They are those of the worst-placed winner, because a body favours some of its boards.
    """
    rounds, recommended = under_loss.worst.rounds_per_million, agreement.recommended
    if recommended is None:
        is_shown = not (agreement.fails and rounds == agreement.rounds_needed)  # A warning has it.
    else:  # More rounds do not replace repeats, and detours or modules can need more anyway.
        least, enough = recommended.rounds, max(rounds or inf, scenario.election.rounds)
        is_shown = least is not None and least <= enough and vote_repeats(scenario) == inf
    if not is_shown:
        return
    line = "  for 1 in a million: "
    if rounds is None:
        yield f"{line}over {rounds_max(scenario):,} rounds; {LESS_LOSS}"
    elif not can_count(scenario, rounds):
        yield f"{line}{counted(rounds, 'round')}, which compact frames cannot count; {LESS_LOSS}"
    else:
        period = " and a longer election period, which can destabilise the robot"
        yield line + counted(rounds, "round") + period * (rounds >= scenario.election.period_ticks)


def _sampled_lines(agreement: Agreement) -> list[str]:
    """Return the expected share of epochs with several winners or none, or else its bound."""
    if agreement.failure_bound is not None:
        outcome = "several winners" if agreement.no_winner is None else "no winner"
        line = (
            f"epochs with {outcome}: none in the sample ({agreement.basis}), but their share can be"
            f" up to {bound_text(agreement.failure_bound)}"
        )
        return [line]
    if not (share := agreement.several_winners or agreement.no_winner):
        return []
    percent = float(f"{100 * share:.2g}")
    outcome = "several winners are" if agreement.several_winners else "no winner is"
    return [f"{outcome} expected in about {percent:g} % of epochs ({agreement.basis})"]
