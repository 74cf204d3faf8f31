"""Fault parameters of a link, as `[[link]]` tables and `faults` events specify them."""

from typing import Annotated

from pydantic import BaseModel, ConfigDict, Field

Probability = Annotated[float, Field(ge=0, le=1)]
Milliseconds = Annotated[float, Field(ge=0, le=100_000)]
LINK_PATTERN = r"^(all|[a-z][a-z0-9_]*(-[a-z0-9_]+)+)$"
LinkName = Annotated[str, Field(pattern=LINK_PATTERN)]


class LinkFaultTable(BaseModel):
    """Fault parameters of a link. Omitted keys keep their current values."""

    model_config = ConfigDict(extra="forbid", strict=True, frozen=True)

    loss: Probability | None = None
    """Probability that a frame is lost."""
    burst_start: Probability | None = None
    """Probability per frame that a burst begins."""
    burst_end: Probability | None = None
    """Probability per frame that a burst ends."""
    burst_loss: Probability | None = None
    """Probability that a frame is lost in a burst."""
    delay_ms: Milliseconds | None = None
    """Fixed delay of every frame."""
    jitter_ms: Milliseconds | None = None
    """Maximum additional delay per frame (uniform)."""
    duplicate: Probability | None = None
    """Probability that a frame is duplicated."""
    reorder: Probability | None = None
    """Probability that a frame is delayed by one more tick and arrives after its successor."""
    corrupt: Probability | None = None
    """Probability that a frame is corrupted."""


class InitialLinkFaultTable(LinkFaultTable):
    """Link faults that apply from the start of the run.

    By default a link has no faults: burst_end and burst_loss are 1, all other values 0.
    """

    link: LinkName = "all"
    """The link's two joints, e.g. knee-hip, or all."""
    one_way: bool = False
    """Affect only frames sent from the first joint to the second."""
