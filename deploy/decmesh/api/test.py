"""`decmesh.test`: check scenarios against the requirements and claims in their files."""

# ruff: noqa: PT028 - `test` is not a pytest function

from collections.abc import Iterable, Sequence
from os import PathLike, fspath
from pathlib import Path

from decmesh.acceptance.baselines import accept_restored
from decmesh.acceptance.folders import scenario_names
from decmesh.acceptance.results import TestResult
from decmesh.acceptance.specification import Specification, outdated_notes, reject_resolved
from decmesh.acceptance.suite import Suite, folder_name
from decmesh.api.arguments import ARGUMENTS
from decmesh.api.notes import warn_at_call
from decmesh.api.scenario import Changes, EditableScenario, for_workers
from decmesh.api.sweeps import listed, open_sweep, reject
from decmesh.evaluation.cases import EVALUATIONS
from decmesh.option_names import spelling
from decmesh.scenario.key_units import in_key_unit
from decmesh.scenario.user_code.controller_check import collecting_hung_imports, imports_until
from decmesh.scenario.uses import TEST
from decmesh.tolerance.plans.options import deadline_after

Source = str | PathLike[str] | EditableScenario


def test(
    *scenarios: Source | Iterable[Source],
    set: Changes | None = None,  # noqa: A002 - as on the command line
    seed: int | None = None,
    time_s: float | str | None = None,
    out: str | PathLike[str] | None = None,
    scheduler: str | None = None,
    workers: int | None = None,
) -> TestResult:
    """Run each scenario and test the claims of its `[tolerate]` table, as `decmesh test` does.

        assert decmesh.test("robot.toml")

    Args:
        *scenarios: Names of built-in scenarios, TOML files, folders of them or `decmesh.Scenario`
            objects, or lists. A warning names the TOML files that a folder's test skips.
        set: Overrides by key, as for `--set`. A class object must come from an importable module.
        seed: Overrides `run.seed`, which also seeds the search.
        time_s: Start no run after this wall-clock time. An unfinished test never passes.
        out: The output folder; runs already in it are reused. Default: a new folder in `runs/`.
        scheduler: The address of a Dask scheduler. Default: this machine.
        workers: The number of worker processes. Default: one per core, within the CPU quota.

    Returns:
        The result, which is true only if every check passed. Its `changes` are those since the
        last finished test of each scenario.

    Raises:
        ScenarioError: A scenario is invalid or cannot be tested. Nothing has run then.
        FailedError: An option is invalid, or the folder is in use or cannot be written.

    """
    with spelling(ARGUMENTS):
        deadline = deadline_after(in_key_unit("time_s", time_s))
        given = (each for group in scenarios for each in listed(group))
        with imports_until(deadline), collecting_hung_imports() as hung:
            specs = [_specification(one, set, seed) for each in given for one in _expanded(each)]
        if not specs:
            reject("no scenario to test; pass at least one, e.g. decmesh.test('robot.toml')")
        for note in outdated_notes(specs):
            warn_at_call(note)
        accept_restored(None if out is None else Path(out))
        with open_sweep(EVALUATIONS, out, scheduler, workers, name=folder_name(specs)) as sweep:
            suite = Suite(specs, sweep, hung_imports=hung)
            result = suite.run(deadline)
            suite.write(result)
            if suite.interruption is not None:
                raise suite.interruption
    return result


# Otherwise pytest would collect it from a module that imports it by name.
test.__test__ = False  # type: ignore[attr-defined]


def _expanded(scenario: Source) -> Sequence[Source]:
    if isinstance(scenario, EditableScenario):
        return [scenario]
    return scenario_names(fspath(scenario), warn_at_call)


def _specification(scenario: Source, changes: Changes | None, seed: int | None) -> Specification:
    if not isinstance(scenario, EditableScenario):
        reject_resolved(fspath(scenario))
    validated = for_workers(scenario, changes, seed, TEST)
    validated.show_notes()
    source = validated.prepared.written
    if isinstance(scenario, EditableScenario):
        return Specification(source.path.stem, source, is_edited=True)
    return Specification(fspath(scenario), source, is_edited=bool(changes) or seed is not None)
