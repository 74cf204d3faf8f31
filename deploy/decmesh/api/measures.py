"""`Result.measures`: the measures of a run by name."""

from collections.abc import Iterator, Mapping

from decmesh.metrics.analysis import RunAnalysis
from decmesh.metrics.judging.requirements import (
    checked_requirement,
    needs_processes,
    required_value,
)
from decmesh.metrics.measures.names import (
    measure_names,
    measure_of,
    names_needing,
    wall_measure_names,
)
from decmesh.metrics.measures.record import Kind, Needs
from decmesh.metrics.measures.signals import is_signal_measure, recorded_measures, undefined_reason
from decmesh.scenario.joint_terms import is_joint_measure


class Measures(Mapping[str, float | None]):
    """The values that requirements see. Each is computed on first access.

    Two groups are available only by name, and an iteration omits them: a joint's measures, which
    exist for any window, and those that would start a second simulation.
    """

    def __init__(self, run: RunAnalysis) -> None:
        self._run = run
        self._values: dict[str, float | None] = {}
        self._wall_names = wall_measure_names(run.trajectory.scenario)
        names = measure_names(run.trajectory.scenario) + self._wall_names
        listed = (name for name in dict.fromkeys(names) if not _is_unlisted(name))
        self._names = [name for name in listed if self._obstacle(name) is None]
        self._names += recorded_measures(run.trajectory)

    def __getitem__(self, name: str) -> float | None:
        if name not in self:
            raise KeyError(self._obstacle(name) or name)
        if name not in self._values:
            is_untimed = measure_of(name).kind is Kind.FAILOVER and self._run.measure(name) is None
            self._values[name] = None if is_untimed else required_value(self._run, name)
        return self._values[name]

    def __contains__(self, name: object) -> bool:
        if isinstance(name, str) and _is_unlisted(name):
            return self._obstacle(name) is None
        return name in self._names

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
        text = f"{name} == 0"
        try:
            checked_requirement(text, self._run.trajectory.scenario, recorded=True)
        except ValueError as error:
            return str(error).removeprefix(f"{text!r}: ")
        return undefined_reason(self._run.trajectory, name) if is_signal_measure(name) else None


def _is_unlisted(name: str) -> bool:
    return is_joint_measure(name) or name in names_needing(Needs.SECOND_RUN)
