"""Labels for the delivery status of a frame, shared by charts and tables."""

from decmesh.recording.delivery_status import FrameFate

LABELS = {FrameFate.HEARD: "on time", FrameFate.NOBODY: "no receiver"}


def delivery_label(fate: FrameFate) -> str:
    """Return the label shown in the report."""
    return LABELS.get(fate, fate.name.lower())
