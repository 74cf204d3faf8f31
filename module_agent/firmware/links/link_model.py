"""The fault models of a board's incoming links."""

from module_agent.firmware.config import BoardConfig
from protocol.robot.link_faults import (
    BIT,
    BURST,
    BURST_LOSS,
    CORRUPT,
    DUPLICATE,
    DUPLICATE_JITTER,
    JITTER,
    LOSS,
    LOST,
    ON_TIME,
    PURPOSES_PER_FRAME,
    REORDER,
    FrameDelivery,
    LinkModel,
)

__all__ = [
    "BIT",
    "BURST",
    "BURST_LOSS",
    "CORRUPT",
    "DUPLICATE",
    "DUPLICATE_JITTER",
    "JITTER",
    "LOSS",
    "LOST",
    "ON_TIME",
    "PURPOSES_PER_FRAME",
    "REORDER",
    "FrameDelivery",
    "LinkModel",
    "link_models",
]


def link_models(config: BoardConfig) -> list[LinkModel]:
    """Return the model of the link from each of a board's neighbours."""
    return [
        LinkModel(seed=config.seed, sender=sender, receiver=config.index, initial_faults=faults)
        for sender, faults in zip(config.neighbours, config.standing_links, strict=True)
    ]
