"""The DBC file of the template `network`. Its signals are those of `SIGNALS` in frames.c."""

from collections.abc import Iterator

from decmesh.recording.can.dbc import NAME_LENGTH_MAX, NO_NODE, Message, Signal, database_text
from protocol.robot.scenario import Scenario

VOTE, POSTURE, ROLL = 1, 2, 3
NAMES = {VOTE: "vote", POSTURE: "posture", ROLL: "roll"}
SIGNALS = {
    VOTE: (Signal("urgency", 24, "signed", "rad", scale=1e-6), Signal("candidate", 8, "signed")),
    POSTURE: (
        Signal("below_rad", 15, "signed", "rad", scale=1e-4),
        Signal("below_rad_s", 13, "signed", "rad/s", scale=2e-3),
        Signal("sway_rad", 15, "signed", "rad", scale=1e-4),
        Signal("sway_rad_s", 13, "signed", "rad/s", scale=2e-3),
    ),
    ROLL: (
        Signal("roll_rad", 16, "signed", "rad", scale=2e-5),
        Signal("roll_rad_s", 16, "signed", "rad/s", scale=2e-4),
    ),
}
TICK = Signal("tick", 8)
COMMENT = (
    "The frames of frames.c. An identifier's hex digits are kind, origin and sender. tick has the"
    " lowest 8 bits of the tick in which the origin computed the values."
)


def template_dbc(scenario: Scenario) -> str:
    """Describe every frame that the template's boards can send or forward on a robot."""
    chains = scenario.legs if scenario.has_two_legs else [scenario.built_in]
    messages = [
        _message(scenario, *key)
        for chain in chains
        for key in _frames(list(chain), has_roll=scenario.has_two_legs)
    ]
    nodes = [scenario.joints[board] for chain in chains for board in chain]
    return database_text(nodes, messages, COMMENT, "StandardCAN")


def _frames(chain: list[int], *, has_roll: bool) -> Iterator[tuple[int, int, int]]:
    """Yield the kind, origin and sender of each frame. An addressee forwards nothing."""
    yield from ((VOTE, board, board) for board in chain)
    origins = [(POSTURE, board) for board in chain[1:]] + [(ROLL, chain[-1])] * has_roll
    for kind, origin in origins:
        yield from ((kind, origin, sender) for sender in chain if sender != origin - 1)


def _message(scenario: Scenario, kind: int, origin: int, sender: int) -> Message:
    joints, identifier = scenario.joints, kind << 8 | origin << 4 | sender
    name = f"{joints[origin]}_{NAMES[kind]}" + f"_via_{joints[sender]}" * (sender != origin)
    if len(name) > NAME_LENGTH_MAX:
        name = f"Board{origin}_{NAMES[kind]}_via_{sender}"
    signals = TICK, *SIGNALS[kind]
    receiver = NO_NODE if kind == VOTE else joints[origin - 1]
    size_bytes = sum(signal.bits for signal in signals) // 8
    return Message(identifier, name, size_bytes, joints[sender], receiver, signals)
