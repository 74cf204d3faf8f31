"""The fault models and the timeouts of a board's incoming links."""

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.links.neighbour_timeout import NeighbourTimeout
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
    "BoardLink",
    "FrameDelivery",
    "LinkModel",
    "link_models",
]


class BoardLink(LinkModel):
    """The model of a link that ends at a board, and the board's timeout for its sender."""

    def __init__(self, config: BoardConfig, link: int) -> None:
        sender, faults = config.neighbours[link], config.standing_links[link]
        super().__init__(
            seed=config.seed, sender=sender, receiver=config.index, initial_faults=faults
        )
        ticks, is_socket = config.neighbour_timeout_ticks, sender in config.sockets
        self.timeout = NeighbourTimeout(ticks, is_socket=is_socket) if ticks else None


def link_models(config: BoardConfig) -> list[LinkModel]:
    """Return the model of the link from each of a board's neighbours."""
    return [BoardLink(config, link) for link in range(len(config.neighbours))]
