"""`Result.measures`: the measures of a run by name."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cached_property

from decmesh.metrics.measures.names import (
    measure_names,
    measure_of,
    names_needing,
    wall_measure_names,
)
from decmesh.metrics.measures.record import Kind, Needs
from decmesh.metrics.measures.signals import is_signal_measure, recorded_measures, undefined_reason
from decmesh.recording.election_traffic import has_relayed_votes
from decmesh.scenario.joint_terms import is_joint_measure
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.rules.requirements import measure_problem, needs_processes
from protocol.robot.scenario import Scenario


class Measures(Mapping[str, float | None]):
    """The values that requirements see. Each is computed on access.

    Two groups are available only by name, and an iteration omits them: a joint's measures, which
    exist for any window, and those that would start a second simulation.
    """

    def __init__(self, analysis_for: Callable[[Iterable[str]], RunAnalysis]) -> None:
        """`analysis_for` returns an analysis of the run that has some measures."""
        self._analysis_for, self._run = analysis_for, analysis_for(())
        self._wall_names = wall_measure_names(self._run.trajectory.scenario)
        self._known = dict.fromkeys(measure_names(self._run.trajectory.scenario) + self._wall_names)

    @cached_property
    def _names(self) -> list[str]:
        listed = (name for name in self._known if not _is_unlisted(name) and name in self)
        return [*listed, *recorded_measures(self._run.trajectory)]

    def __getitem__(self, name: str) -> float | None:
        if name not in self:
            raise KeyError(self._obstacle(name) or name)
        run = self._analysis_for([name])
        is_untimed = measure_of(name).kind is Kind.FAILOVER and run.measure(name) is None
        return None if is_untimed else run.required_value(name)

    def __contains__(self, name: object) -> bool:
        if not isinstance(name, str):
            return False
        if name in self._known or is_joint_measure(name):
            return self._obstacle(name) is None
        return name in recorded_measures(self._run.trajectory)

    def __iter__(self) -> Iterator[str]:
        return iter(self._names)

    def __len__(self) -> int:
        return len(self._names)

    def __repr__(self) -> str:
        return repr(dict(self))

    def _obstacle(self, name: str) -> str | None:
        """Return the reason why a requirement cannot use a name, if there is one."""
        if self._run.mode == "twin" and name in self._wall_names:
            return needs_processes(name)
        if problem := measure_problem(str(name), self._run.trajectory.scenario, recorded=True):
            return problem
        return undefined_reason(self._run.trajectory, name) if is_signal_measure(name) else None


def needs_records(name: str, scenario: Scenario) -> bool:
    """Return whether the trajectory of a script's run is not enough for a measure.

    A second run needs the events that are still queued, and relayed votes the size of each frame.
    """
    entry = measure_of(name)
    return entry.needs is Needs.SECOND_RUN or (entry.reads_traffic and has_relayed_votes(scenario))


def _is_unlisted(name: str) -> bool:
    return is_joint_measure(name) or name in names_needing(Needs.SECOND_RUN)
