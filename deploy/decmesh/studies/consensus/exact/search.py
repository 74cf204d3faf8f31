"""Search all patterns of lost frames and all orders of urgencies of one election."""

from collections.abc import Callable, Sequence

from decmesh.studies.consensus.case import ConsensusCase
from decmesh.studies.consensus.exact.results import ExactResult


def check_size(case: ConsensusCase, *, bursts: bool = False) -> None:
    """Raise ValueError at once if a case is too large even for a bounded search."""
    raise NotImplementedError


def search(
    case: ConsensusCase,
    losses: Sequence[float],
    *,
    burst_ticks: float | None = None,
    advance: Callable[[float], None] = lambda _share: None,
) -> ExactResult:
    """Search one case, and return its probabilities at each mean loss.

    `advance` receives shares of the work, which add up to 1. Raises ValueError if the case is too
    large or its rule cannot be searched, and `ProtocolFailedError` if the rule fails.
    """
    raise NotImplementedError
