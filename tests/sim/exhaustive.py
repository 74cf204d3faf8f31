"""Check every behaviour of small quorum elections: `python -m tests.sim.exhaustive [CASE ...]`.

The search covers start-up and two epochs, with every order of urgencies in each. In every tick any
frame can be lost. A case can also let any frame be one tick old (delay or duplication), and let
any board overrun or restart, in any number of ticks. It verifies that no tick has two enabled
boards, and that the Python and C boards send the same bytes (`quorum_model`).

The cases `gossip-*` have timers that gossip, and their own model (`gossip_search`).
"""

import argparse
import sys
from collections.abc import Callable, Iterator
from itertools import permutations, product
from typing import NamedTuple

from msgspec.structs import replace

from decmesh.scenario.load import load
from module_agent.firmware.board import Board
from protocol.robot.scenario import Controls, Scenario
from tests.sim.gossip_search import GOSSIP_CASES, GossipSearch
from tests.sim.quorum_model import BoardModel, Content, Input, Result

EPOCHS = 2


class Case(NamedTuple):
    """A network and the faults that it can have besides loss."""

    parents: tuple[int, ...]
    """The parent of each board after the first."""
    rounds: int
    delays: bool = False
    overruns: range = range(0)
    """The ticks in which a board can be late."""
    restarts: bool = False
    modules: int = 0
    """The last boards are modules, which do not vote."""


CASES = {
    "2-all-faults": Case((0,), 2, delays=True, overruns=range(6), restarts=True),
    "2-overruns": Case((0,), 4, overruns=range(10)),
    "3-loss": Case((0, 1), 4),
    "3-restarts": Case((0, 1), 4, restarts=True),
    "3-delays": Case((0, 1), 4, delays=True),
    "3-overruns": Case((0, 1), 4, overruns=range(7, 10)),
    "3-and-module": Case((0, 1, 1), 4, modules=1),
    "4-star": Case((0, 1, 1), 4),
    "4-line": Case((0, 1, 2), 6),
}


Node = tuple[int, Content | None]
"""A board's state, and the frame that it sent in the tick before, if frames can be delayed."""


def scenario_of(case: Case) -> Scenario:
    """Build a robot without sensor delay, in which a restarted board is ready at once."""
    paper = load("paper", ["election.protocol=quorum"])
    size = len(case.parents) + 1
    template = replace(paper.boards[2], controls=Controls.JOINT_ANGLE, lumped_delay_ticks=0)
    boards = tuple(
        replace(template, joint=f"j{index}", parent=parent, socket=index >= size - case.modules)
        for index, parent in enumerate((None, *case.parents))
    )
    election = replace(paper.election, rounds=case.rounds, period_ticks=case.rounds + 1)
    names = tuple(f"s{index}" for index in range(size))
    return replace(paper, boards=boards, election=election, link_names=names)


class Search:
    """Breadth-first search over the states of all boards, one tick per level."""

    def __init__(self, case: Case, mutate: Callable[[Board], None] | None = None) -> None:
        scenario = scenario_of(case)
        self.case, self.adjacency = case, scenario.adjacency
        self.models = [BoardModel(scenario, i, mutate) for i in range(len(scenario.boards))]
        self._choices: dict[tuple[object, ...], frozenset[int]] = {}

    def run(self) -> Result:
        """Search until the last latch, or until a tick has two enabled boards."""
        level: set[tuple[Node, ...]] = {((0, None),) * len(self.models)}
        states, winners, violation = 0, set[int](), ""
        for tick in range(EPOCHS * (self.case.rounds + 1)):
            options = {option for nodes in level for option in self._options(tick, nodes)}
            level = {nodes for option in options for nodes in product(*option)}
            states += len(level)
            for nodes in level:
                local = [m.states[state] for m, (state, _) in zip(self.models, nodes, strict=True)]
                enabled = [board for board, state in enumerate(local) if state.enabled]
                winners.update(enabled)
                if len(enabled) > 1:
                    violation = f"tick {tick}: boards {enabled} are enabled: {local}"
            if violation:
                break
        transitions = sum(len(model.transitions) for model in self.models)
        return Result(states, transitions, winners, violation)

    def _options(self, tick: int, nodes: tuple[Node, ...]) -> Iterator[tuple[frozenset[Node], ...]]:
        """Yield, per order of urgencies, each board's possible next nodes; they are independent."""
        boards = range(len(nodes))
        sent = [self.models[i].states[nodes[i][0]].sent for i in boards]
        frames = [frozenset((None, sent[i], nodes[i][1])) for i in boards]
        opens = tick % (self.case.rounds + 1) == 0
        for ranks in permutations(boards) if opens else [(None,) * len(nodes)]:
            yield tuple(
                frozenset(
                    (state, sent[i] if self.case.delays else None)
                    for state in self._next(
                        i, nodes[i][0], tick, ranks[i], tuple(frames[j] for j in self.adjacency[i])
                    )
                )
                for i in boards
            )

    def _next(
        self,
        board: int,
        state: int,
        tick: int,
        rank: int | None,
        frames: tuple[frozenset[Content | None], ...],
    ) -> frozenset[int]:
        key = board, state, tick, rank, frames
        if key not in self._choices:
            starts = {state, 0} if self.case.restarts else {state}
            lateness = {False, tick in self.case.overruns}
            self._choices[key] = frozenset(
                self.models[board].after(start, Input(tick, rank, received, late))
                for start, received, late in product(starts, product(*frames), lateness)
            )
        return self._choices[key]


def main() -> int:
    """Run the cases; return 1 if one has a violation."""
    formatter = argparse.RawDescriptionHelpFormatter
    parser = argparse.ArgumentParser(
        prog="python -m tests.sim.exhaustive", description=__doc__, formatter_class=formatter
    )
    cases = CASES | GOSSIP_CASES
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"default: {' '.join(cases)}")
    names = parser.parse_args().cases or cases
    if unknown := [name for name in names if name not in cases]:
        parser.error(f"unknown case {unknown[0]!r}; choose from {', '.join(cases)}")
    failed = False
    for name in names:
        result = (Search if name in CASES else GossipSearch)(cases[name]).run()
        sizes = f"{result.states:,} states, {result.transitions:,} firmware transitions"
        print(f"{name}: {sizes}: {result.violation or 'no violation'}", flush=True)
        failed |= bool(result.violation)
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
