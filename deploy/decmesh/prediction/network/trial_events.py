"""The events that belong to a robot and its links, and not to the experiment that `test` runs."""

from operator import attrgetter

from decmesh.prediction.network.late_links import lasting_delays
from decmesh.scenario.traces.constant_links import constant_links
from protocol.robot.events import (
    IN_TICKS,
    PERFECT,
    LinkChange,
    LinkCommand,
    LinkParameters,
    Plug,
    Unplug,
    parameters_after,
)
from protocol.robot.link_conditions import loss_rate
from protocol.robot.link_traces import PARAMETERS, LinkTraces, written_events
from protocol.robot.modules import Attach
from protocol.robot.scenario import Scenario, ScenarioEvent
from protocol.robot.structure import all_pairs

DURATION_MIN_S, DURATION_MAX_S = 5.0, 30.0
"""Within these limits, a trial run lasts as long as the scenario, so that `test` repeats it."""


def trial_ticks(scenario: Scenario) -> int:
    """Return the duration of a trial run of `check`."""
    run = scenario.run
    return round(min(max(run.ticks * run.tick_s, DURATION_MIN_S), DURATION_MAX_S) / run.tick_s)


def changes_module(scenario: Scenario, event: ScenarioEvent) -> bool:
    """Return whether an event attaches or removes a module."""
    command = event.command
    return isinstance(command, Attach | Plug | Unplug) and command.board in scenario.sockets


def trial_elections(scenario: Scenario) -> int:
    """Return the elections of a trial run, by which a predicted rate is judged in its place."""
    return trial_ticks(scenario) // scenario.election.period_ticks


def heals(scenario: Scenario) -> list[tuple[int, LinkChange]]:
    """Return the events that reduce an initial loss or end an initial cut, without their delays."""
    traces, constant = LinkTraces(scenario), constant_links(scenario)
    initial = scenario.initial_link_faults | {p: constant.parameters(p) for p in traces.pairs}

    def lost(link: LinkParameters) -> float:
        return link.cut or loss_rate(link)

    found = []
    for event in written_events(scenario):
        if isinstance(change := event.command, LinkCommand):
            pairs = change.pairs or all_pairs(scenario.adjacency)
            links = (initial.get(pair, PERFECT) for pair in pairs)
            if any(lost(parameters_after(change, link)) < lost(link) for link in links):
                values = change.changes if isinstance(change, LinkChange) else PERFECT._asdict()
                losses = {key: value for key, value in values.items() if key not in IN_TICKS}
                found.append((event.tick, LinkChange(change.pairs, losses)))
    return found


def trial_events(scenario: Scenario) -> tuple[ScenarioEvent, ...]:
    """Return the changes of modules, steps of traces, heals and lasting delays of a trial run."""
    events, last_tick = _partition(scenario)[0], trial_ticks(scenario)
    if last_tick < scenario.run.ticks:
        if traced := tuple(sorted(LinkTraces(scenario).pairs)):  # No outage may become permanent.
            end = LinkChange(traced, dict.fromkeys(sorted(PARAMETERS), 0.0))
            events.append(ScenarioEvent(last_tick, end))
        last_tick //= 2
    changes = *heals(scenario), *lasting_delays(scenario)
    events += (ScenarioEvent(min(tick, last_tick), each) for tick, each in changes)
    return tuple(sorted(events, key=attrgetter("tick")))


def omitted_events(scenario: Scenario) -> list[ScenarioEvent]:
    """Return the events that neither the verdicts nor the advice of `check` cover."""
    lasting = {(tick, pair) for tick, change in lasting_delays(scenario) for pair in change.pairs}
    healed = {(tick, change.pairs) for tick, change in heals(scenario)}

    def is_covered(event: ScenarioEvent) -> bool:
        change = event.command
        if isinstance(change, LinkCommand) and (event.tick, change.pairs) in healed:
            return True
        return (
            isinstance(change, LinkChange)
            and IN_TICKS.issuperset(change.changes)
            and all((event.tick, pair) in lasting for pair in change.pairs)
        )

    return [event for event in _partition(scenario)[1] if not is_covered(event)]


def _partition(scenario: Scenario) -> tuple[list[ScenarioEvent], list[ScenarioEvent]]:
    """Return the events that a trial run has unchanged, and the others."""
    traces, ticks = LinkTraces(scenario), trial_ticks(scenario)
    kept, others = list[ScenarioEvent](), list[ScenarioEvent]()
    for event in scenario.events:
        is_step = traces.is_step(event.tick, event.command)
        is_reached = event.tick < ticks or scenario.run.ticks <= ticks
        is_kept = is_reached and (is_step or changes_module(scenario, event))
        (kept if is_kept else others).append(event)
    return kept, others
