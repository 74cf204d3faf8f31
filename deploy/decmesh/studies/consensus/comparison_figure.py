"""The figure that compares protocols, buses and delays.

Each variant is a line, for each R. The horizontal axis is the number of boards, the loss or R,
whichever has the most values. The graph and the remaining settings select the column.
"""

from collections.abc import Sequence
from math import nan
from pathlib import Path

from matplotlib import style
from matplotlib.figure import Figure

from decmesh.plots.figures import STYLE
from decmesh.studies.consensus.quantity_figure import (
    LATENCY,
    NEVER_AGREED,
    NONE,
    ROUNDS,
    SEVERAL,
    Layout,
    Quantity,
    failure,
    network_title,
    occurring,
    quantity_figure,
    varied_settings,
)
from decmesh.studies.consensus.run import ConsensusRow, agreed_rounds
from decmesh.studies.consensus.table import variant_columns
from decmesh.studies.figure_files import save_figure

AGREEMENT = Quantity("Rounds to agreement", agreed_rounds)
DECISION = Quantity("Time to decision\n(simulated ms)", lambda row: row.decision_ms)
BYTES = Quantity("kB per election", lambda row: (row.bytes_per_election or nan) / 1e3)
UNAGREED = Quantity("No agreement by R", lambda row: 1.0 - row.agreed_in_rounds, is_fraction=True)
WRONG = failure("Wrong winner", lambda row: row.wrong_winner)
FAULTED = failure("Faulted", lambda row: row.faulted_epochs)


def comparison_figure(rows: Sequence[ConsensusRow], stem: Path) -> list[Path]:
    """Draw the comparison and return its files. Raises OSError."""
    with style.context(["default", STYLE]):
        return save_figure(comparison_drawing(rows), stem)


def comparison_drawing(rows: Sequence[ConsensusRow]) -> Figure:
    """Draw all panels. The caller must have activated the plot style."""
    x, others = varied_settings(rows)
    layout = Layout(
        x,
        column=[network_title, *(setting.describe for setting in others if setting is not ROUNDS)],
        line=[*variant_columns(rows).values(), *([ROUNDS.describe] if ROUNDS in others else [])],
    )
    coverage = "Rounds and latency cover only those that did."
    return quantity_figure(rows, layout, _quantities(rows), coverage)


def _quantities(rows: Sequence[ConsensusRow]) -> list[Quantity]:
    """Select the rows of panels. Buses and delays alone change little but the latency."""
    if "protocol" in variant_columns(rows):
        failures = occurring((WRONG, FAULTED), rows)
        return [AGREEMENT, LATENCY, DECISION, BYTES, UNAGREED, SEVERAL, NONE, *failures]
    return [LATENCY, *occurring((SEVERAL, NONE, NEVER_AGREED), rows)]
