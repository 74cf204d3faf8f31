"""The repeat without events, which keeps a further fault from excusing links that are too poor.

`poor_links` fails a run whose lasting links fail most elections, but leaves out the elections that
an event touches. Suppose that 40 of 50 elections fail under a constant loss, and that a cut touches
47 of the 50. Three elections are too few to judge, so the cut would let the run pass. If more than
half of a run's elections fail, that rule is therefore applied to a repeat that has only the
`lasting_links`. The recording stores its result.

The repeat is as long as the run. A custom election is excused while it reacts to the start, which
can be most of a short run. Such a run needs the repeat even without events, and the repeat lasts
for twice that reaction time.

1. Built-in boards always get the repeat, also in realtime and without a follow-up. It runs in
   lockstep, on links that are equivalent per round.
2. Custom code and emulated chips get it as a part of their follow-up.
3. Any other run is inconclusive, unless it `_shows_sound_links` by itself.
"""

from typing import Any

import numpy as np
from msgspec.structs import replace

from decmesh.metrics.injected.history import fault_history
from decmesh.metrics.network.election_recovery import reaction_ticks
from decmesh.metrics.network.lasting_links import lasting_links, with_only_links
from decmesh.metrics.network.poor_links import MORE_ROUNDS
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.recording.repeats import repeat_simulation
from decmesh.recording.schedule import scheduled_commands
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.lengthening import lengthened
from decmesh.tabular.confidence import is_most
from decmesh.upgrade.origin import Origin
from decmesh.verdict.records.follow_up_policy import can_continue
from decmesh.verdict.records.judgement import Reason
from decmesh.verdict.records.kinds import Category, RunWarning
from decmesh.verdict.repeats.lockstep_repeat import in_lockstep
from decmesh.verdict.rules.election_verdict import KIND, links_fail_most, named_legs
from module_agent.assembly import CustomParts
from protocol.robot.events import PERFECT
from protocol.robot.host_paths import with_code_paths
from protocol.robot.scenario import Scenario

UNDECIDED = Reason(
    Category.UNDECIDED,
    "most elections failed, and only a repeat without events can show whether the links are the"
    " cause",
    KIND,
    advice=f"run the scenario without its events, and allow {KIND} if that passes",
)


def needs_links_repeat(metrics: RunMetrics) -> bool:
    """Return whether events may hide that a run's lasting links fail most elections."""
    run, legs = metrics.trajectory, [leg for _, leg in named_legs(metrics)]
    if not any(map(_mostly_fails, legs)) or any(map(links_fail_most, legs)):
        return False
    if run.start_tick or not can_continue(metrics):
        return False
    is_impaired = any(link != PERFECT for link in lasting_links(run).values())
    has_excuse = bool(_event_ticks(run)) or _repeat_ticks(run) > run.end_tick
    return has_excuse and (is_impaired or _has_trace(run))


def failures_without_events(
    run: Trajectory, facts: dict[str, Any], custom: CustomParts, launched: Scenario | None
) -> tuple[RunWarning, ...]:
    """Simulate the repeat. `launched` has the paths of the custom code, which a recording lacks."""
    scenario = with_only_links(run.scenario, lasting_links(run))
    scenario = replace(scenario, failsafe=Origin(facts).failsafe(run.scenario, 0))
    if scenario.realtime is not None:
        scenario = in_lockstep(scenario)
    located = with_code_paths(scenario, launched or scenario)
    ticks = _repeat_ticks(run)
    longer = lengthened(located, ticks) if ticks > located.run.ticks else located
    repeat = RunMetrics(repeat_simulation(longer, custom).until(ticks))
    return tuple(
        RunWarning(
            KIND,
            f"{prefix}{leg.failed_elections:,} of {leg.election_count:,} elections failed on these"
            " links without any event",
            advice=MORE_ROUNDS,
        )
        for prefix, leg in named_legs(repeat)
        if links_fail_most(leg)
    )


def links_reasons(metrics: RunMetrics, failures: tuple[RunWarning, ...] | None) -> list[Reason]:
    """Judge a run that needs the repeat by its `failures`, which are None if it got none."""
    if failures is not None:
        return [Reason.of(each)._replace(category=Category.FAULTY_ELECTIONS) for each in failures]
    # Without a repeat, doubt needs the confidence of `poor_links`: 4 of 5 failures can be random.
    legs = (leg for _, leg in named_legs(metrics))
    doubted = (leg for leg in legs if is_most(leg.failed_elections, leg.election_count))
    return [] if all(map(_shows_sound_links, doubted)) else [UNDECIDED]


def _repeat_ticks(run: Trajectory) -> int:
    least_ticks = 2 * reaction_ticks(run) if run.scenario.has_custom_election else 0
    return max(run.end_tick, least_ticks)


def _mostly_fails(leg: RunMetrics) -> bool:
    """Return whether more than half of the elections failed.

    Unlike `poor_links`, this asks for no statistical confidence. A fault that happens to save one
    election could otherwise keep the run from getting its repeat.
    """
    return 2 * leg.failed_elections > leg.election_count


def _shows_sound_links(leg: RunMetrics) -> bool:
    """Return whether most elections succeeded before the first event, or after the last one.

    The links were at least as poor there as the lasting ones. A trace can be worse in between.
    """
    run, epochs = leg.trajectory, leg.epochs
    if epochs is None or _has_trace(run) or not (ticks := _event_ticks(run)):
        return False
    correct = ~epochs.failed(run.scenario.election)
    stretches = correct[epochs.latch_tick < min(ticks)], correct[epochs.first_tick > max(ticks)]
    return any(is_most(int(np.count_nonzero(each)), len(each)) for each in stretches)


def _event_ticks(run: Trajectory) -> list[int]:
    """Return the ticks of the commands that a run executed, except for the steps of its traces."""
    traces = fault_history(run).links.traces
    commands = scheduled_commands(run.events, run.scenario)
    return [tick for tick, command in commands if not traces.is_step(tick, command)]


def _has_trace(run: Trajectory) -> bool:
    return bool(fault_history(run).links.traces.steps)
