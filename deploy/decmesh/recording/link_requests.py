"""The link faults that were requested in a run, each with its own interval, apart from its traces.

The plant records only what `LinkStack` makes of them: the worst value of each parameter. So this
module gives the scenario's actions to a stack too, in step with the recorded commands.

Rule 1: a fault lasts while the stack holds it. A trace or a worse fault does not interrupt it, but
        a milder one does. The three parameters of bursts count as one, and have no identity.
Rule 2: a command that the stack did not predict is a permanent change by a client, or for the
        leader. If a trace hides such a change, it counts from the step that reveals it.
Rule 3: samples and outages have the ticks of the trace, even if their commands had to wait.
"""

from bisect import bisect
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from operator import itemgetter

from plant_server.session.link_actions import link_actions
from protocol.robot.events import PERFECT, LinkChange, LinkCommand, LinkParameters
from protocol.robot.link_stack import PERMANENT, FaultEnd, LinkStack, Pair, TraceStep, most_severe
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario
from protocol.robot.structure import all_pairs

NEVER = 2**62
"""The end tick of an interval that no recorded event ends."""
BURSTS = ("burst_start", "burst_end", "burst_loss")
_Values = tuple[tuple[str, float], ...]


@dataclass(eq=False, slots=True)
class Request:
    """The values that a fault or a sample gives to some links."""

    pairs: tuple[Pair, ...]
    values: dict[str, float]
    first_tick: int
    end_tick: int = NEVER
    lag_ticks: int = 0
    """The time from its end to the last command that ended it."""


