"""The supported processor cores, and the error for firmware that cannot be built or started."""

from importlib.util import find_spec
from typing import Literal

CoreName = Literal["cortex-m4f", "cortex-m7"]

CORE_FLAGS: dict[CoreName, tuple[str, ...]] = {
    "cortex-m4f": ("-mcpu=cortex-m4", "-mfpu=fpv4-sp-d16", "-mfloat-abi=hard", "-mthumb"),
    "cortex-m7": ("-mcpu=cortex-m7", "-mfpu=fpv5-d16", "-mfloat-abi=hard", "-mthumb"),
}
"""The compiler options that select each core. Only the M7 has a double-precision FPU."""

ELF_MAGIC = b"\x7fELF"

MCU_REQUIREMENTS = {"unicorn": "unicorn>=2.1.4", "elftools": "pyelftools>=0.33"}
"""The extra `mcu`, by module name."""


class McuError(ValueError):
    """Firmware cannot be built, loaded or started. The message is one line for the user."""


class BuildResourceError(McuError):
    """A build lacks disk space, memory or a writable folder. Its sources may be correct."""


def require_extra() -> None:
    """Raise `McuError` unless the libraries of the extra `mcu` are installed."""
    missing = [f"'{pin}'" for module, pin in MCU_REQUIREMENTS.items() if find_spec(module) is None]
    if missing:
        raise McuError(
            f"firmware emulation needs the extra [mcu]; install it with: "
            f"pip install {' '.join(missing)}"
        )
