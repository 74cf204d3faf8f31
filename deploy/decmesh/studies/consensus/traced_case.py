"""A case whose links all replay one trace. Its elections start at times that are spread over it.

Max-consensus and the exact rates come from the replay that `check` uses. Other protocols run board
by board on the same frames.
"""

from collections.abc import Callable
from functools import cache, lru_cache

import numpy as np

from decmesh.prediction.network import trace_replay
from decmesh.prediction.network.trace_replay import Ticks, TraceReplay, fewest_rounds
from decmesh.prediction.network.tree_flooding import Failures
from decmesh.scenario.traces.loops import Loop
from decmesh.studies.consensus.case import ConsensusCase, Epoch
from decmesh.studies.consensus.draws import link_roots, uniform
from decmesh.studies.consensus.graphs import Topology, arc_table
from decmesh.tabular.columns import Floats, Integers
from protocol.robot.events import PERFECT
from protocol.robot.network import Link

GOLDEN = 0.6180339887498949
"""Its multiples spread evenly for any number of epochs, so a longer measurement can resume."""


class TracedArcs:
    """The delay of each frame of a case, by epoch and round."""

    def __init__(self, case: ConsensusCase) -> None:
        assert case.variant.trace is not None
        self._late = np.array([*_late(case.topology, case.variant.trace, case.seed).values()]).T
        self._starts = trace_replay.start_ticks(len(self._late), case.boards)

    def late_ticks(self, number: int, round_: int) -> Ticks:
        """Return the delay on each arc, or `LOST`."""
        start = self._starts[_rows(np.array(number), len(self._starts))]
        return np.asarray(self._late[(start + round_) % len(self._late)])


def traced_epochs(case: ConsensusCase, numbers: range) -> list[Epoch]:
    """Return some max-consensus elections, with the urgencies that the boards would draw."""
    replay, boards, epochs = _replay_of(case), np.arange(case.boards), np.array(numbers)
    rows = _rows(epochs, len(replay.starts))
    urgencies = uniform(link_roots(case.seed, boards, boards), epochs[:, None], 0)
    network = replay.deliveries(case.variant.protocol.properties, case.rounds)
    enabled = network.enabled(rows, urgencies, network.decides[rows]).sum(axis=1).tolist()
    agreed = replay.agreed[rows, urgencies.argmax(axis=1)].tolist()
    return [
        Epoch(number, rounds if rounds <= case.watched_rounds else None, count)
        for number, rounds, count in zip(numbers, agreed, enabled, strict=True)
    ]


def traced_failures(case: ConsensusCase) -> tuple[Failures, Failures] | None:
    """Return the failures of all starts, as `exact_failures`. No trace shows 1 in a million."""
    if not (protocol := case.variant.protocol.properties).is_modelled:
        return None
    replay = _replay_of(case)

    @cache
    def rates(rounds: int) -> Floats:
        return np.asarray(replay.failed(protocol, rounds).mean(axis=0))

    def failures(of_winners: Callable[[Floats], float]) -> Failures:
        def rate(rounds: int) -> float:
            return float(of_winners(rates(rounds)))

        rounds = fewest_rounds(rate, max(protocol.rounds_min, 1), replay.rounds_max)
        return Failures(rate(case.rounds), rounds, None)

    return failures(np.mean), failures(np.max)


def _rows(numbers: Integers, starts: int) -> Integers:
    return (numbers * GOLDEN % 1.0 * starts).astype(np.int64)


def _replay_of(case: ConsensusCase) -> TraceReplay:
    rounds_max = max(case.rounds, trace_replay.ROUNDS_MAX)
    return _replay(case.topology, case.variant.trace, case.seed, rounds_max)


@lru_cache(maxsize=1)  # All protocols and values of R share it.
def _replay(topology: Topology, loop: Loop, seed: int, rounds_max: int) -> TraceReplay:
    return TraceReplay(_late(topology, loop, seed), topology.boards, rounds_max)


def _late(topology: Topology, loop: Loop, seed: int) -> dict[Link, Ticks]:
    table = arc_table(topology)
    return {
        pair: trace_replay.late_ticks(loop, PERFECT, topology.boards, (seed, *pair))
        for pair in zip(table.senders.tolist(), table.receivers.tolist(), strict=True)
    }