class LinkRequests:
    """The faults and the samples so far, by their start. A fault has one entry per parameter."""

    def __init__(self, scenario: Scenario, traces: LinkTraces) -> None:
        self.faults = defaultdict[Pair, list[Request]](list)
        self.samples = defaultdict[tuple[Pair, ...], list[Request]](list)
        """By the links of each trace."""
        self.outages: list[Request] = []
        """Each series of samples that lose all frames."""
        schedule = scenario.rig.link_schedule
        # The schedule of a leg can group its links differently, which `link_actions` rejects.
        initial, actions = (
            (schedule.initial, schedule.events)
            if schedule and traces.steps
            else link_actions(scenario)
        )
        self._pairs = dict.fromkeys(all_pairs(scenario.adjacency))
        self._stack = LinkStack(scenario.adjacency, initial)
        self.actions = [(tick, each) for tick, each in actions if isinstance(each, LinkCommand)]
        self.begun = 0
        """The number of these that the recorded commands have reached."""
        self._action: LinkCommand | None = None
        self._awaited: dict[Pair, dict[str, float]] = {}
        """The commands of that action that are still to come."""
        self._ended: list[Request] = []
        """The requests that it has ended."""
        self._open = defaultdict[tuple[Pair, str], dict[tuple[int, _Values], Request]](dict)
        self._down: dict[tuple[Pair, ...], Request] = {}
        self._numbers = set[int]()
        """Those of the faults whose start was recorded."""
        self._requested = {pair: [(0, PERFECT)] for pair in self._pairs}
        for step in (each for each in initial if isinstance(each, TraceStep)):
            self._add_sample(step)
        self._read_stack(0, self._pairs, PERFECT._fields)

    def follow(self, tick: int, command: LinkCommand) -> bool:
        """Follow a recorded command, and return whether it only replays a trace."""
        pairs, values = self._links(command), _values(command)

        def is_awaited() -> bool:
            return all(self._awaited.get(pair) == values for pair in pairs)

        if not is_awaited():
            self._ended = []
        while not is_awaited() and self._next[0] <= tick:
            self._begin_next()
        action = self._action if is_awaited() else None
        if action is None:
            self._awaited.clear()
            self._adopt(pairs, values)
        if not isinstance(action, TraceStep):
            cause = action or command
            self._read_stack(max(tick, 0), self._links(cause), _values(cause))
        for pair in pairs:
            self._awaited.pop(pair, None)
        for request in self._ended:
            request.lag_ticks = max(tick - request.end_tick, 0)
        return isinstance(action, TraceStep)

    def finish(self) -> None:
        """End the faults that needed no command to end, after the last recorded one."""
        while isinstance(self._next[1], FaultEnd) and not self._awaited:
            self._begin_next()

    def intervals(self, pair: Pair) -> Iterator[tuple[int, int, LinkParameters, int]]:
        """Yield the first tick, the end tick, the parameters and the lag of a link's faults."""
        alike = defaultdict[tuple[int, int, int], dict[str, float]](dict)
        for each in self.faults[pair]:
            alike[each.first_tick, each.end_tick, each.lag_ticks] |= each.values
        for (first, end, lag), values in alike.items():
            yield first, end, PERFECT._replace(**values), lag

    def requested(self, pair: Pair, tick: int) -> LinkParameters:
        """Return the delay and the loss that faults give to a link in a tick."""
        states = self._requested[pair]
        return states[bisect(states, tick, key=itemgetter(0)) - 1][1]

    def changes(self, pair: Pair, first_tick: int, end_tick: int) -> list[int]:
        """Return the ticks between two others in which `requested` can change."""
        states, key = self._requested[pair], itemgetter(0)
        between = slice(bisect(states, first_tick, key=key), bisect(states, end_tick - 1, key=key))
        return [*dict.fromkeys(map(key, states[between]))]

    def traced(self, pair: Pair, tick: int) -> dict[str, float]:
        """Return the sample of a link's trace in a tick; empty without a trace."""
        for pairs, samples in self.samples.items():
            if pair in pairs:
                return samples[bisect(samples, tick, key=lambda each: each.first_tick) - 1].values
        return {}

    @property
    def _next(self) -> tuple[int, LinkCommand | None]:
        return self.actions[self.begun] if self.begun < len(self.actions) else (NEVER, None)

    def _links(self, command: LinkCommand) -> list[Pair]:
        return [pair for pair in command.pairs or self._pairs if pair in self._pairs]

    def _begin_next(self) -> None:
        tick, action = self.actions[self.begun]
        self.begun += 1
        commands = self._stack.apply(action)
        self._action, self._ended = action, []
        self._awaited = {pair: _values(each) for each in commands for pair in self._links(each)}
        if isinstance(action, TraceStep):
            self._add_sample(action)
        elif isinstance(action, FaultEnd) and not commands and action.number in self._numbers:
            self._read_stack(tick, self._links(action), action.changes)
            self._ended = []

    def _adopt(self, pairs: Iterable[Pair], values: dict[str, float]) -> None:
        """Apply rule 2."""
        for pair in pairs:
            link, traced = self._stack.parameters(pair), self.traced(pair, NEVER)
            if changes := {
                name: 0.0 if value <= traced.get(name, -1.0) else value
                for name, value in values.items()
                if value != getattr(link, name)
            }:
                self._stack.apply(LinkChange((pair,), changes))

    def _read_stack(self, tick: int, pairs: Iterable[Pair], names: Iterable[str]) -> None:
        """Start and end the faults of some parameters, as the stack now has them."""
        groups = dict.fromkeys(BURSTS[0] if name in BURSTS else name for name in names)
        for pair in pairs:
            for name in groups:
                held, known = self._held(pair, name), self._open[pair, name]
                for key in [key for key in known if key not in held]:
                    self._end(known.pop(key), tick)
                for key in (key for key in held if key not in known):
                    known[key] = Request((pair,), dict(key[1]), tick)
                    self.faults[pair].append(known[key])
            if groups.keys() & {"delay_ticks", "loss"}:
                own = {name: self._stack.requested(pair, name) for name in ("delay_ticks", "loss")}
                self._requested[pair].append((tick, PERFECT._replace(**own)))

    def _held(self, pair: Pair, name: str) -> list[tuple[int, _Values]]:
        """Apply rule 1; return the number and the values of each fault."""
        layers = self._stack.layers(pair, name)
        self._numbers.update(number for number, _ in layers)
        if name in BURSTS:
            values = tuple((each, self._stack.requested(pair, each)) for each in BURSTS)
            return [(PERMANENT, values)] if PERFECT._replace(**dict(values)) != PERFECT else []
        worst = self._stack.requested(pair, name)
        return [
            (number, ((name, value),))
            for number, value in sorted(layers, key=itemgetter(1))
            if value and most_severe(name, (value, worst)) == worst
        ]

    def _add_sample(self, step: TraceStep) -> None:
        if not (pairs := tuple(sorted(self._links(step)))):
            return
        for last in self.samples[pairs][-1:]:
            last.end_tick = step.due_tick
        self.samples[pairs].append(Request(pairs, step.changes, step.due_tick))
        if step.changes.get("loss") != 1.0:
            if outage := self._down.pop(pairs, None):
                self._end(outage, step.due_tick)
        elif pairs not in self._down:
            self._down[pairs] = Request(pairs, {"loss": 1.0}, step.due_tick)
            self.outages.append(self._down[pairs])

    def _end(self, request: Request, tick: int) -> None:
        request.end_tick = tick
        self._ended.append(request)


def _values(command: LinkCommand) -> dict[str, float]:
    return command.changes if isinstance(command, LinkChange) else PERFECT._asdict()
