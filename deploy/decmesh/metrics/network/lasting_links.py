"""The conditions that a run's links have whatever its events do, and a scenario with only those.

Each parameter counts with the mildest value that it has after the first epoch, also beyond the end
of the run. A fault that starts later, ends or is healed therefore adds nothing. Neither does a cut,
or an event that takes all frames from only some of the links.
"""

from collections.abc import Iterator, Mapping, Sequence

from msgspec.structs import replace

from decmesh.metrics.injected.history import fault_history
from decmesh.prediction.network.election_network import EpochTiming, epoch_timing
from decmesh.recording.trajectory import Trajectory
from decmesh.scenario.traces.constant_links import constant_links
from protocol.robot.event_text import Pair
from protocol.robot.events import PERFECT, LinkChange, LinkCommand, LinkParameters, parameters_after
from protocol.robot.link_conditions import is_down
from protocol.robot.link_stack import LinkSchedule, LinkStack, TraceStep
from protocol.robot.link_traces import written_events
from protocol.robot.scenario import LinkFaults, Scenario, ScenarioEvent
from protocol.robot.structure import all_pairs


def lasting_links(run: Trajectory) -> dict[Pair, LinkParameters]:
    """Return the lasting parameters of each directed link, without those that a trace sets."""
    scenario = run.scenario
    later = [
        event.command
        for event in written_events(scenario)
        if event.tick >= run.end_tick and isinstance(event.command, LinkCommand)
    ]
    lasting = {}
    for pair in all_pairs(scenario.adjacency):
        requested = _requested_states(run, pair)
        states = [link for _, end, link in requested if end > scenario.election.period_ticks]
        for command in later:
            if not command.pairs or pair in command.pairs:
                states.append(parameters_after(command, states[-1]))
        lasting[pair] = _mildest(states)
    dead = [pair for pair, link in lasting.items() if is_down(link)]
    if len(dead) < len(lasting):
        lasting |= {pair: _mildest([lasting[pair], _while_alive(run, pair)]) for pair in dead}
    return lasting


def with_only_links(scenario: Scenario, links: Mapping[Pair, LinkParameters]) -> Scenario:
    """Return a scenario without events, whose links have these parameters and their traces.

    It is meant to run in lockstep, so the parameters of a realtime scenario are given `_per_round`.
    """
    schedule, timing = scenario.rig.link_schedule or LinkSchedule(), epoch_timing(scenario)

    def converted(step: TraceStep) -> TraceStep:
        link = _per_round(PERFECT._replace(**step.changes), timing)
        return replace(step, changes={name: getattr(link, name) for name in step.changes})

    initial = (
        *(LinkChange((pair,), _changes(_per_round(link, timing))) for pair, link in links.items()),
        *(converted(each) for each in schedule.initial if isinstance(each, TraceStep)),
    )
    steps = tuple(
        (tick, converted(each)) for tick, each in schedule.events if isinstance(each, TraceStep)
    )
    stack = LinkStack(scenario.adjacency, initial)
    faults = tuple(LinkFaults(*pair, _changes(stack.parameters(pair))) for pair in links)
    return replace(
        scenario,
        link_faults=tuple(fault for fault in faults if fault.changes),
        events=tuple(ScenarioEvent(*entry) for entry in stack.expand(steps)),
        leader_events=(),
        rig=replace(scenario.rig, link_schedule=LinkSchedule(initial, steps), late_plugs=()),
    )


def _per_round(link: LinkParameters, timing: EpochTiming) -> LinkParameters:
    """Return the lockstep link that treats a round's one frame as this link treats all its frames.

    A realtime round has several ticks and frames. Its vote is lost only if all frames are, and it
    is late only by whole rounds. This assumes the best phases of the boards' loops.
    """
    if timing.round_ticks == 1:
        return link
    frames = timing.round_ticks // timing.frame_ticks
    # The two-state chain of the bursts takes one step per frame.
    steps = sum((1.0 - link.burst_start - link.burst_end) ** step for step in range(frames))
    return link._replace(
        loss=link.loss**frames,
        corrupt=link.corrupt**frames,
        burst_start=link.burst_start * steps,
        burst_end=link.burst_end * steps,
        burst_loss=link.burst_loss**frames,
        delay_ticks=link.delay_ticks // timing.round_ticks,
        jitter_ticks=max((link.jitter_ticks + 1.0) // timing.round_ticks - 1.0, 0.0),
        reorder=PERFECT.reorder,
    )


def _requested_states(run: Trajectory, pair: Pair) -> Iterator[tuple[int, int, LinkParameters]]:
    """Yield the states of a link without the delay and the loss that a trace sets."""
    for first, end, link, own in fault_history(run).links.requested_states(pair):
        yield first, end, link._replace(delay_ticks=own.delay_ticks, loss=own.loss)


def _while_alive(run: Trajectory, pair: Pair) -> LinkParameters:
    """Return the last parameters with which a dead link still carried frames."""
    states = _requested_states(run, pair)
    alive = [link for _, _, link in states if not is_down(link)]
    return alive[-1] if alive else _initial(run.scenario, pair)


def _initial(scenario: Scenario, pair: Pair) -> LinkParameters:
    """Return the parameters of a link before any event, without the first sample of a trace."""
    if scenario.rig.link_schedule:
        return constant_links(scenario).parameters(pair)
    return scenario.initial_link_faults.get(pair, PERFECT)


def _mildest(states: Sequence[LinkParameters]) -> LinkParameters:
    """Bursts are mildest if they end soon. Their length and loss matter only while they occur."""
    mildest = LinkParameters(*map(min, zip(*states, strict=True)))._replace(cut=PERFECT.cut)
    if mildest.burst_start:
        return mildest._replace(burst_end=max(link.burst_end for link in states))
    return mildest._replace(burst_end=PERFECT.burst_end, burst_loss=PERFECT.burst_loss)


def _changes(link: LinkParameters) -> dict[str, float]:
    values = link._asdict().items()
    return {name: value for name, value in values if value != getattr(PERFECT, name)}
