"""The analysis of one run, which every output reads: summary, report, playback, API and studies.

Create one `RunAnalysis` per run and pass it on. Construction costs nothing, and each result
computes only the results that it depends on. Callers share the results and must not modify them.
"""

from functools import cached_property

from decmesh.metrics.judging.judgement import Judgement, Reason, judge
from decmesh.metrics.judging.kinds import Category, RunVerdict
from decmesh.metrics.judging.requirements import RequirementResult, requirement_results
from decmesh.metrics.judging.verdicts import verdicts
from decmesh.metrics.measures import measure
from decmesh.metrics.run_metrics import RunMetrics
from decmesh.metrics.summary import Summary, summary
from decmesh.recording.arrays import Recording
from decmesh.recording.trajectory import Trajectory


class RunAnalysis(RunMetrics):
    """The metrics of a run, and the verdicts, requirements, summary and measures they give."""

    def __init__(self, run: Trajectory | Recording) -> None:
        super().__init__(run)
        self._measures: dict[str, float | None] = {}

    @cached_property
    def verdicts(self) -> list[RunVerdict]:
        """All warnings; empty for a healthy run. Those of a leg are the whole robot's."""
        return self.whole.verdicts if isinstance(self.whole, RunAnalysis) else verdicts(self)

    @cached_property
    def requirements(self) -> list[RequirementResult]:
        """The result of each of the scenario's requirements."""
        return requirement_results(self, self.trajectory.scenario.requirements)

    @cached_property
    def judgement(self) -> Judgement:
        """The reasons why the run might not pass."""
        violated = (
            Reason(Category.VIOLATION, result.message, subject=result.requirement)
            for result in self.requirements
            if not result.met
        )
        return judge(self.ending, [*map(Reason.of, self.verdicts), *violated])

    @cached_property
    def summary(self) -> Summary:
        """The contents of `summary.json`."""
        return summary(self, self.verdicts, self.requirements)

    def measure(self, name: str) -> float | None:
        """Return a measure, e.g. `latency_p99_ms`; None if it is undefined or not finite.

        `measure_names` lists those that apply to a scenario. Raises KeyError for an unknown name.
        """
        if name not in self._measures:
            self._measures[name] = measure(self, name)
        return self._measures[name]
