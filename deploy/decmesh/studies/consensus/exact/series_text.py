"""The description of a failing series. Elections count from 0, like `Round.epoch`."""

from collections.abc import Iterator
from itertools import groupby

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.examples import board_names
from decmesh.studies.consensus.exact.results import Conditions, Series
from decmesh.studies.consensus.exact.series import SeriesNetwork


def series_lines(case: ConsensusCase, series: Series) -> Iterator[str]:
    """Yield the faults and urgencies of each run of equal elections, and then the last winners."""
    network, names, first = SeriesNetwork(case), board_names(case), 0
    urgencies = None
    for conditions, run in groupby(series.elections):
        last = first + len(list(run)) - 1
        epochs = f"epoch {first}" if first == last else f"epochs {first} to {last}"
        if conditions.urgencies != urgencies:
            urgencies = conditions.urgencies
            pairs = (f"{name} = {value:g}" for name, value in zip(names, urgencies, strict=True))
            yield f"urgencies{f' from epoch {first}' if first else ''}: {', '.join(pairs)}"
        yield f"{epochs}: {', '.join(_faults(network, names, conditions)) or 'no fault'}"
        first = last + 1
    yield f"enabled: {', '.join(names[board] for board in series.winners)}"


def _faults(network: SeriesNetwork, names: list[str], conditions: Conditions) -> Iterator[str]:
    yield from (f"{names[board]} has restarted" for board in sorted(conditions.restarted))
    yield from (f"{names[board]} is unplugged" for board in sorted(conditions.absent))
    for (sender, receiver), frames in network.frames.items():
        arc = f"{names[sender]} → {names[receiver]}"
        if frames <= conditions.lost:
            yield f"{arc} cut"
        else:
            lost = sorted(frames & conditions.lost)
            yield from (f"{arc} lost in round {frame.round}" for frame in lost)
    for sender, receiver, rounds in sorted(conditions.late):
        yield f"{names[sender]} → {names[receiver]} late by {rounds} round{'s' * (rounds > 1)}"
