"""Upgrade of the notes on traces in a resolved scenario (`.json`).

Up to 0.19.0, `link_schedule` has no `details`, so only their wording identifies these notes.
"""

from msgspec.structs import replace

from protocol.robot.scenario import Scenario

DETAIL_PHRASES = ": the run uses only ", ": changes within ", ", and repeats to fill "


def with_details(stored: Scenario) -> Scenario:
    """Return a stored scenario with the `details` of its link schedule."""
    if (schedule := stored.rig.link_schedule) is None or schedule.details:
        return stored
    details = tuple(
        note for note in schedule.notes if any(phrase in note for phrase in DETAIL_PHRASES)
    )
    rig = replace(stored.rig, link_schedule=replace(schedule, details=details))
    return replace(stored, rig=rig)
