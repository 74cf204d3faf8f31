"""Status replies for testing their readers."""

from typing import Any

from msgspec.structs import replace

from plant_server.session.status import status
from plant_server.session.watch import PlantWatch
from protocol.wire.status import BoardStatus, LinkStatus, RobotStatus
from tests.plant_server.plant import JOINTS, plant


def robot_status(**changes: Any) -> RobotStatus:
    """Return the status of a plant with ankle, knee and hip before its first tick, with changes."""
    return replace(status(plant(), PlantWatch(list(JOINTS))), **changes)


def board_status(joint: str, **changes: Any) -> BoardStatus:
    """Return the status of a board that has sent no torque, with changes."""
    return replace(robot_status().boards[0], joint=joint, **changes)


def link_status(sender: str, receiver: str, **changes: Any) -> LinkStatus:
    """Return the status of an unused link without faults, with changes."""
    return replace(LinkStatus(sender, receiver, faults={}, one_way=False, consumed=0), **changes)
