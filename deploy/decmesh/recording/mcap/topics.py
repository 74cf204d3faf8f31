"""Names of the channels of `run.mcap`."""

from protocol.wire.frames import Report, report_name

SCENARIO, FACTS, PLANT_TICK, PACE = "/scenario", "/facts", "/plant/tick", "/plant/pace"
EPOCH, EVENT, TIMING = "/epoch", "/event", "/timing"
REJECTIONS, OUTCOME = "/refused", "/outcome"
TRANSFORMS, JOINT_STATES, SCENE, LOG = "/tf", "/joint_states", "/scene", "/log"
"""Topics for robotics viewers, with their conventional names."""


def observation(joint: str) -> str:
    """Return the topic of a board's observations."""
    return f"/{joint}/observation"


def torque(joint: str) -> str:
    """Return the topic of a board's torque frames."""
    return f"/{joint}/torque"


def report(joint: str, kind: type[Report]) -> str:
    """Return the topic of one kind of report from a board."""
    return f"/{joint}/{report_name(kind)}"


def link(sender: str, receiver: str) -> str:
    """Return the topic of the frames on a directed link."""
    return f"/{sender}/link/{receiver}"


def iteration(joint: str) -> str:
    """Return the topic of a board's loop iterations in realtime."""
    return f"/{joint}/turn"


def forwarded(joint: str) -> str:
    """Return the topic of the link frames that a board forwards to the plant."""
    return f"/{joint}/heard"
