"""The result of `decmesh replay`: whether a recording is reproduced and, if not, why."""

from collections.abc import Callable, Iterator
from dataclasses import asdict, dataclass, field
from pathlib import Path
from typing import Any

from deploy.failure import FailedError
from deploy.recording import realtime_replay
from deploy.recording.custom import NamedController, RecordedParts
from deploy.recording.deviation import Deviation
from deploy.recording.differences import Difference, first_difference
from deploy.recording.false_messages import first_false_message
from deploy.recording.files import is_mcap
from deploy.recording.foreign import ForeignAccount, ForeignBoards, played_back
from deploy.recording.realtime_replay import RealtimeReplay
from deploy.recording.replay import UnplayableError
from deploy.upgrade.origin import Origin
from plant_server.spool.spool import Spool
from protocol.process.exit_codes import ExitCode
from protocol.process.fingerprint import other_arithmetic


@dataclass(kw_only=True)
class Verification:
    """The findings of one replay."""

    ticks: int
    complete: bool
    other_arithmetic: list[str]
    """The processes whose arithmetic fingerprint differs from this machine's."""
    not_executed: list[NamedController]
    foreign: list[ForeignAccount]
    difference: Difference | None = None
    realtime: RealtimeReplay | None = None
    deviation: Deviation = field(default_factory=Deviation)
    fixes: list[str] = field(default_factory=list)
    """Bug fixes since the recording was made that can explain the mismatch."""

    @property
    def mismatches(self) -> list[str]:
        """One line for each kind of mismatch."""
        found = [*self.realtime.differences] if self.realtime else []
        return [*found, str(self.difference)] if self.difference else found

    @property
    def exit_code(self) -> ExitCode:
        """Success only if every value was recomputed and is identical."""
        if self.mismatches:
            return ExitCode.FAILED
        unverified = self.not_executed or not all(board.proved for board in self.foreign)
        return ExitCode.PARTLY_PROVED if unverified or self._skipped else ExitCode.OK

    def as_json(self) -> dict[str, Any]:
        """Return the output of `--json`."""
        common = {
            "identical": not self.mismatches and not self._skipped,
            "ticks": self.ticks,
            "complete": self.complete,
            "same_arithmetic": not self.other_arithmetic,
            "other_arithmetic": self.other_arithmetic,
            "not_executed": self.not_executed,
            "foreign": self.foreign,
            "largest_deviation": asdict(self.deviation),
            "fixes": self.fixes,
        }
        if self.realtime is None:
            return {**common, "difference": self.difference and self.difference.facts}
        return {
            **common,
            "turns": self.realtime.periods,
            "torque_frames": self.realtime.torques,
            "unplayed_turns": self.realtime.unplayed,
            "differences": self.mismatches,
        }

    def lines(self) -> Iterator[str]:
        """Yield the result as text."""
        if self.mismatches:
            yield from self.mismatches
            for fix in self.fixes:
                yield f"the recording predates a bug fix that affects this run: {fix}"
            if self.fixes or self.other_arithmetic:
                yield f"largest deviation: {self.deviation}"
            return
        yield self._headline()
        yield from map(str, self.foreign)
        for controller in self.not_executed:
            yield f"not verified: the output of {controller} is taken from the recording"
        if self.not_executed:
            yield "to execute and verify custom code, pass its folder with --controllers FOLDER"

    @property
    def _skipped(self) -> int:
        return self.realtime.unplayed if self.realtime else 0

    def _headline(self) -> str:
        ticks = f"{self.ticks} ticks" + ("" if self.complete else "; the recording is incomplete")
        if self.realtime is None:
            return f"identical: {ticks}"
        done, frames = self.realtime.periods, f"{self.realtime.torques} torque frames"
        if not self._skipped:
            return f"identical: {ticks}, {done} loop iterations, {frames}"
        return (
            f"partly verified, no mismatch: {ticks}, {done} of {done + self._skipped} loop"
            f" iterations, {frames}; the inputs of the other iterations were not recorded"
        )


def verify(
    spool: Spool, file: Path, custom: RecordedParts, on_tick: Callable[[int], None]
) -> Verification:
    """Replay a recording and compare every value. Raises `FailedError`."""
    result = Verification(
        ticks=spool.ticks[-1].tick + 1,
        complete=spool.complete,
        other_arithmetic=other_arithmetic(spool.facts),
        not_executed=custom.standing_in,
        foreign=played_back(spool),
    )
    if spool.in_realtime:
        try:
            result.realtime = realtime_replay.replay(spool, on_tick, custom)
        except UnplayableError as error:
            raise FailedError(ExitCode.FAILED, str(error)) from error
        result.deviation = result.realtime.deviation
    else:
        foreign = ForeignBoards(spool)
        result.difference = first_difference(spool, on_tick, custom, foreign, result.deviation)
        result.foreign = foreign.accounts()
    if result.mismatches:
        until = result.difference.tick if result.difference else result.ticks
        events = [event for one in spool.ticks if one.tick <= until for event in one.events]
        result.fixes = Origin(spool.facts).fixes(spool.scenario, events)
    elif is_mcap(file):
        result.difference = first_false_message(spool, file, on_tick)
    return result
