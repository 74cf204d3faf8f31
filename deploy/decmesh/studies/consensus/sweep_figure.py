"""The panels of a sweep of rounds under loss, which show where failures fall below 1 in 1,000.

Failed elections have a logarithmic axis. It has no zero, so a sample without failures has no
marker, and its confidence interval starts at the lower end of the axis.
"""

from collections.abc import Sequence
from math import nan

from decmesh.studies.consensus.flat_panels import flat_caption
from decmesh.studies.consensus.quantity_figure import (
    FAILED,
    SEVERAL,
    WALL,
    Layout,
    Quantity,
    sweeps_rounds,
)
from decmesh.studies.consensus.rates import Rate
from decmesh.studies.consensus.run import ConsensusRow

RATE_FLOOR = 1e-5


def is_lossy_sweep(rows: Sequence[ConsensusRow]) -> bool:
    """Return whether R is swept, and elections can fail by loss."""
    return sweeps_rounds(rows) and any(r.loss and (r.failed or r.failed_exact) for r in rows)


def sweep_quantities(
    rows: Sequence[ConsensusRow], layout: Layout
) -> tuple[list[Quantity], list[str]]:
    """Return the rows of panels, and the caption that replaces a flat one."""
    floor = min(RATE_FLOOR, 0.1 / max(row.epochs for row in rows))  # Below a single failure.

    def failed(row: ConsensusRow) -> Rate:
        rate = row.failed_rate
        return rate._replace(value=rate.value or nan, low=max(rate.low, floor))

    # A line to an exact zero would fall at once, and so cross the goal too early.
    quantities = [
        FAILED._replace(value=failed, exact=lambda row: row.failed_exact or None, log_floor=floor)
    ]
    if not (caption := flat_caption(SEVERAL, rows, layout.line_label)):
        quantities.append(SEVERAL)
    if any(row.has_wall_time for row in rows):
        quantities.append(WALL)
    return quantities, [caption] if caption else []
