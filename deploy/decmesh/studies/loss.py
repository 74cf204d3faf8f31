"""The loss study: what random loss on every link does to agreement and to balance.

It is a study like any other (`decmesh.studies.study`), of the paper's experiment over the loss
and the number R of consensus rounds, with a table and a figure of its own.

Balance has two figures. `standing_deg` is how far from upright the body is once it has risen; it
says whether the robot still does its work. `astray_deg` is how far the motion is from the one
without loss; it says whether loss is felt at all.
"""

from collections.abc import Iterable, Sequence
from itertools import product

from decmesh.studies.study.design import Point
from decmesh.studies.study.groups import StudyGroup, grouped
from decmesh.studies.study.run import Row

SCENARIO = "paper"
LOSS, ROUNDS = "link.loss", "election.rounds"
LOSSES = ("0", "0.05", "0.1", "0.2", "0.3", "0.4", "0.5")
NUMBERS_OF_ROUNDS = ("2", "3", "5", "8")
SETTLING = "TS_settling_band_s"
"""Of the top board's variable."""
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
    """Each loss with each R."""
    return [{LOSS: loss, ROUNDS: each} for loss, each in product(losses, rounds)]


def summed_up(rows: Iterable[Row]) -> list[StudyGroup]:
    """All seeds of each loss and R together."""
    return grouped(rows, (LOSS, ROUNDS), MEASURED)
