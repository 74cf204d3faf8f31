"""The check for a collapse (S21) in a plant that has no launcher to analyse its run.

The check reads a spool, so a run without `--spool` records a temporary one unless it is too long.
"""

import subprocess
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from protocol.process.interpreter import module_command
from protocol.process.streams import child_environment
from protocol.robot.scenario import Scenario

BOARD_TICKS_MAX = 1_000_000
"""Limits the temporary spool to five minutes of three boards at 1 kHz."""


@contextmanager
def temporary_spool(scenario: Scenario) -> Iterator[Path | None]:
    """Provide a path that is deleted afterwards; None for a long run or without a folder."""
    with ExitStack() as stack:
        spool = None
        if scenario.run.ticks * len(scenario.boards) <= BOARD_TICKS_MAX:
            with suppress(OSError):
                folder = stack.enter_context(TemporaryDirectory(prefix="decmesh-"))
                spool = Path(folder, "run.spool")
        yield spool


def collapse_line(spool: Path | None, log: Callable[[str], None]) -> str:
    """Describe the run's collapse; return "" without one. Log the reason if that is unknown."""
    if spool is None or not spool.is_file():
        log("the run was not checked for a collapse; record it with --spool FILE")
        return ""
    command = module_command("decmesh.verdict.collapse_check", str(spool))
    check = subprocess.run(
        command, capture_output=True, encoding="utf-8", env=child_environment(), check=False
    )
    if check.returncode != 0:
        reason = check.stderr.strip().rpartition("\n")[2]
        log(f"the run was not checked for a collapse: {reason}")
    return check.stdout.strip()
