"""The list of a run's link faults: what was requested, apart from what its traces add.

Rule 1: a fault lasts from its action until its end, a heal or a permanent change of its parameter.
Rule 2: a trace or a worse fault does not interrupt it. A later, milder one does, because the
        latest fault applies (`link_stack`).
Rule 3: the three parameters of bursts count as one. Each change of them starts a new interval.
Rule 4: samples and outages have the ticks of their trace, even if their commands had to wait.
"""

from bisect import bisect, insort
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from operator import attrgetter, itemgetter

from decmesh.metrics.injected.intervals import NEVER
from protocol.robot.events import PERFECT, LinkChange, LinkCommand, LinkParameters, Pairs
from protocol.robot.link_stack import PERMANENT, FaultEnd, FaultStart, LinkStack, Pair, TraceStep
from protocol.robot.structure import Adjacency, all_pairs

BURSTS = ("burst_start", "burst_end", "burst_loss")
_Key = tuple[float, int]
"""The value and the number of a fault."""
_FIRST = itemgetter(0)


@dataclass(eq=False, slots=True)
class LinkInterval:
    """The ticks in which a fault or a trace gives some values to some links."""

    pairs: Pairs
    values: dict[str, float]
    first_tick: int
    end_tick: int = NEVER
    lag_ticks: int = 0
    """The time from its end to the last command that ended it."""


class _ActiveFaults:
    """The faults of one parameter of one link that have not ended."""

    def __init__(self) -> None:
        self._is_protected: dict[_Key, bool] = {}
        self._sorted: list[_Key] = []
        self._value = 0.0

    def apply(self, action: LinkCommand, name: str, value: float) -> Iterator[tuple[_Key, bool]]:
        """Yield the faults that an action may affect, and whether each holds at the new `value`."""
        affected = self._remove(action, name) + self._add(action, name)
        bounds = sorted(bisect(self._sorted, each, key=_FIRST) for each in (self._value, value))
        self._value = value
        for key in (*affected, *self._sorted[slice(*bounds)]):
            yield key, key in self._is_protected and 0.0 < key[0] <= value

    def _remove(self, action: LinkCommand, name: str) -> list[_Key]:
        ended: list[_Key] = []
        if isinstance(action, FaultEnd):
            key = action.changes[name], action.number
            ended = [key] if key in self._is_protected else []
        elif not isinstance(action, FaultStart):
            ended = [key for key, is_protected in self._is_protected.items() if not is_protected]
        for key in ended:
            del self._is_protected[key], self._sorted[bisect(self._sorted, key) - 1]
        return ended

    def _add(self, action: LinkCommand, name: str) -> list[_Key]:
        if isinstance(action, FaultEnd) or not isinstance(action, LinkChange):
            return []
        number, protected = PERMANENT, False
        if isinstance(action, FaultStart):
            number, protected = action.number, action.protected
        if (key := (action.changes[name], number)) not in self._is_protected:
            insort(self._sorted, key)
        self._is_protected[key] = protected or self._is_protected.get(key, False)
        return [key]


