"""Routes for finished runs: show the outcome, save the run as a scenario, or repeat it."""

from collections.abc import Callable, Sequence
from pathlib import Path
from threading import Lock
from typing import Literal

from msgspec import Struct

from decmesh.live.server import Request, Routes
from decmesh.recording.as_scenario import saved_scenario
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.judgement import Status
from decmesh.verdict.rules.detection import divergence_fix
from decmesh.verdict.rules.fall_cause import collapse_cause, fall_cause
from decmesh.verdict.rules.leaderless_text import final_stretches
from decmesh.verdict.rules.verdict_text import verdict_text, warning_lines
from plant_server.session.record import COMPLETE, CUT_OFF, DIVERGED, FELL, STOPPED

HEADLINES = {
    COMPLETE: "Run completed after {}",
    FELL: "The body fell at {}",
    DIVERGED: "The integration diverged at {}; {fix}",
    STOPPED: "Run stopped by the user at {}",
    CUT_OFF: "The recording breaks off at {}",
}
COLLAPSED = "The body fell: it collapsed at {}"
Severity = Literal["good", "warned", "bad"]
SEVERITIES: dict[Status, Severity] = {
    Status.PASS: "good",
    Status.INCONCLUSIVE: "warned",
    Status.FAIL: "bad",
}


class RequirementView(Struct, frozen=True):
    """The result of a requirement."""

    message: str
    met: bool
    status: Status
    is_main_reason: bool
    """Whether the line of the verdict has its message."""


class OutcomeView(Struct, frozen=True):
    """The outcome of a run."""

    verdict: str
    """The status and its main reason, as in the terminal."""
    headline: str
    """How and when the run ended."""
    cause: str
    """The cause of a fall; empty without a fall, or if no fault preceded it."""
    severity: Severity
    warnings: list[str]
    can_save: bool
    can_repeat: bool
    requirements: list[RequirementView]


def outcome_view(analysis: RunAnalysis, *, can_repeat: bool = False) -> OutcomeView:
    """Describe the end of a run, with the verdict, warnings and requirements of its summary."""
    run, reasons = analysis.trajectory, analysis.judgement.counted(analysis.gate)
    headline = HEADLINES.get(run.ending, "The recording ends at {}")
    tick, cause = run.end_tick, fall_cause(run)
    if collapse := analysis.collapse:
        headline, tick, cause = COLLAPSED, collapse.tick, collapse_cause(run, collapse)
    leaderless = final_stretches(analysis, analysis.follow_up, analysis.allow)
    main = reasons[0].subject if reasons and reasons[0].kind is None else None
    return OutcomeView(
        verdict=verdict_text(
            reasons,
            analysis.verdicts,
            len(analysis.requirements),
            leaderless=leaderless,
            follow_ups=[analysis.follow_up],
        ),
        headline=headline.format(f"{tick * run.tick_s:.3f} s", fix=divergence_fix(run)),
        cause=cause,
        severity=SEVERITIES[analysis.status],
        warnings=list(map("\n".join, warning_lines(analysis.verdicts))),
        can_save=run.scenario.realtime is None,
        can_repeat=can_repeat,
        requirements=[
            RequirementView(result.message, result.met, result.status, result.requirement == main)
            for result in analysis.requirements
        ],
    )


class FinishedRuns:
    """Analysed recordings with their paths. Requests select one by the parameter `run`."""

    def __init__(
        self, runs: Sequence[tuple[Path, RunAnalysis]], repeat: Callable[[], None] | None = None
    ) -> None:
        """Store the runs and `repeat`, a callback that starts the run again.

        Only the process that launched the run can provide `repeat`.
        """
        self.runs = runs
        self._repeat = repeat
        self._repeated = Lock()

    @property
    def routes(self) -> Routes:
        """The handlers for the page's server."""
        return {
            "GET outcome": self.outcome,
            "GET scenario": self.scenario,
            "POST again": self.again,
        }

    def outcome(self, request: Request) -> OutcomeView:
        """Return the outcome of a run."""
        return outcome_view(self._selected(request)[1], can_repeat=self._repeat is not None)

    def scenario(self, request: Request) -> dict[str, str | list[str]]:
        """Return a run as the text of a scenario file, with its caveats. Raises `FailedError`."""
        saved = saved_scenario(self._selected(request)[0])
        return {"text": saved.text, "caveats": [*saved.deviations, *saved.notes]}

    def again(self, _request: Request) -> dict[str, str]:
        """Start the run again, once however many pages request it. Raises ValueError."""
        if self._repeat is None:
            raise ValueError("only a page of decmesh run --live can start a run")
        if self._repeated.acquire(blocking=False):
            self._repeat()
        return {}

    def _selected(self, request: Request) -> tuple[Path, RunAnalysis]:
        index = request.numbers.get("run", 0)
        if index >= len(self.runs):
            raise ValueError(f"there is no run {index}; expected 0 to {len(self.runs) - 1}")
        return self.runs[index]
