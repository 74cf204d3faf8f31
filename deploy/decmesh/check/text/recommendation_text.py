"""The lines of `check` that answer "how many rounds?": one number, its obstacle, or a study."""

from collections.abc import Iterator, Sequence

from decmesh.check.text.advice_text import NO_OVERRIDES, use_options
from decmesh.prediction.network.recommended_rounds import Recommendation, RejectedRounds
from decmesh.prediction.network.rounds_study import study_arguments, study_cause
from decmesh.prediction.network.trace_rounds import Percentiles, TraceElections
from decmesh.prediction.network.tree_flooding import THOUSANDTH
from decmesh.prediction.network.vote_flood import REPEATS
from decmesh.prediction.stability import Stability, is_unstable
from decmesh.scenario.finding import Finding
from decmesh.tabular.confidence import bound_text
from decmesh.tabular.percentages import probability_percent
from protocol.counts import counted
from protocol.process.shell import command_line, set_options
from protocol.robot.scenario import Scenario

GOAL = "at most 1 in 1,000 elections fails"
NO_ROUNDS = "no number of rounds gives 1 failed election in 1,000"
ONLY_ELECTIONS = "  this covers only the elections, not the instability below"
RESOLVED = f"  {NO_OVERRIDES}"


def recommendation_lines(
    scenario: Scenario,
    result: Stability,
    name: str,
    settings: Sequence[str] = (),
    *,
    is_resolved: bool = False,
) -> list[str]:
    """Return the answer, and then its cost or its command; nothing if the links lose no vote.

    `name` and `settings` are the arguments of `check`, which a study must repeat.
    """
    if (agreement := result.agreement) is not None and agreement.recommended is not None:
        found, under_loss = agreement.recommended, agreement.under_loss
        caveat = [ONLY_ELECTIONS] * bool(found.rounds and is_unstable(result) and not result.advice)
        if agreement.on_trace is not None:
            return [*_on_trace(scenario, found, agreement.on_trace), *caveat]
        suffices = under_loss is not None and under_loss.worst.rate <= THOUSANDTH
        lines = _answer(scenario, found, suffices=suffices and not result.advice)
        return lines + [RESOLVED] * (is_resolved and Finding.of(*lines).has_override) + caveat
    if (cause := study_cause(scenario)) is None:
        return []
    line = f"no rounds can be recommended for {cause}; measure them with"
    if is_resolved:
        return [f"{line} decmesh study and the scenario's TOML file"]
    arguments = study_arguments(scenario, settings, agreement.rounds_needed if agreement else None)
    kind = "study, in lockstep" if scenario.realtime else "study"
    return [f"{line} this {kind}:", f"  {command_line(['decmesh', 'study', name, *arguments])}"]


def _on_trace(scenario: Scenario, found: Recommendation, trace: TraceElections) -> Iterator[str]:
    """Yield the rounds, the latency, the failures that remain, and the limit of the evidence."""
    answer, *cost = _answer(scenario, found, suffices=len(found.overrides) == 1, trace=trace)
    yield answer
    latency = f"  agreement: {_percentiles_text(trace.whole)}"
    if trace.rest != trace.whole:
        latency += f"; in the rest of the trace, {_percentiles_text(trace.rest)}"
    yield latency
    if causes := [*_lasting_failures(trace)]:
        line = f"  no rounds within the period remove: {'; '.join(causes)}"
        if trace.longer_period:
            line += "; a longer period helps, but can destabilise the robot: "
            line += set_options(trace.longer_period)
        yield line
    if trace.lost_sample_s:
        yield (
            "  the ping interval sets the length of these outages: one lost ping counts as"
            f" {trace.lost_sample_s:.2g} s; record with a shorter one, such as ping -i 0.01"
        )
    if trace.unseen_bound > THOUSANDTH:
        advice = f"; record {trace.needed_s:.6g} s to show 1 in 1,000" * (not trace.lost_sample_s)
        yield (
            f"  a trace of {trace.trace_s:.4g} s can miss outages that fail a further"
            f" {bound_text(trace.unseen_bound)}{advice}"
        )
    yield from cost


def _percentiles_text(times: Percentiles) -> str:
    p50, p99 = (
        "never" if rounds is None else f"{counted(rounds, 'round')} ({time_ms:.10g} ms)"
        for rounds, time_ms in zip(times[:2], times[2:], strict=True)
    )
    return f"p50 {p50}, p99 {p99}"


def _lasting_failures(trace: TraceElections) -> Iterator[str]:
    """Yield the share of elections that each cause fails."""
    if trace.in_outages:
        outages = "an outage of"
        if trace.long_outages > 1:
            outages = f"{counted(trace.long_outages, 'outage')} of up to"
        share = probability_percent(trace.in_outages)
        yield f"{share} % that fail in {outages} {trace.longest_outage_s:.3g} s"
    if trace.isolated:
        share = probability_percent(trace.isolated)
        yield f"up to about {share} % in which a short outage isolates the winner"
    if trace.beyond_period:
        yield f"{probability_percent(trace.beyond_period)} % that loss and delay make too slow"


def _trace_goal(trace: TraceElections) -> str:
    """State all failures that remain with the recommended rounds."""
    share = f"up to {probability_percent(trace.failed_recommended)} % of elections fail"
    if trace.in_outages > THOUSANDTH:
        return f"but {share} on this trace, which has long outages"
    return f"so that {share if trace.failed_recommended else 'no election fails'} on this trace"


def _answer(
    scenario: Scenario,
    recommended: Recommendation,
    *,
    suffices: bool,
    trace: TraceElections | None = None,
) -> list[str]:
    """Format a recommendation; `suffices` is whether the current settings reach its goal."""
    rounds, overrides, decision_s, share, obstacle = recommended
    if isinstance(recommended, RejectedRounds):
        return [f"so that {GOAL}, {obstacle}"]
    if rounds is None or decision_s is None or share is None:
        assert obstacle is not None
        return [Finding.of(NO_ROUNDS, obstacle, separator=": ")]
    election, values = scenario.election, dict(each.split("=", 1) for each in overrides)
    repeats = f" and repeats = {values[REPEATS]}" if REPEATS in values else ""
    goal, may_have_none = f"so that {GOAL}", election.has_own_timers
    if trace is not None:
        may_have_none = scenario.failsafe.operational and trace.isolated + trace.in_outages > 0.0
        goal = _trace_goal(trace)
    line = f"recommended: {counted(rounds, 'round')}{repeats}, {goal}"
    if not (suffices and rounds == election.rounds):
        line = Finding.of(line, use_options(overrides))
    elif trace is None or trace.failed_recommended <= THOUSANDTH:
        line += "; the current election settings suffice"
    if election.active_protocol.has_one_winner_at_most:
        outcome = "no leader, but never several"
    else:
        outcome = "several leaders" + " or none" * may_have_none
    period = "a longer election period, " * ("election.period_s" in values)
    cost = (
        f"  cost: {period}{1e3 * decision_s:g} ms per decision, and up to about"
        f" {100 * share:.2g} % of the time with {outcome}"
    )
    return [line, cost]
