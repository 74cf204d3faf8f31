"""Notes on link faults that a run does not end, cannot check or cannot pass on to custom code."""

from collections.abc import Container, Iterable, Iterator, Sequence

from protocol.robot.event_text import EventFormatter
from protocol.robot.events import (
    PERFECT,
    Event,
    LinkChange,
    LinkCommand,
    LinkParameters,
    applies_to,
    parameters_after,
)
from protocol.robot.link_conditions import explicit_reorders
from protocol.robot.link_traces import written_events
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

HIDDEN_DUPLICATES = (
    "duplicated frames do not reach the custom election rule, because its messages have each vote"
    " of a round only once; add link.jitter_ms, so that the copies arrive in different rounds"
)


def unfinished_fault_notes(scenario: Scenario) -> Iterator[str]:
    """Yield one line if timed faults end after the run; one that ends with the run is intended."""
    ticks, tick_s = scenario.run.ticks, scenario.run.tick_s
    ends = [
        event
        for event in written_events(scenario)
        if event.tick > ticks and isinstance(event.command, LinkChange)
    ]
    if ends:
        first = EventFormatter.from_scenario(scenario).event(ends[0].command)
        more = f" and {len(ends) - 1:,} more" if len(ends) > 1 else ""
        yield (
            f"a timed fault outlasts the run of {ticks * tick_s:.10g} s, so only a follow-up can"
            f" reach its end: the event at {ends[0].tick * tick_s:.10g} s ({first}){more}"
        )


def unchecked_fault_notes(
    scenario: Scenario,
    events: Iterable[tuple[int, Event]] | None = None,
    substituted: Container[str] = (),
) -> Iterator[str]:
    """Yield a note for each program that gets link faults which its receipts cannot show.

    `events` are those of a finished run, by tick. The default is those of the scenario.
    """
    if not (programs := [joint for joint in scenario.rig.commands if joint not in substituted]):
        return
    commands = _link_commands(scenario, events)
    for joint in programs:
        board = scenario.joints.index(joint)
        states = {
            *_link_states(scenario, commands, sender, board) for sender in scenario.adjacency[board]
        }
        if scenario.realtime is not None and states - {PERFECT}:
            reason = "realtime mode cannot check that it does; a lockstep run can"
        elif any(link.duplicate for link in states):
            reason = "its receipts cannot show duplicates; the other faults are checked"
        else:
            continue
        yield f"the program of {joint} must inject link faults itself, and {reason}"


def hidden_fault_notes(
    scenario: Scenario, events: Iterable[tuple[int, Event]] | None = None
) -> Iterator[str]:
    """Yield a note on duplicates or reordering that custom code cannot observe without jitter.

    `events` are as in `unchecked_fault_notes`.
    """
    has_rule = scenario.election.rule is not None and scenario.election.enabled
    if not (has_rule or scenario.has_step_boards):
        return
    commands = _link_commands(scenario, events)
    states = (_link_states(scenario, commands, *pair) for pair in all_pairs(scenario.adjacency))
    steady = {link for links in states for link in links if not link.jitter_ticks}
    if has_rule and any(link.duplicate and not link.reorder for link in steady):
        yield HIDDEN_DUPLICATES
    reorders = explicit_reorders(scenario, (command for _, command in commands))
    is_explicit = scenario.rig.link_ready_ms is None or any(reorders)
    if is_explicit and any(link.reorder for link in steady):
        yield (
            "reorder alone delays a frame by one tick, and custom code still gets it before the"
            " frames of later ticks; for frames that overtake, set link.jitter_ms to at least"
            f" {2e3 * scenario.run.tick_s:.10g} (two ticks)"
        )


def _link_commands(
    scenario: Scenario, events: Iterable[tuple[int, Event]] | None
) -> list[tuple[int, LinkCommand]]:
    if events is None:
        events = ((event.tick, event.command) for event in scenario.events)
    return [
        (tick, event)
        for tick, event in events
        if isinstance(event, LinkCommand) and tick < scenario.run.ticks
    ]


def _link_states(
    scenario: Scenario, commands: Sequence[tuple[int, LinkCommand]], sender: int, receiver: int
) -> Iterable[LinkParameters]:
    """Return the parameters that a directed link has for at least one tick."""
    link = scenario.initial_link_parameters(sender, receiver)
    by_tick = {0: link}
    for tick, command in commands:
        if applies_to(command, sender, receiver):
            link = by_tick[max(tick, 0)] = parameters_after(command, link)
    return by_tick.values()
