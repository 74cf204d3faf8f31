"""Assign traces to directed links.

Rule 1: a link replays the trace of the last table that names it and has one.
Rule 2: the `trace_…` keys of such a table belong to its trace. In a table without a trace, as
        `--set` adds it, they apply to the trace of each of its links. The later table wins.
Rule 3: links with the same trace and keys share their commands.
Rule 4: without `trace_start_s`, the seed selects the start in a file. Seed 1 starts at its
        beginning, and any number of consecutive seeds is spread evenly over it.
"""

from collections.abc import Iterator, Mapping
from math import floor
from pathlib import Path
from typing import Any, NamedTuple

from decmesh.scenario.schema.event_tables import InitialLinkFaultTable
from decmesh.scenario.ticks import ResolutionError
from decmesh.scenario.traces.csv_table import DelayColumn
from decmesh.scenario.traces.files import read_trace
from decmesh.scenario.traces.samples import Trace
from protocol.robot.events import Pairs

OPTIONS = ("trace_start_s", "trace_column", "trace_unit", "trace_round_trip")
GOLDEN = 618_033_989
"""The distance between the starts of consecutive seeds, in billionths of a trace."""
Tables = Mapping[int, tuple[InitialLinkFaultTable, Pairs]]
"""By its number, each `[[link]]` table with all of its directed links."""


class Replay(NamedTuple):
    """A trace with its keys and links."""

    number: int
    """The first table that names the trace."""
    source: str | list[list[float]]
    options: dict[str, Any]
    pairs: Pairs
    """Empty if later tables replace the trace on all links."""

    @property
    def name(self) -> str:
        """The name in notes."""
        name = Path(self.source).name if isinstance(self.source, str) else f"of link.{self.number}"
        return f"{name} from {self.start_s:.9g} s" if self.start_s else name

    @property
    def start_s(self) -> float:
        """The time in the trace at which the run starts."""
        return float(self.options.get("trace_start_s", 0.0))

    def for_seed(self, seed: int) -> Replay:
        """Apply rule 4. Raises `ResolutionError`."""
        share = (seed - 1) * GOLDEN % 10**9 / 1e9
        start_s = floor(1e3 * share * (self.read().duration_s or 0.0)) / 1e3
        shift = {"trace_start_s": start_s} if start_s else {}
        return self._replace(options=shift | self.options)

    def read(self) -> Trace:
        """Return the whole trace. Raises `ResolutionError`."""
        trace = read_trace(self.source, DelayColumn(*map(self.options.get, OPTIONS[1:])))
        if trace.duration_s and self.start_s >= round(trace.duration_s, 9):
            raise ResolutionError(
                f"trace_start_s: {self.start_s:.9g} s is not within the trace; use less than"
                f" {trace.duration_s:.9g} s"
            )
        return trace


def replays(tables: Tables) -> list[Replay]:
    """Return the traces in the order of their tables."""
    traced = {number: pairs for number, (table, pairs) in tables.items() if table.trace is not None}
    owners = {pair: number for number, pairs in traced.items() for pair in pairs}
    found: list[Replay] = []
    for number, pairs in traced.items():
        source = tables[number][0].trace
        assert source is not None
        for pair in pairs or [None]:
            options = _options(tables, number, pair)
            own = (pair,) if pair and owners[pair] == number else ()
            for index, other in enumerate(found):
                if (other.source, other.options) == (source, options):
                    found[index] = other._replace(pairs=tuple(sorted({*other.pairs, *own})))
                    break
            else:
                found.append(Replay(number, source, options, own))
    used = [replay.source for replay in found if replay.pairs]
    return [replay for replay in found if replay.pairs or replay.source not in used]


def _options(tables: Tables, owner: int, pair: tuple[int, int] | None) -> dict[str, Any]:
    return {
        key: value
        for number, (table, pairs) in tables.items()
        if number == owner or (table.trace is None and pair in pairs)
        for key in OPTIONS
        if (value := getattr(table, key)) is not None
    }


def trace_conflicts(tables: Tables) -> Iterator[str]:
    """Yield each trace that cannot be read, and each key that has no trace."""
    found = replays(tables)
    for replay in found:
        try:
            replay.read()
        except ResolutionError as error:
            yield f"link.{replay.number}.{error}"
    traced = {pair for replay in found for pair in replay.pairs}
    for number, (table, pairs) in tables.items():
        for key in OPTIONS if table.trace is None and traced.isdisjoint(pairs) else ():
            if getattr(table, key) is not None:
                yield f"link.{number}.{key}: the link has no trace; set trace, or remove the key"
