"""The progress of a start, for a launcher that has started the boards itself.

Each board reports a long wait, but cannot tell a slow start from a failed one. The launcher can,
because the plant sends it the boards that it still awaits. It therefore shows one count, and holds
the boards' reports back. If the start stalls, it names the awaited boards with their reports.

The caller supplies the time, without suspensions.
"""

from collections.abc import Callable, Iterator, Sequence

from protocol.process.credentials import likely_cause
from protocol.process.start_hints import AWAITS_BOARDS, AWAITS_PLANT, JSON_PROGRAM_HINT
from protocol.process.stop_signals import RESTARTING
from protocol.robot.scenario import Scenario
from protocol.wire.wiring import rig_of

SLOW_AFTER_S = 2.0
"""Without a display, the count is logged once, and only for a start that takes longer."""
STALL_AFTER_S, STALL_PER_BOARD_S = 5.0, 0.5
"""The boards import at the same time, so on a single core none enrols until nearly all can."""
EXPLAINED_MAX = 5
"""The number of awaited boards that get their own line."""


class StartProgress:
    """The boards that a plant awaits before its first tick.

    `show` displays one line, which an empty one removes. `describe` returns the state of the
    process with a name.
    """

    def __init__(
        self,
        scenario: Scenario,
        log: Callable[[str], None],
        show: Callable[[str], None] | None,
        describe: Callable[[str], str],
    ) -> None:
        self._scenario = scenario
        self._log, self._show, self._describe = log, show, describe
        self._boards = len(scenario.built_in)
        self._absent: Sequence[str] = scenario.joints[: self._boards]
        self._unlinked: Sequence[str] = ()
        self._held: dict[str, str] = {}
        """Each board's latest report of a wait."""
        self._advanced_s = 0.0
        self._has_plant = self._is_count_logged = self._is_stall_logged = False
        self._is_count_open = self._has_mentioned_credentials = False

    def holds_back(self, joint: str, line: str) -> bool:
        """Keep a board's line if it only reports a wait; return whether it does."""
        if line == RESTARTING:  # Overloaded cores cause this too, and the board recovers.
            self._held[joint] = f"{joint}: {line}"
            return True
        if is_wait := line.startswith((f"{joint}: {AWAITS_PLANT}", f"{joint}: {AWAITS_BOARDS}")):
            self._held[joint] = line
        return is_wait

    def update(self, absent: Sequence[str], unlinked: Sequence[str], now_s: float) -> None:
        """Take the boards that have not enrolled, and the enrolled ones that lack a link."""
        self._absent, self._unlinked, self._advanced_s = absent, unlinked, now_s
        self._has_plant, self._is_stall_logged = True, False
        if self._show is not None and not (absent or unlinked):
            self._show("")
        elif self._is_count_open and not absent:  # Otherwise a log would end with a partial count.
            self._is_count_open = False
            self._log(f"all {self._boards} boards have enrolled")

    def report(self, now_s: float) -> None:
        """Show the count, and explain each stall once."""
        if not (self._absent or self._unlinked):
            return
        enrolled = self._boards - len(self._absent)
        count = f"{enrolled} of {self._boards} boards have enrolled"
        if self._show is not None:
            self._show(count)
        elif enrolled and now_s > SLOW_AFTER_S and not self._is_count_logged:
            self._is_count_logged, self._is_count_open = True, bool(self._absent)
            self._log(count)
        limit_s = STALL_AFTER_S + STALL_PER_BOARD_S * self._boards
        if now_s - self._advanced_s > limit_s and not self._is_stall_logged:
            self._is_stall_logged = True
            for line in self._stall_lines():
                self._log(line)

    def _stall_lines(self) -> Iterator[str]:
        if not self._has_plant:
            yield f"waiting for the plant to open its session; {self._describe('plant')}"
            return
        awaited, goal = (self._absent, "enrol") if self._absent else (self._unlinked, "connect")
        for joint in awaited[:EXPLAINED_MAX]:
            hints = self._program_hints(joint)
            yield "; ".join([f"waiting for {joint} to {goal}", self._describe(joint), *hints])
            if joint in self._held:
                yield self._held[joint]
        if others := awaited[EXPLAINED_MAX:]:
            yield f"also waiting for {', '.join(others)}"

    def _program_hints(self, joint: str) -> Iterator[str]:
        """Only an external program can lack the protocol or the launcher's credentials."""
        if joint in self._absent and joint in self._scenario.rig.commands:
            yield JSON_PROGRAM_HINT
            cause = likely_cause(rig_of(self._scenario).security)
            if cause and not self._has_mentioned_credentials:
                self._has_mentioned_credentials = True
                yield f"otherwise, {cause}"
