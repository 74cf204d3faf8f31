"""Realtime columns that show when each board responded and which neighbours it received from."""

from collections.abc import Sequence

import numpy as np

from decmesh.tabular.columns import Integers
from protocol.wire.frames import TorqueFrame

RECEIPT_FIELDS = ("fresh", "receipts")
LINKS_MAX = 63


def receipt_columns(
    answers: Sequence[Sequence[TorqueFrame]], previous: Sequence[TorqueFrame]
) -> dict[str, Integers]:
    """Return `Trajectory.fresh` and `receipts`; `previous` are the frames of the tick before."""
    ticks = np.array([[frame.tick for frame in frames] for frames in (previous, *answers)])
    receipts = [[_receipt(frame) for frame in frames] for frames in answers]
    return {"fresh": (ticks[1:] != ticks[:-1]).astype(np.int64), "receipts": np.array(receipts)}


def _receipt(frame: TorqueFrame) -> int:
    return sum(1 << i for i, link in enumerate(frame.links[:LINKS_MAX]) if link.heard_mask)
