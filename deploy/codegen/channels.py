"""The channels of `run.mcap`, from the schemas that it carries."""

from decmesh.recording.mcap.channels import channels as channels_of
from deploy.codegen.markdown import table
from protocol.robot.structure import in_line

JOINTS, NEAR = ["knee", "hip"], in_line(2).near
"""Stand for any two neighbours; only the channels of the first are listed."""


def channels() -> str:
    """Give every channel of a run in lockstep, and what differs in realtime."""
    lockstep = channels_of(JOINTS, NEAR, emulated={0})
    realtime = channels_of(JOINTS, NEAR, in_realtime=True)
    both = {topic for topic in lockstep if realtime.get(topic) is lockstep[topic]}
    found = [(topic, "" if topic in both else "lockstep", lockstep[topic]) for topic in lockstep]
    found += [(topic, "realtime", realtime[topic]) for topic in realtime if topic not in both]
    rows = [
        (f"`{topic}`", mode, kind.about, ", ".join(f"`{field}`" for field in kind.fields))
        for topic, mode, kind in found
        if not topic.startswith(f"/{JOINTS[1]}/")
    ]
    return table(("channel", "mode", "content", "fields"), rows)
