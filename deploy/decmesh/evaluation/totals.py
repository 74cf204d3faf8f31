"""Requirements on measures that grow with the duration, in runs that outlast their scenario.

Such a limit is meant for the scenario's own duration. In a longer run, a limit on energy rises by
the energy that the fault-free robot uses in the added time, so the whole cost of a late fault still
counts. A count of elections or seconds keeps only its lower limits, and a signal's last value none.
"""

from collections.abc import Iterable, Mapping

from decmesh.metrics.measures.names import measure_of
from decmesh.metrics.measures.record import Kind
from decmesh.scenario.requirements import Requirement, parse_requirement
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.records.requirement_result import RequirementResult
from decmesh.verdict.rules.requirements import judged

Energies = Mapping[str, float]
"""Values by the name of their measure."""


def required_energies(run: RunAnalysis) -> Energies:
    """Return the energies that the requirements of a run limit."""
    results = (result for result in run.requirements if _is_energy(result.measure))
    return {result.measure: result.value for result in results if result.value is not None}


def longer_requirements(texts: Iterable[str], added: Energies) -> list[str]:
    """Return the requirements of a longer run. An energy needs its `added` value."""
    return [str(longer) for text in texts if (longer := _adjusted(text, added))]


def longer_results(
    results: Iterable[RequirementResult], added: Energies, duration_s: float
) -> list[RequirementResult]:
    """Judge a longer run by its `longer_requirements`, under the names of the original ones."""
    found = []
    for result in results:
        if (requirement := _adjusted(result.requirement, added)) is None:
            continue
        longer, message = result, f"{result.message} in a run of {duration_s:g} s"
        if result.measure in added and result.value is not None:
            longer = judged(requirement, result.value)
            longer.caveat = result.caveat
            message = (
                f"{longer.message} in a run of {duration_s:g} s; this limit is {result.limit:g}"
                " plus the fault-free energy after the scenario's end"
            )
        found.append(longer._replace(requirement=result.requirement, message=message))
    return found


def _adjusted(text: str, added: Energies) -> Requirement | None:
    requirement = parse_requirement(text)
    if measure_of(requirement.measure).kind is Kind.FINAL:
        return None
    if (added_j := added.get(requirement.measure)) is not None:
        return requirement._replace(limit=float(f"{requirement.limit + added_j:.6g}"))
    if not _is_energy(requirement.measure) and requirement.operator in (">", ">="):
        return requirement
    return None if measure_of(requirement.measure).is_total else requirement


def _is_energy(name: str) -> bool:
    return measure_of(name).kind is Kind.ENERGY
