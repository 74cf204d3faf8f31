"""The DBC file of the template `network`. Its signals are those of `SIGNALS` in frames.c."""

import re
from collections.abc import Iterator
from pathlib import Path

from decmesh.cli.terminal import log
from decmesh.failure import writing
from decmesh.recording.can.dbc import NAME_LENGTH_MAX, NO_NODE, Message, Signal, database_text
from decmesh.recording.can.identifiers import EXTENDED_BASE
from decmesh.user_files.atomic_file import atomic_text
from decmesh.user_files.kept_files import keeping_files
from plant_server.bus.scheduler import BACKGROUND_BYTES
from protocol.robot.scenario import Scenario
from protocol.wire.user_frames import STANDARD_ID_MAX

DBC_FILE = "board.dbc"
ID_BASE = "id_base"
"""The parameter that frames.c adds to each identifier."""
ID_BITS = 12
"""The bits of kind, origin and sender."""
BACKGROUND = Message(0, "background", BACKGROUND_BYTES)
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
    messages = [_message(scenario, *key) for key in template_frames(scenario)]
    nodes = [scenario.joints[board] for chain in _chains(scenario) for board in chain]
    bus = scenario.bus
    if bus is None or not bus.is_can:
        return database_text(nodes, messages, COMMENT, extended=False, fd=False)
    if bus.background_load:
        messages.insert(0, BACKGROUND)
    fd = bus.kind == "can-fd"
    return database_text(nodes, messages, COMMENT, extended=bus.extended_ids, fd=fd)


def template_frames(scenario: Scenario) -> Iterator[tuple[int, int, int]]:
    """Yield the kind, origin and sender of each possible frame. An addressee forwards nothing."""
    for chain in _chains(scenario):
        yield from ((VOTE, board, board) for board in chain)
        origins = [(POSTURE, board) for board in chain[1:]]
        for kind, origin in origins + [(ROLL, chain[-1])] * scenario.has_two_legs:
            yield from ((kind, origin, sender) for sender in chain if sender != origin - 1)


def frame_identifier(kind: int, origin: int, sender: int) -> int:
    """Return a frame's identifier without `ID_BASE`."""
    return kind << 8 | origin << 4 | sender


def frame_bytes(kind: int) -> int:
    """Return the size of a frame's data."""
    return sum(signal.bits for signal in (TICK, *SIGNALS[kind])) // 8


def refit_dbc(folder: Path, scenario: Scenario, out_folder: Path) -> None:
    """Write another DBC file if the template's no longer matches the bus. Raises `FailedError`.

    The file in `folder` is never replaced, because the user may have edited its signals.
    """
    path, new_path, bus = folder / DBC_FILE, out_folder / DBC_FILE, scenario.bus
    try:
        text = path.read_text(encoding="latin-1")
    except OSError:
        return
    if COMMENT not in text or bus is None or not bus.is_can or not scenario.has_step_boards:
        return
    base = _id_base(scenario, 0)
    if base > STANDARD_ID_MAX and not bus.extended_ids:
        log(f"{ID_BASE} = {base:#x} exceeds the bus's 11 bits; remove it from [board.params]")
        return
    fitted = template_dbc(scenario)
    if _described_bus(fitted) == _described_bus(text):
        return
    if new_path.resolve() == path.resolve():
        log(f"{path} describes another bus; choose another --out to get a file for this one")
        return
    with writing(out_folder, "--out"), keeping_files(out_folder, log):
        out_folder.mkdir(parents=True, exist_ok=True)
        with atomic_text(new_path) as file:
            file.write(fitted)
    log(f"{path} describes another bus; wrote {new_path} with the template's signals for this one")
    if bus.extended_ids and base <= STANDARD_ID_MAX:
        log(
            "cantools decode needs 29-bit identifiers above 0x7FF;"
            f" set {ID_BASE} = {EXTENDED_BASE:#x} in each [board.params],"
            " or write the template anew if your frames.c lacks that parameter"
        )


def _described_bus(text: str) -> tuple[bool, bool, set[int]]:
    """Return what the bus determines in a DBC file, whatever its signals are.

    That is CAN-FD, background traffic, and the identifiers' upper bits with the flag for 29 bits.
    """
    messages = re.findall(r"^BO_ (\d{1,10}) (\w+)", text, re.MULTILINE)
    return (
        re.search(r'^BA_ +"BusType" +"CAN FD"', text, re.MULTILINE) is not None,
        any(name == BACKGROUND.name for _, name in messages),
        {int(number) >> ID_BITS for number, name in messages if name != BACKGROUND.name},
    )


def _id_base(scenario: Scenario, board: int) -> int:
    value = dict(scenario.boards[board].params).get(ID_BASE, 0)
    return int(value) if isinstance(value, int | float) else 0


def _chains(scenario: Scenario) -> list[list[int]]:
    chains = scenario.legs if scenario.has_two_legs else [scenario.built_in]
    return [list(chain) for chain in chains]


def _message(scenario: Scenario, kind: int, origin: int, sender: int) -> Message:
    joints = scenario.joints
    identifier = _id_base(scenario, sender) + frame_identifier(kind, origin, sender)
    name = f"{joints[origin]}_{NAMES[kind]}" + f"_via_{joints[sender]}" * (sender != origin)
    if len(name) > NAME_LENGTH_MAX:
        name = f"Board{origin}_{NAMES[kind]}_via_{sender}"
    signals = TICK, *SIGNALS[kind]
    receiver = NO_NODE if kind == VOTE else joints[origin - 1]
    return Message(identifier, name, frame_bytes(kind), joints[sender], receiver, signals)
