"""The loss study: the effect of random frame loss on every link on agreement and balance.

This is an ordinary study (`decmesh.studies.study`) with its own table and figure. It runs the
paper's experiment over the loss and the number R of consensus rounds.

Balance has two measures. `standing_deg` is the deviation from upright after the body has risen, and
shows whether the robot still does its task. `astray_deg` is the deviation from the loss-free
motion, and shows whether the loss has any effect at all.
"""

from collections.abc import Iterable, Sequence
from itertools import product

from decmesh.studies.study.design import Point
from decmesh.studies.study.groups import StudyGroup, grouped
from decmesh.studies.study.task import Row

SCENARIO = "paper"
LOSS, ROUNDS = "link.loss", "election.rounds"
LOSSES = ("0", "0.05", "0.1", "0.2", "0.3", "0.4", "0.5")
NUMBERS_OF_ROUNDS = ("2", "3", "5", "8")
SETTLING = "TS_settling_band_s"
"""The settling time of the top board's controlled variable."""
MEASURED = (
    "several_enabled",
    "agreed",
    "standing_deg",
    "astray_deg",
    SETTLING,
    "holding",
    "extrapolating",
    "reckoning",
)


def points(
    losses: Sequence[str] = LOSSES, rounds: Sequence[str] = NUMBERS_OF_ROUNDS
) -> list[Point]:
    """Return every combination of loss and R."""
    return [{LOSS: loss, ROUNDS: count} for loss, count in product(losses, rounds)]


def loss_groups(rows: Iterable[Row]) -> list[StudyGroup]:
    """Summarise the seeds of each combination of loss and R."""
    return grouped(rows, (LOSS, ROUNDS), MEASURED)
