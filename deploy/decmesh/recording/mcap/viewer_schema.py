"""Schemas of the channels that robotics viewers display without configuration.

Names, fields and units are those that Foxglove publishes
(https://docs.foxglove.dev/docs/visualization/message-schemas). `viewers` produces the messages.
"""

from types import GenericAlias
from typing import Annotated, Any

from decmesh.recording.mcap import topics
from decmesh.recording.mcap.channel import ChannelKind, doc, message_type

UNUSED = list[dict[str, Any]], "required by the schema; always empty"


def _object(**parts: tuple[Any, str]) -> Any:
    """Define an object from the type and description of each field."""
    specs = [
        (name, Annotated[kind, doc(description)]) for name, (kind, description) in parts.items()
    ]
    return message_type("Viewer", *specs)


def _array(**parts: tuple[Any, str]) -> Any:
    return GenericAlias(list, _object(**parts))


TIME = _object(sec=(int, "whole seconds"), nsec=(int, "additional nanoseconds"))
TIMESTAMP = TIME, "simulated time; tick 0 is at 1000 s"
VECTOR = _object(x=(float, "forward, in m"), y=(float, "left, in m"), z=(float, "up, in m"))
ROTATION = _object(**dict.fromkeys("xyzw", (float, "component of a unit quaternion")))
SOLID = {
    "pose": (_object(position=(VECTOR, "centre"), orientation=(ROTATION, "rotation")), "pose"),
    "size": (VECTOR, "extent along each axis"),
    "color": (_object(**dict.fromkeys("rgba", (float, "0 to 1"))), "colour and opacity"),
}
TAPER = dict.fromkeys(("bottom_scale", "top_scale"), (float, "relative width of this end"))
TRANSFORM_LIST = _array(
    timestamp=TIMESTAMP,
    parent_frame_id=(str, "the parent segment or the support"),
    child_frame_id=(str, "the segment; its frame is at its joint, with z along the segment"),
    translation=(VECTOR, "from the parent's joint to this joint"),
    rotation=(ROTATION, "by the joint angle"),
)
JOINT_LIST = _array(
    name=(str, "name of the joint"),
    position=(float, "angle in rad"),
    velocity=(float, "rate in rad/s"),
    effort=(float, "applied torque in N m"),
)
ENTITY_LIST = _array(
    timestamp=TIMESTAMP,
    frame_id=(str, "the frame that it moves with"),
    id=(str, "the segment, with the board at its joint"),
    lifetime=(TIME, "0: until it is replaced"),
    frame_locked=(bool, "true: it moves with its frame"),
    cubes=(_array(**SOLID), "the support"),
    spheres=(_array(**SOLID), "the board and its halo"),
    cylinders=(_array(**SOLID, **TAPER), "the segment"),
    **dict.fromkeys(("metadata", "arrows", "lines", "triangles", "texts", "models"), UNUSED),
)
CHANNELS: dict[str, ChannelKind[Any]] = {
    topics.TRANSFORMS: ChannelKind(
        "foxglove.FrameTransforms",
        "The pose of each segment relative to its parent, at 100 Hz.",
        _object(transforms=(TRANSFORM_LIST, "the support and all segments, from the ground up")),
    ),
    topics.JOINT_STATES: ChannelKind(
        "foxglove.JointStates",
        "Joint angles, rates and torques, at 100 Hz.",
        _object(timestamp=TIMESTAMP, joints=(JOINT_LIST, "from the ground up")),
    ),
    topics.SCENE: ChannelKind(
        "foxglove.SceneUpdate",
        "Segments, and boards coloured by state; a halo marks an enabled board. Sent on change.",
        _object(deletions=UNUSED, entities=(ENTITY_LIST, "the support and all segments")),
    ),
    topics.LOG: ChannelKind(
        "foxglove.Log",
        "Events, failed elections and an early end, as text.",
        _object(
            timestamp=TIMESTAMP,
            level=(int, "2: information, 3: warning, 4: error"),
            message=(str, "the text"),
            name=(str, "the source; always the plant"),
            file=(str, "always empty"),
            line=(int, "always 0"),
        ),
    ),
}
