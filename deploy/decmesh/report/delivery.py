"""Labels for the delivery status of a frame, shared by charts and tables."""

from decmesh.recording.delivery_status import DeliveryStatus

LABELS = {DeliveryStatus.HEARD: "on time", DeliveryStatus.NOBODY: "no receiver"}


def delivery_label(delivery: DeliveryStatus) -> str:
    """Return the label shown in the report."""
    return LABELS.get(delivery, delivery.name.lower())
