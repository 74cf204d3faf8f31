"""The example projects that `decmesh firmware --template` writes."""

from pathlib import Path

from module_agent.mcu.compiler import CXX_SUFFIXES
from module_agent.step.build import SUPPORT

TWO_LEGS = "minimal for two legs"
SERVO = "servo"
NETWORK, NETWORK_TWO_LEGS = "network", "network for two legs"
FOR_TWO_LEGS = {"minimal": TWO_LEGS, NETWORK: NETWORK_TWO_LEGS}
"""The variant that `--legs 2` selects, for each firmware that has one."""
NETWORK_SOURCES = ("network/board.c", "network/frames.c", "network/frames.h", "decmesh.h")
TEMPLATES = {
    SERVO: ("servo/servo.c", "servo/robot.toml", "decmesh_servo.h", "decmesh.h"),
    "minimal": ("minimal/board.c", "minimal/robot.toml", "decmesh.h"),
    TWO_LEGS: ("two_legs/board.c", "two_legs/robot.toml", "decmesh.h"),
    NETWORK: (*NETWORK_SOURCES, "minimal/robot.toml", "network/ring.toml"),
    NETWORK_TWO_LEGS: (*NETWORK_SOURCES, "two_legs/robot.toml", "network/ring.toml"),
    "interrupts": (
        "minimal/board.c",
        "interrupts/main.c",
        "interrupts/robot.toml",
        "port/startup.c",
        "port/chip.ld",
        "decmesh.h",
        "decmesh_chip.h",
    ),
    "serial": (
        "minimal/board.c",
        "serial/serial.c",
        "serial/uart.c",
        "serial/main.c",
        "serial/robot.toml",
        "serial/decmesh_serial.h",
        "port/startup.c",
        "port/chip.ld",
        "decmesh.h",
        "decmesh_chip.h",
    ),
}
"""The files of each template, relative to `SUPPORT`. They are written side by side."""
STM32F405_MEMORY = {
    b"at the addresses of an STM32.": b"of an STM32F405RG, without its CCM.",
    b"LENGTH = 2M": b"LENGTH = 1024K",
    b"LENGTH = 1M": b"LENGTH = 128K",
}
"""The changes to the emulator's linker script for the chip of the template `serial`."""
CLOCK_COMMENT = (
    "# clock.counts_from_boot = true  # The tick restarts when the board is plugged in.\n"
)
"""A line for each board that agrees on time. The key is off, because it can make elections
inconclusive."""
CLASSICAL_CAN = {
    CLOCK_COMMENT.encode(): b"",
    b"a CAN-FD bus": b"classical CAN",
    b'kind = "can-fd"': b'kind = "can"  # At 1 Mbit/s, unless you set bit_rate.',
    b"ready_ms = 0.4": b"ready_ms = 0.2",
    b'source = "board.c"': b'source = ["board.c", "frames.c"]',
}
"""The changes to the robots of `minimal` for the template `network`."""
BUS_PER_LEG = {b"[bus]\n": b'[bus]\nper = "limb"  # A bus for each leg.\n'}
CHANGES = {
    "serial": ("chip.ld", STM32F405_MEMORY),
    NETWORK: ("robot.toml", CLASSICAL_CAN),
    NETWORK_TWO_LEGS: ("robot.toml", CLASSICAL_CAN | BUS_PER_LEG),
}
"""The file that a template shares with another, and the replacements that adapt it."""
HEADER_NAMES = (b"decmesh.h", b"decmesh_chip.h")


def write_template(name: str, folder: Path) -> None:
    """Copy a template into a new or empty folder. Raises OSError."""
    folder.mkdir(exist_ok=True)
    for file in map(SUPPORT.joinpath, TEMPLATES[name]):
        (folder / file.name).write_bytes(file.read_bytes())
    if name in CHANGES:
        file_name, changes = CHANGES[name]
        content = (folder / file_name).read_bytes()
        for old, new in changes.items():
            content = content.replace(old, new)
        (folder / file_name).write_bytes(content)


def with_clock_comments(name: str, scenario_text: str) -> str:
    """Add `CLOCK_COMMENT` to each board of a scenario, if the template agrees on time."""
    if "minimal/board.c" not in TEMPLATES[name]:
        return scenario_text
    head, *boards = scenario_text.split(header := "\n[[board]]\n")
    return header.join([head, *map(_with_clock_comment, boards)])


def _with_clock_comment(board_text: str) -> str:
    if "counts_from_boot" in board_text:
        return board_text
    # TOML does not allow a dotted key beside a table of the same name.
    if (table := "[board.clock]\n") in board_text:
        return board_text.replace(table, table + CLOCK_COMMENT.replace("clock.", ""))
    return CLOCK_COMMENT + board_text


def missing_file(name: str, folder: Path) -> str | None:
    """Return a file of a template that the folder lacks, or None if it has all of them."""
    names = (Path(file).name for file in TEMPLATES[name])
    return next((file for file in names if not (folder / file).is_file()), None)


def has_step_sources(folder: Path) -> bool:
    """Return whether a folder has code that uses the headers of a step board. Raises OSError."""
    suffixes = (".c", ".h", ".hpp", *CXX_SUFFIXES)
    files = (file for file in folder.glob("*") if file.suffix in suffixes)
    contents = (file.read_bytes() for file in files if file.is_file())
    if any(folder.glob("*.ino")):  # The build explains how to convert a sketch.
        return True
    return any(header in content for content in contents for header in HEADER_NAMES)
