"""Zenoh key expressions. A board declares only exact keys, so the wiring enforces locality.

`**` does not match a chunk that starts with `@`, so a subscriber to `dec/**` receives only data.
"""

from protocol.wire.frames import VERSION, Report, report_name

ENROL = "dec/@enrol"
"""Independent of version and rig, so that an incompatible board still gets a reply."""
ANY_ENROL = f"{ENROL}/**"
"""The plant's queryable, which matches `ENROL` and the enrolment key of every joint."""
ROBOT_DIGEST = "robot="
"""The start of the selector parameter in which a deployed board sends `Scenario.robot_digest`."""
BUILT_IN = "built-in"
"""The selector parameter with which the built-in board identifies itself when it enrols."""
STAND_BY, EXIT = "stand-by", "exit"
"""The reasons of an End frame on the `unplug` key: wait for a plug, or end the process."""
_PREFIX = f"dec/v{VERSION}"
"""The prefix of this version's keys. Processes of other versions do not receive them."""


def enrol(joint: str) -> str:
    """Return a board's enrolment key. It names the joint so that access can be restricted."""
    return f"{ENROL}/{joint}"


def observation(rig: str, joint: str) -> str:
    """Return the key of the plant's observation for one board, sent every tick."""
    return f"{_PREFIX}/{rig}/plant/{joint}/observation"


def end(rig: str) -> str:
    """Return the key on which the plant announces the end of the run to all boards."""
    return f"{_PREFIX}/{rig}/plant/@end"


def unplug(rig: str, joint: str) -> str:
    """Return the key on which the plant unplugs a board that no launcher can kill."""
    return f"{_PREFIX}/{rig}/plant/{joint}/@unplug"


def control(rig: str) -> str:
    """Return the key for a control client's commands and status queries."""
    return f"{_PREFIX}/{rig}/plant/@ctl"


def status(rig: str) -> str:
    """Return the key for read-only status queries, which may have an empty payload."""
    return f"{_PREFIX}/{rig}/status"


def stalled(rig: str, joint: str) -> str:
    """Return the key on which a board reports a missing neighbour frame to the plant."""
    return f"{_PREFIX}/{rig}/{joint}/@stalled"


def fault(rig: str, joint: str) -> str:
    """Return the key on which a board reports a fault, in the tick in which it occurs."""
    return f"{_PREFIX}/{rig}/{joint}/fault"


def trace(rig: str, joint: str) -> str:
    """Return the key of the traces that a board periodically sends in realtime."""
    return f"{_PREFIX}/{rig}/{joint}/@trace"


def torque(rig: str, joint: str) -> str:
    """Return the key of a board's torque frame, sent to the plant every tick."""
    return f"{_PREFIX}/{rig}/{joint}/torque"


def report(rig: str, joint: str, kind: type[Report]) -> str:
    """Return the key of a periodic report that a board sends only for the recording."""
    return f"{_PREFIX}/{rig}/{joint}/{report_name(kind)}"


def link(rig: str, sender: str, receiver: str) -> str:
    """Return the key of the link frame that a board sends to a neighbour every tick."""
    return f"{_PREFIX}/{rig}/{sender}/link/{receiver}"


def plant_alive(rig: str) -> str:
    """Return the key of the plant's liveliness token."""
    return f"{_PREFIX}/{rig}/plant/@alive"


def alive(rig: str, joint: str, boot: int) -> str:
    """Return the key of a board's token. It holds the boot ID, as tokens have no payload."""
    return f"{_PREFIX}/{rig}/{joint}/@alive/{boot:016x}"


def any_alive(rig: str, joint: str = "*") -> str:
    """Return the pattern for the tokens of all boards, or of all boots of one joint."""
    return f"{_PREFIX}/{rig}/{joint}/@alive/*"


def joint_of(key: str) -> str:
    """Return the joint name in a `stalled`, `fault` or `trace` key."""
    return key.split("/")[-2]


def board_of(alive_key: str) -> tuple[str, int]:
    """Return the joint name and boot ID in an `alive` key."""
    *_, joint, _alive, boot = alive_key.split("/")
    try:
        return joint, int(boot, 16)
    except ValueError:
        return joint, 0  # Not a board's token; no board has boot ID 0.


def robot_digest_of(parameters: str) -> str:
    """Return the robot digest in the selector parameters of an enrolment; "" if there is none."""
    entries = (entry for entry in parameters.split(";") if entry.startswith(ROBOT_DIGEST))
    return next(entries, "").removeprefix(ROBOT_DIGEST)
