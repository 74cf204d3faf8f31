"""The rows of `exact.csv`: one for each network, protocol, R, loss and outcome.

A limited search must not pass for a proof. Its rows therefore never contain `never`, and the
columns with the plain names hold the pessimistic end of each interval.
"""

from typing import NamedTuple

CSV = "exact.csv"
NEVER = "never"


class ExactRow(NamedTuple):
    """How often an election has one failing outcome."""

    graph: str
    boards: int
    protocol: str
    rounds: int
    loss: float
    burst_ms: float | None
    """The mean length of a burst; None for independent losses."""
    outcome: str
    """`several winners`, `no winner` or `no agreement`."""
    never: bool
    """Whether the search was complete and no pattern has the outcome, with or without a tie."""
    fewest_lost: int | str
    """The fewest lost frames that cause the outcome, `never`, or `not with up to K`."""
    fewest_lost_if_tied: int | str
    """The same if all urgencies are equal."""
    probability: float
    """Per election, if all orders of urgency are equally likely. An upper bound if limited."""
    probability_min: float
    """The lower bound. It equals `probability` after a complete search."""
    worst_order: float
    """Like `probability`, for the order of urgencies in which it is largest."""
    worst_order_min: float
    period_s: float
    """The election period that `mtbf_s` assumes."""
    mtbf_s: float | None
    """Mean time between failures, `period_s / probability`; None if the probability is zero."""
    frames: int
    """The frames of one election."""
    searched_losses: int
    """Patterns with up to so many lost frames were tried. It equals `frames` if all were."""
