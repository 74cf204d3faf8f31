"""The example projects that `decmesh firmware --template` writes."""

from pathlib import Path

from module_agent.mcu.compiler import CXX_SUFFIXES
from module_agent.step.build import SUPPORT

TWO_LEGS = "minimal for two legs"
SERVO = "servo"
TEMPLATES = {
    SERVO: ("servo/servo.c", "servo/robot.toml", "decmesh_servo.h", "decmesh.h"),
    "minimal": ("minimal/board.c", "minimal/robot.toml", "decmesh.h"),
    TWO_LEGS: ("two_legs/board.c", "two_legs/robot.toml", "decmesh.h"),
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
HEADER_NAMES = (b"decmesh.h", b"decmesh_chip.h")


def write_template(name: str, folder: Path) -> None:
    """Copy a template into a new or empty folder. Raises OSError."""
    folder.mkdir(exist_ok=True)
    for file in map(SUPPORT.joinpath, TEMPLATES[name]):
        (folder / file.name).write_bytes(file.read_bytes())
    if name == "serial":
        script = (folder / "chip.ld").read_bytes()
        for emulated, real in STM32F405_MEMORY.items():
            script = script.replace(emulated, real)
        (folder / "chip.ld").write_bytes(script)


def missing_file(name: str, folder: Path) -> str | None:
    """Return a file of a template that the folder lacks, or None if it has all of them."""
    names = (Path(file).name for file in TEMPLATES[name])
    return next((file for file in names if not (folder / file).is_file()), None)


def has_step_sources(folder: Path) -> bool:
    """Return whether a folder has code that uses the headers of a step board. Raises OSError."""
    suffixes = (".c", ".h", ".hpp", *CXX_SUFFIXES)
    files = (file for file in folder.glob("*") if file.suffix in suffixes)
    contents = (file.read_bytes() for file in files if file.is_file())
    return any(header in content for content in contents for header in HEADER_NAMES)
