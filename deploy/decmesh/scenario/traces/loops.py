"""A whole trace in ticks, for analyses that are not limited to the part that a run uses."""

from dataclasses import dataclass, field
from typing import Any

from decmesh.scenario.link_delays import LinkTiming
from decmesh.scenario.link_names import named_pairs
from decmesh.scenario.schema.event_tables import InitialLinkFaultTable
from decmesh.scenario.traces.replays import replays
from decmesh.scenario.traces.samples import Trace
from decmesh.scenario.traces.steps import Step, merged_steps, sample_state, state_lengths
from protocol.arithmetic.functions import ordered_sum
from protocol.robot.network import Link
from protocol.robot.scenario import Scenario


@dataclass(frozen=True)
class Loop:
    """The states that a link has in one pass of a trace, as in a run. Its repr is a journal key."""

    ticks: int
    steps: tuple[Step, ...]
    samples: int = field(default=1, repr=False)
    is_too_late: bool = field(default=False, repr=False)
    """Whether most of its loss is a delay above the boards' limit."""

    @property
    def longest_outage_ticks(self) -> int:
        """The longest time in which all frames are lost."""
        lengths = state_lengths(self.steps, self.ticks)
        return max((ticks for state, ticks in lengths if state.loss == 1.0), default=0)


def loop_of(trace: Trace, timing: LinkTiming, traces: int = 1) -> Loop:
    """Convert a trace that repeats, and is one of a robot's `traces`. Raises `ResolutionError`."""
    assert trace.duration_s
    ticks = max(round(1e3 * trace.duration_s / timing.tick_ms), 1)
    steps = merged_steps(trace, ticks, timing, traces)
    lost = ordered_sum(sample.loss for sample in trace.samples)
    late = ordered_sum(sample_state(each, timing).loss - each.loss for each in trace.samples)
    return Loop(ticks, tuple(s for s in steps if s.tick < ticks), len(trace.samples), late > lost)


def link_loops(tree: dict[str, Any], scenario: Scenario) -> dict[Link, Loop]:
    """Return the loop of each traced link, from the tables that have given this scenario.

    The result is empty if a trace is a list of rows, because those describe only the run.
    """
    tables = (InitialLinkFaultTable.model_validate(each) for each in tree.get("link", ()))
    joints, adjacency, timing = scenario.joints, scenario.adjacency, LinkTiming.of(scenario)
    linked = [(t, named_pairs(t.link, joints, adjacency, one_way=t.one_way)) for t in tables]
    used = [replay for replay in replays(dict(enumerate(linked))) if replay.pairs]
    loops: dict[Link, Loop] = {}
    for replay in used:
        if not (trace := replay.read()).duration_s:
            return {}
        loop = loop_of(trace.from_time(replay.start_s), timing, len(used))
        loops |= dict.fromkeys(replay.pairs, loop)
    return loops
