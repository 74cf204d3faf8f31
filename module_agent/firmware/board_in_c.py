"""The C board (`module_agent/c`) behind the `Firmware` interface.

`board_core` is missing if decmesh was installed without a C compiler.
"""

from collections.abc import Mapping
from typing import NoReturn

from module_agent.firmware.config import BoardConfig
from module_agent.firmware.firmware import Actuation, Firmware
from protocol.robot.states import State
from protocol.wire.frames import ProtocolError, Reason

try:
    from module_agent.firmware.board_core import Core
except ImportError:
    Core = type("Core", (), {"hear": None, "play": None})  # type: ignore[assignment,misc]
    C_AVAILABLE = False
else:
    C_AVAILABLE = True
"""Whether the C extension was built."""

OBSERVATIONS = -1
"""The pseudo link index under which the C code counts rejected observations."""
REASONS = {reason: number for number, reason in enumerate(Reason)}


class BoardInC(Core, Firmware):
    """A board whose per-tick methods are implemented in C."""

    receive = Core.hear  # type: ignore[assignment]  # The C method takes no keywords.
    run_tick = Core.play

    def __init__(
        self, config: BoardConfig, run_id: int, incarnation: int, input_types: object = None
    ) -> None:
        """Raise ValueError, naming the cause, if the C board rejects the configuration.

        It rejects custom parts without `input_types`, which only `CallingBoard` passes.
        """
        super().__init__(config, run_id=run_id, incarnation=incarnation)
        self._begin(config.file, run_id, incarnation, Actuation, State, input_types)

    def _reject(self, payload: bytes) -> NoReturn:
        """Raise the exception for an observation that the C code rejected. Called from C."""
        self.decode_next(payload)
        raise ProtocolError(Reason.MALFORMED, "not an observation")

    def count_rejected(self, reason: Reason, *, link: int | None = None, frames: int = 1) -> None:
        """Count rejected frames of a link, or rejected observations if `link` is None."""
        self._refuse(OBSERVATIONS if link is None else link, REASONS[reason], frames)

    def rejection_counts(self, link: int | None = None) -> Mapping[Reason, int]:
        """Return the rejection counts of a link, or of observations if `link` is None."""
        counts = self._refused(OBSERVATIONS if link is None else link)
        return dict(zip(Reason, counts, strict=True))
