"""Removal of an interrupted tick from a block of the native loop."""

from plant_server.body.foot_state import FootState
from plant_server.body.stance import STANCE_COLUMNS
from plant_server.native.block import Block
from protocol.wire.frames import TorqueFrame

NUMBER_BYTES = 8
FRAME_NUMBERS = TorqueFrame._fields.index("links")


def drop_open_tick(block: Block, links: int) -> None:
    """Keep only the rows of `block.ticks` closed ticks. The robot has `links` directed links."""
    column_bytes, boards = block.ticks * NUMBER_BYTES, block.ticks * block.joints
    block.motion = block.motion[: column_bytes * 3 * block.joints]
    block.frames = block.frames[: column_bytes * FRAME_NUMBERS * block.joints]
    block.foot = block.foot[: column_bytes * len(FootState._fields)]
    block.stance = block.stance[: column_bytes * STANCE_COLUMNS]
    block.answers, block.observations = block.answers[:boards], block.observations[:boards]
    block.links = block.links[: block.ticks * links]
