"""The list of a run's link faults: what was requested, apart from what its traces add.

Rule 1: a fault lasts from its action until its end, a heal or a permanent change of its parameter.
Rule 2: a trace or a worse fault does not interrupt it. A later, milder one does, because the
        latest fault applies (`link_stack`). It resumes when the last such fault has ended.
Rule 3: the three parameters of bursts count as one. Each change of them starts a new interval.
Rule 4: samples and outages have the ticks of their trace, even if their commands had to wait.
"""

from bisect import bisect
from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from math import inf
from operator import attrgetter, itemgetter

from decmesh.metrics.injected.intervals import NEVER
from protocol.robot.events import (
    PERFECT,
    LinkChange,
    LinkCommand,
    LinkParameters,
    Pairs,
    with_changes,
)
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
        self._protected = set[_Key]()
        self._plain: list[_Key] = []
        """The others, by their start."""
        self._holding: list[_Key] = []
        """Those among them that no later, milder one interrupts. So their values ascend."""

    def apply(self, action: LinkCommand, name: str) -> Iterator[tuple[_Key, bool]]:
        """Yield the faults that an action may affect, and whether each holds afterwards."""
        holds: dict[_Key, bool] = {}
        if isinstance(action, FaultEnd):
            holds = self._end((action.changes[name], action.number))
        elif isinstance(action, FaultStart) and action.protected:
            self._protected.add(key := (action.changes[name], action.number))
            holds = {key: True}
        elif isinstance(action, FaultStart):
            holds = self._start((action.changes[name], action.number))
        else:  # A heal or a permanent change.
            holds, self._plain, self._holding = dict.fromkeys(self._holding, False), [], []
            if isinstance(action, LinkChange):
                holds |= self._start((action.changes[name], PERMANENT))
        for key, is_holding in holds.items():
            yield key, key[0] > 0.0 and (is_holding or key in self._protected)

    def _start(self, key: _Key) -> dict[_Key, bool]:
        place = bisect(self._holding, key[0], key=_FIRST)
        holds = dict.fromkeys(self._holding[place:], False) | {key: True}
        self._holding[place:] = [key]
        self._plain.append(key)
        return holds

    def _end(self, key: _Key) -> dict[_Key, bool]:
        self._protected.discard(key)
        resumed: list[_Key] = []
        if key in self._holding:
            # It has interrupted the faults that began between it and the previous one that holds.
            # Each of those resumes, unless a later one is milder.
            place = self._holding.index(key)
            first = self._plain.index(self._holding[place - 1]) + 1 if place else 0
            mildest = self._holding[place + 1][0] if key != self._holding[-1] else inf
            for each in reversed(self._plain[first : self._plain.index(key)]):
                if each[0] <= mildest:
                    mildest = each[0]
                    resumed.insert(0, each)
            self._holding[place : place + 1] = resumed
        if key in self._plain:
            self._plain.remove(key)
        return {key: False} | dict.fromkeys(resumed, True)


class RequestedLinks:
    """The faults and the samples so far, by their start."""

    def __init__(self, adjacency: Adjacency, initial: Iterable[LinkChange]) -> None:
        self.samples = defaultdict[Pairs, list[LinkInterval]](list)
        """By the links of each trace."""
        self.outages: list[LinkInterval] = []
        """Each series of samples that lose all frames."""
        self._stack = LinkStack(adjacency)
        """The faults alone, without the steps of traces."""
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
        others = [name for name in names if name not in BURSTS]
        for pair, values in self._stack.values(pairs, names).items():
            states = self._states[pair]
            link = with_changes(states[-1][1], values)
            states.append((tick, link))
            if len(others) < len(names):
                self._update_bursts(tick, pair, link)
            for name in others:
                for key, holds in self._active[pair, name].apply(action, name):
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
            yield from ((first, end, with_changes(PERFECT, values), lag) for values in groups)

    def requested(self, pair: Pair, tick: int = NEVER) -> LinkParameters:
        """Return the parameters that faults give to a link in a tick; by default, the latest."""
        states = self._states[pair]
        return states[-1 if tick == NEVER else bisect(states, tick, key=_FIRST) - 1][1]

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
