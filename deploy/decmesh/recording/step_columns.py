"""Collects the arrays of a trajectory of step boards from blocks of the native loop."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from decmesh.launch.native.user_frames import FRAME_ROW, sent_frames
from decmesh.recording.block_columns import BlockColumns
from decmesh.recording.bus_history import LineIdentifiers
from decmesh.tabular.columns import ColumnBuffer, Integers
from plant_server.native.block import Block
from plant_server.session.plant import Plant
from plant_server.session.record import Outcome, TickRecord
from protocol.robot.scenario import Scenario
from protocol.wire.frames import NO_FRAME
from protocol.wire.user_frames import USER_DATA_BYTES_MAX, UserFrame

FRAME_ROW_TYPE = np.dtype(
    [
        *((name, np.int64) for name in ("tick", "sender", "place")),
        *((name, np.uint32) for name in ("identifier", "size")),
        ("data", np.uint8, USER_DATA_BYTES_MAX),
    ]
)


class StepColumns(BlockColumns):
    """Adds the columns that follow from the user frames."""

    def __init__(self, scenario: Scenario, plant: Plant, sources: Mapping[str, str]) -> None:
        super().__init__(scenario, plant, sources)
        self._messages, self._bytes = (ColumnBuffer(np.int64, plant.size) for _ in range(2))
        self._identifiers = LineIdentifiers(plant.config.bus)

    def add_block(self, block: Block) -> None:
        """Add the next ticks."""
        super().add_block(block)
        self._add_frames(block.user_frames)

    def add_record(self, record: TickRecord) -> None:
        """Add the tick that the Python plant has just run."""
        super().add_record(record)
        self._add_frames(bytes(sent_frames(self._plant.latest)))

    def arrays(self, end: Outcome) -> dict[str, Any]:
        """Return the arrays of `Trajectory` so far. Adding more ticks makes them invalid."""
        arrays, bus = super().arrays(end), self._plant.bus
        messages, sizes = np.zeros((2, *arrays["state"].shape), np.int64)
        messages[: self._messages.rows] = self._messages.snapshot()
        sizes[: self._bytes.rows] = self._bytes.snapshot()
        silent = messages == 0
        silent[:, self._scenario.holders.start :] = False
        arrays["silent"] = np.where(arrays["state"] == NO_FRAME.state, NO_FRAME.silent, silent)
        arrays["election_traffic"] = self._election_traffic(arrays, messages, sizes)
        if bus is not None:
            arrays["bus"] = replace(arrays["bus"], shared_identifiers=self._identifiers.shared())
        return arrays

    def _add_frames(self, table: bytes) -> None:
        """Count the rows of `FRAME_ROW` of the next ticks."""
        rows = np.frombuffer(table, FRAME_ROW_TYPE)
        rows = rows[rows["tick"] >= 0]
        if not len(rows):
            return
        first_tick, joints = self._messages.rows, self._plant.size
        cells = (rows["tick"] - first_tick) * joints + rows["sender"]
        count = (rows["tick"][-1] + 1 - first_tick) * joints
        self._messages.append(np.bincount(cells, minlength=count).reshape(-1, joints))
        self._bytes.append(np.bincount(cells, rows["size"], count).reshape(-1, joints))
        for _, sender, _, identifier, size, data in FRAME_ROW.iter_unpack(_samples(rows).tobytes()):
            self._identifiers.add(sender, (UserFrame(identifier, data[:size], 0),))

    def _election_traffic(
        self, arrays: dict[str, Any], messages: Integers, sizes: Integers
    ) -> Integers:
        """Sum the frames of each election's rounds, as `ElectionTrafficBuilder` does."""
        votes = (arrays["epoch"] >= 0) & (arrays["round"] < self._scenario.election.rounds)
        epochs = arrays["epoch"][votes]
        totals = np.zeros((epochs.max(initial=-1) + 1, 2 * len(self._scenario.legs)), np.int64)
        legs = np.nonzero(votes)[1] // len(self._scenario.legs[0])
        for column, values in enumerate((messages, sizes)):
            np.add.at(totals, (epochs, 2 * legs + column), values[votes])
        return totals


def _samples(rows: NDArray[Any]) -> NDArray[Any]:
    """Keep each sender's first frame of an identifier, and the first with other data."""
    keys = rows["sender"] << 32 | rows["identifier"]
    _, firsts, groups = np.unique(keys, return_index=True, return_inverse=True)
    first = rows[firsts[groups]]
    differs = (rows["size"] != first["size"]) | (rows["data"] != first["data"]).any(axis=1)
    others = np.flatnonzero(differs)[np.unique(keys[differs], return_index=True)[1]]
    return rows[np.union1d(firsts, others)]