class RequestedLinks:
    """The faults and the samples so far, by their start."""

    def __init__(self, adjacency: Adjacency, initial: Iterable[LinkChange]) -> None:
        self.samples = defaultdict[Pairs, list[LinkInterval]](list)
        """By the links of each trace."""
        self.outages: list[LinkInterval] = []
        """Each series of samples that lose all frames."""
        self._stack = LinkStack(adjacency)
        """It gets no step of a trace."""
        self._faults = {pair: list[LinkInterval]() for pair in all_pairs(adjacency)}
        self._states = {pair: [(0, PERFECT)] for pair in self._faults}
        self._active = defaultdict[tuple[Pair, str], _ActiveFaults](_ActiveFaults)
        self._open: dict[tuple[Pair, str, _Key], LinkInterval] = {}
        self._open_bursts: dict[Pair, LinkInterval] = {}
        self._open_outages: dict[Pairs, LinkInterval] = {}
        self._ended: list[LinkInterval] = []
        """The intervals that the last action has ended."""
        for action in initial:
            self.apply(0, action)

    def apply(self, tick: int, action: LinkCommand) -> None:
        """Follow an action that began in a tick."""
        self._ended = []
        pairs = tuple(sorted({*(action.pairs or self._faults)}))
        if isinstance(action, TraceStep):
            self._add_sample(pairs, action)
            return
        self._stack.apply(action)
        names = action.changes if isinstance(action, LinkChange) else PERFECT._fields
        for pair in pairs:
            link = self._stack.parameters(pair)
            self._states[pair].append((tick, link))
            self._update_bursts(tick, pair, link)
            for name in (name for name in names if name not in BURSTS):
                for key, holds in self._active[pair, name].apply(action, name, getattr(link, name)):
                    self._update_fault(tick, (pair, name, key), holds=holds)

    def note_command(self, tick: int) -> None:
        """Note the tick of a command of the last action."""
        for interval in self._ended:
            interval.lag_ticks = max(tick - interval.end_tick, 0)

    def intervals(self, pair: Pair) -> Iterator[tuple[int, int, LinkParameters, int]]:
        """Yield the first tick, the end tick, the parameters and the lag of a link's faults.

        Faults of different parameters with the same ticks are combined.
        """
        alike = defaultdict[tuple[int, int, int], list[dict[str, float]]](list)
        for each in self._faults[pair]:
            groups = alike[each.first_tick, each.end_tick, each.lag_ticks]
            if groups and groups[-1].keys().isdisjoint(each.values):
                groups[-1] |= each.values
            else:
                groups.append(dict(each.values))
        for (first, end, lag), groups in alike.items():
            yield from ((first, end, PERFECT._replace(**values), lag) for values in groups)

    def requested(self, pair: Pair, tick: int = NEVER) -> LinkParameters:
        """Return the parameters that faults give to a link in a tick; by default, the latest."""
        states = self._states[pair]
        return states[bisect(states, tick, key=_FIRST) - 1][1]

    def changes(self, pair: Pair, first_tick: int, end_tick: int) -> list[int]:
        """Return the ticks between two others in which `requested` can change."""
        states = self._states[pair]
        first, end = (bisect(states, tick, key=_FIRST) for tick in (first_tick, end_tick - 1))
        return [*dict.fromkeys(map(_FIRST, states[first:end]))]

    def traced(self, pair: Pair, tick: int) -> dict[str, float]:
        """Return the sample of a link's trace in a tick; empty without a trace."""
        for pairs, samples in self.samples.items():
            if pair in pairs:
                return samples[bisect(samples, tick, key=attrgetter("first_tick")) - 1].values
        return {}

    def _update_fault(self, tick: int, fault: tuple[Pair, str, _Key], *, holds: bool) -> None:
        pair, name, (value, _) = fault
        if holds and fault not in self._open:
            self._open[fault] = LinkInterval((pair,), {name: value}, tick)
            self._faults[pair].append(self._open[fault])
        elif not holds and fault in self._open:
            self._end(self._open.pop(fault), tick)

    def _update_bursts(self, tick: int, pair: Pair, link: LinkParameters) -> None:
        values = {name: getattr(link, name) for name in BURSTS}
        if pair in self._open_bursts and self._open_bursts[pair].values != values:
            self._end(self._open_bursts.pop(pair), tick)
        if pair not in self._open_bursts and PERFECT._replace(**values) != PERFECT:
            self._open_bursts[pair] = LinkInterval((pair,), values, tick)
            self._faults[pair].append(self._open_bursts[pair])

    def _add_sample(self, pairs: Pairs, step: TraceStep) -> None:
        samples, tick = self.samples[pairs], step.due_tick
        if samples:
            samples[-1].end_tick = tick
        samples.append(LinkInterval(pairs, step.changes, tick))
        is_down = step.changes.get("loss") == 1.0
        if is_down and pairs not in self._open_outages:
            self._open_outages[pairs] = LinkInterval(pairs, {"loss": 1.0}, tick)
            self.outages.append(self._open_outages[pairs])
        elif not is_down and pairs in self._open_outages:
            self._end(self._open_outages.pop(pairs), tick)

    def _end(self, interval: LinkInterval, tick: int) -> None:
        interval.end_tick = tick
        self._ended.append(interval)
