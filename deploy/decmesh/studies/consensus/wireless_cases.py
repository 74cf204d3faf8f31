"""What to measure of a channel that superposes: a line of boards, by wire and over the air.

Rule: R is what wires need, the hops from end to end, in all cases. So the boards that are enabled
        after R say what it costs to give the air no more rounds than that.
"""

from collections.abc import Sequence
from itertools import product

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.diameter import rounds_needed
from decmesh.studies.consensus.graphs import Topology
from decmesh.studies.consensus.run import grid
from module_agent.firmware.superposition import BOARDS_MAX, FULL, Air

ALL = "all"
PATIENCE = 20
"""Pairs of slots to watch, for each board: several times what was ever seen."""


def air(weakest: float, noise: float) -> Air:
    """Read how well the air carries, as shares of full strength. Raises ValueError."""
    if not 1 / FULL <= weakest <= 1.0:
        raise ValueError(
            f"--weakest {weakest:g} is out of range; use a channel gain from {1 / FULL:.3f} to 1"
        )
    if not 0.0 <= noise < weakest / 2:
        line = (
            f"--noise {noise:g} must be at least 0 and below half of --weakest, so that noise "
            "cannot be mistaken for a transmission"
        )
        raise ValueError(f"{line}; try {weakest / 4:g}")
    return Air(max(1, int(weakest * FULL)), int(noise * FULL))


def reaches(text: str) -> list[int]:
    """Read `1,5,all`: how many joints to both sides hear a board. Raises ValueError."""
    words = dict.fromkeys(text.replace(" ", "").split(","))
    if not all(word == ALL or word.isdecimal() for word in words):
        raise ValueError(
            f"invalid --range {text}; expected comma-separated joint counts or 'all', e.g. 1,5,all"
        )
    found = [BOARDS_MAX if word == ALL else int(word) for word in words]
    if 0 in found:
        raise ValueError("--range 0 reaches no other board; use 1 (adjacent joints) or more")
    return found


def air_grid(
    carried: Air,
    reached: Sequence[int],
    *,
    boards: Sequence[int],
    losses: Sequence[float],
    rounds: int | None,
    epochs: int,
    seed: int,
) -> list[ConsensusCase]:
    """Every size and loss by wire, then over the air for each range. Raises ValueError."""
    if max(boards) > BOARDS_MAX:
        raise ValueError(
            f"{max(boards)} boards exceed the wireless limit of {BOARDS_MAX}; reduce --boards"
        )
    wired = grid(
        boards=boards, graphs=["line"], losses=losses, rounds=rounds, epochs=epochs, seed=seed
    )
    return wired + [_over_air(case, carried, reach) for reach, case in product(reached, wired)]


def _over_air(wired: ConsensusCase, carried: Air, reach: int) -> ConsensusCase:
    """The same boards, urgencies and losses."""
    line = Topology("line", wired.boards, wired.seed, reach=reach)
    # With noise nobody ever knows the maximum to the digit: R is all there is to see.
    patience = 0 if carried.noise else int(PATIENCE * (wired.boards + 2) / (1.0 - wired.loss))
    return wired._replace(
        topology=line,
        diameter=rounds_needed(line),
        watched_rounds=max(wired.rounds, patience),
        air=carried,
    )
