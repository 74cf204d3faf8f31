"""The cases that compare a wired line of boards with a superposing wireless channel.

By default, R is the diameter of the wired line in all cases. The number of boards enabled after R
rounds therefore shows the cost of limiting the wireless channel to the same number of rounds.
"""

from collections.abc import Sequence
from itertools import product

from decmesh.option_names import spelled
from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.diameter import rounds_needed
from decmesh.studies.consensus.graphs import Topology
from decmesh.studies.consensus.run import grid
from module_agent.firmware.superposition import BOARDS_MAX, FULL, Air

ALL = "all"
OBSERVED_ROUNDS_PER_BOARD = 20
"""Slot pairs to observe per board; several times the largest number measured."""


def wireless_channel(weakest: float, noise: float) -> Air:
    """Build a channel from its weakest gain and noise, as fractions of full strength.

    Raises ValueError.
    """
    if not 1 / FULL <= weakest <= 1.0:
        raise ValueError(
            f"{spelled('--weakest', f'{weakest:g}')} is out of range; use a channel gain from"
            f" {1 / FULL:.3f} to 1"
        )
    if not 0.0 <= noise < weakest / 2:
        line = (
            f"{spelled('--noise', f'{noise:g}')} must be at least 0 and below half of"
            f" {spelled('--weakest')}, so that noise cannot be mistaken for a transmission"
        )
        raise ValueError(f"{line}; try {weakest / 4:g}")
    return Air(max(1, int(weakest * FULL)), int(noise * FULL))


def parse_ranges(text: str) -> list[int]:
    """Parse wireless ranges such as `1,5,all`, in joints on each side. Raises ValueError."""
    items = dict.fromkeys(text.replace(" ", "").split(","))
    if not all(item == ALL or item.isdecimal() for item in items):
        raise ValueError(
            f"invalid {spelled('--range', text)}; expected comma-separated joint counts or 'all',"
            " e.g. 1,5,all"
        )
    ranges = [BOARDS_MAX if item == ALL else int(item) for item in items]
    if 0 in ranges:
        raise ValueError(
            f"{spelled('--range', 0)} reaches no other board; use 1 (adjacent joints) or more"
        )
    return ranges


def wireless_grid(
    channel: Air,
    ranges: Sequence[int],
    *,
    boards: Sequence[int],
    losses: Sequence[float],
    rounds: int | None,
    epochs: int,
    seed: int,
) -> list[ConsensusCase]:
    """Return the wired cases, then the wireless ones for each range. Raises ValueError."""
    if max(boards) > BOARDS_MAX:
        raise ValueError(
            f"{max(boards)} boards exceed the wireless limit of {BOARDS_MAX}; reduce"
            f" {spelled('--boards')}"
        )
    wired = grid(
        boards=boards, graphs=["line"], losses=losses, rounds=rounds, epochs=epochs, seed=seed
    )
    return wired + [_wireless_case(case, channel, reach) for reach, case in product(ranges, wired)]


def _wireless_case(wired: ConsensusCase, channel: Air, reach: int) -> ConsensusCase:
    """Return the wireless case with the same boards, urgencies and loss as a wired one."""
    line = Topology("line", wired.boards, wired.seed, reach=reach)
    # With noise, no board ever has the exact maximum, so observing beyond R is pointless.
    observed = (
        0
        if channel.noise
        else int(OBSERVED_ROUNDS_PER_BOARD * (wired.boards + 2) / (1.0 - wired.loss))
    )
    return wired._replace(
        topology=line,
        diameter=rounds_needed(line),
        watched_rounds=max(wired.rounds, observed),
        air=channel,
    )
