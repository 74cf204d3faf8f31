"""The longest silence of each link in a run without events, compared with the neighbour timeout.

A worst-case bound would reject good timeouts: 10 ms of jitter allows 10 ms of silence, but almost
never causes it. The arrivals are therefore drawn with the firmware's link model and the run's seed,
after the bus has carried the largest frames. In realtime, the boards' periods are not aligned
exactly, so a frame can miss one more of them. Stalls of the host are not predicted. A trace is a
property of its links, so its steps apply, although they are scheduled as events.
"""

from collections.abc import Iterable, Iterator
from itertools import pairwise

from decmesh.scenario.bus_forecast import bus_deliveries
from plant_server.bus.scheduler import Link
from protocol.robot.events import LinkParameters
from protocol.robot.link_faults import LinkModel
from protocol.robot.link_stack import LinkSchedule, LinkStack, TraceStep
from protocol.robot.link_traces import LinkTraces
from protocol.robot.occupancy import scheduled_modules
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

FRAMES_MAX, TICKS_MIN = 40_000, 200
"""The extent of the simulation, over all links. A frame takes some microseconds."""
TRACED_FRAMES_MAX = 240_000
"""The same with a trace, whose worst part can lie anywhere: a minute of three boards."""
Steps = dict[int, LinkParameters]
"""A link's new parameters, by the sending tick of the first frame to which they apply."""


def longest_silences(scenario: Scenario) -> dict[Link, int]:
    """Return the most consecutive ticks in which each working link delivers no frame."""
    links, steps = used_links(scenario), _trace_steps(scenario)
    ticks = simulated_ticks(scenario, links)
    departures = _departures(scenario, links, ticks)
    silences = {}
    for link in links:
        faults = scenario.initial_link_parameters(*link)
        own_steps = steps.get(link, {})
        if faults.cut or all(each.loss == 1.0 for each in (faults, *own_steps.values())):
            continue
        period = scenario.boards[link[1]].ticks_per_period or 1
        end_slot = ticks // period
        arrivals = _arrival_slots(scenario, link, departures[link], own_steps)
        slots = {slot for slot in arrivals if slot < end_slot}
        # The last frame of the warm-up arrives in slot 0.
        gaps = pairwise(sorted({0, *slots, end_slot}))
        silent_slots = max((later - earlier - 1 for earlier, later in gaps), default=0)
        silences[link] = period * (silent_slots + (scenario.realtime is not None))
    return silences


def used_links(scenario: Scenario) -> list[Link]:
    """Return the directed links between the boards that the robot has at some time."""
    boards = set(scenario.built_in).union(*scheduled_modules(scenario))
    return [link for link in all_pairs(scenario.adjacency) if boards.issuperset(link)]


def simulated_ticks(scenario: Scenario, links: list[Link]) -> int:
    """Return the ticks over which `longest_silences` draws the arrivals."""
    frames_max = TRACED_FRAMES_MAX if LinkTraces(scenario).steps else FRAMES_MAX
    return min(scenario.run.ticks, max(frames_max // max(len(links), 1), TICKS_MIN))


def _trace_steps(scenario: Scenario) -> dict[Link, Steps]:
    """Return the steps of each link whose trace changes during the run."""
    schedule = scenario.rig.link_schedule or LinkSchedule()
    stack = LinkStack(scenario.adjacency, schedule.initial)
    steps: dict[Link, Steps] = {}
    for tick, action in schedule.events:
        if isinstance(action, TraceStep):
            stack.apply(action)
            for link in action.pairs:  # The receiver draws for the frame of the previous tick.
                steps.setdefault(link, {})[tick - 1] = stack.parameters(link)
    return steps


def _departures(scenario: Scenario, links: list[Link], ticks: int) -> dict[Link, dict[int, int]]:
    """Return for each link the tick in which each frame leaves the bus, by its sending tick.

    Step boards choose their own frames; they are assumed to get one through in every tick.
    """
    if scenario.bus is None or scenario.has_step_boards:
        periods = [board.ticks_per_period or 1 for board in scenario.boards]
        return {link: {tick: tick for tick in range(0, ticks, periods[link[0]])} for link in links}
    departures: dict[Link, dict[int, int]] = {link: {} for link in all_pairs(scenario.adjacency)}
    for tick, delivered in enumerate(bus_deliveries(scenario, ticks)):
        for link, sent_tick in delivered:
            departures[link][sent_tick] = tick
    return departures


def _arrival_slots(
    scenario: Scenario, link: Link, departures: dict[int, int], steps: Steps
) -> Iterable[int]:
    """Return the receiver's loop periods in which it consumes a frame."""
    sender, receiver = link
    faults = scenario.initial_link_parameters(sender, receiver)
    model = LinkModel(
        seed=scenario.run.seed, sender=sender, receiver=receiver, initial_faults=faults
    )
    sender_period, period = (scenario.boards[board].ticks_per_period or 1 for board in link)
    arrivals, due = [], sorted(steps, reverse=True)
    # A frame that the bus drops still advances the state of loss bursts.
    for sent_tick in range(0, max(departures, default=0) + 1, sender_period):
        while due and due[-1] <= sent_tick:
            model.change(steps[due.pop()])
        late_ticks = model.delivery(sent_tick).late_ticks
        if (tick := departures.get(sent_tick)) is not None:
            arrivals += [
                (tick // period + 1 + -(-late // period), sent_tick) for late in late_ticks
            ]
    if scenario.realtime is None:
        return (slot for slot, _ in arrivals)
    return _not_overtaken(sorted(arrivals))


def _not_overtaken(arrivals: list[tuple[int, int]]) -> Iterator[int]:
    """Yield the slots of the frames that a realtime board uses: those newer than all before."""
    newest_tick = -1
    for slot, sent_tick in arrivals:
        if sent_tick > newest_tick:
            newest_tick = sent_tick
            yield slot
