"""The table of the channels in `run.mcap`, generated from their schemas."""

from decmesh.recording.mcap.channels import channels as channels_of
from deploy.codegen.markdown import table
from protocol.robot.structure import in_line

JOINTS, ADJACENCY = ["knee", "hip"], in_line(2).adjacency
"""Two example neighbours. Only the channels of the first are listed."""


def channels() -> str:
    """Return the table of all channels, marking those that exist in only one mode."""
    lockstep = channels_of(JOINTS, ADJACENCY, emulated={0})
    realtime = channels_of(JOINTS, ADJACENCY, in_realtime=True)
    both = {topic for topic in lockstep if realtime.get(topic) is lockstep[topic]}
    entries = [(topic, "" if topic in both else "lockstep", lockstep[topic]) for topic in lockstep]
    entries += [(topic, "realtime", realtime[topic]) for topic in realtime if topic not in both]
    rows = [
        (f"`{topic}`", mode, kind.description, ", ".join(f"`{field}`" for field in kind.fields))
        for topic, mode, kind in entries
        if not topic.startswith(f"/{JOINTS[1]}/")
    ]
    return table(("channel", "mode", "content", "fields"), rows)
