"""The limit on wireless neighbours: an observation lists all of them, and must fit into a frame."""

from protocol.robot.scenario import Scenario, ScenarioError
from protocol.wire.frames import FRAME_BYTES_MAX

_HEAD_BYTES, _NEIGHBOUR_BYTES = 102, 8
"""Sizes of an observation without a command, and of a roster entry with a five-byte tick."""
RADIO_NEIGHBOURS_MAX = (FRAME_BYTES_MAX - _HEAD_BYTES) // _NEIGHBOUR_BYTES
_SHORT_TICKS_MAX = 2**16
"""Above this tick, the observation's own tick also takes five bytes and displaces one entry."""


def check_radio_range(scenario: Scenario) -> None:
    """Raise `ScenarioError` if a board has more neighbours than its observation can list."""
    limit = RADIO_NEIGHBOURS_MAX - (scenario.run.ticks > _SHORT_TICKS_MAX)
    for joint, others in zip(scenario.joints, scenario.adjacency, strict=True):
        if len(others) > limit:
            raise ScenarioError(
                f"election.range: {joint} has {len(others)} boards in range, above the limit of"
                f" {limit}; reduce the range"
            )
