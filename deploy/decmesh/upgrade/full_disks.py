"""Upgrade of the faults that a full disk has caused.

Up to 0.19.0, these are plain `BoardFault` events, so only their wording identifies them.
"""

from protocol.robot.events import BoardFault, Event, FullDiskFault


def typed_fault(event: Event) -> Event:
    """Return a stored event, as a `FullDiskFault` if it is one."""
    if isinstance(event, BoardFault) and event.text.startswith("full disk: "):
        return FullDiskFault(event.board, event.code, event.text)
    return event
