"""The command `decmesh check`, which validates a scenario and prints its analysis."""

import sys
from collections.abc import Sequence
from contextlib import redirect_stdout
from typing import Annotated, Any

import typer

from decmesh.cli.options.requirements import required
from decmesh.cli.scenarios import ScenarioArgument
from decmesh.cli.terminal import JsonOption, SetOption, log, out, print_json, print_table
from decmesh.launch.emulation import check_emulation
from decmesh.scenario.uses import CHECK, INSPECT
from protocol.process.exit_codes import ExitCode
from protocol.process.scenario_loader import exit_code_of
from protocol.process.streams import printable_json
from protocol.robot.scenario import Scenario, ScenarioError, canonical
lazy from decmesh.acceptance.specification import missing_part_notes, parse_specification
lazy from decmesh.check.advice import LegStability
lazy from decmesh.check.confirmed_check import confirmed_stability
lazy from decmesh.check.failures import failures
lazy from decmesh.check.first_ticks import check_first_ticks
lazy from decmesh.check.report import Report
lazy from decmesh.check.scenario_warnings import check_warnings
lazy from decmesh.check.sideways_check import with_sideways
lazy from decmesh.scenario.prepare import prepare
lazy from decmesh.scenario.specification import ALLOW, TOLERATE
lazy from module_agent.assembly import SANDBOXED
lazy from module_agent.firmware.config import Source


def check(
    scenario: ScenarioArgument,
    settings: SetOption = None,
    resolved: Annotated[
        bool,
        typer.Option("--resolved", help="Print the scenario as JSON with all defaults filled in."),
    ] = False,
    no_import: Annotated[
        bool,
        typer.Option("--no-import", help="Do not execute or validate custom code."),
    ] = False,
    as_json: JsonOption = False,
    verbose: Annotated[
        bool,
        typer.Option("--verbose", help="Also print all margins, spare links, notes and backends."),
    ] = False,
) -> None:
    """Validate a scenario and analyse its closed-loop stability.

    Reports every error with its key, then the verdict and what to change. It
    analyses the margins of each joint, the elections and each cut link in one
    plane, and a trial run without events confirms the result. A robot with two
    legs is instead pushed to each side in a 3D simulation.

    The exit code is 24 if the robot is not stable, its bus is overloaded, its
    elections must fail or it fails the trial run. A problem that only a worst
    case has is a warning.

    Custom controllers are imported, which executes them, and step boards run
    until the first tick. The 3D simulation runs custom code too.
    Use --no-import for a scenario that you do not trust.

    Example: decmesh check my_robot.toml
    """
    imported: list[str] = []

    def may_import(source: Source) -> bool:
        if not no_import and source.path not in imported:
            imported.append(source.path)
            if not (resolved or as_json):
                log(f"importing {source.path}, which executes it; use --no-import to skip this")
        return not no_import

    try:
        prepared = prepare(scenario, settings or [], CHECK, may_import)
        loaded = required(prepared, None, recorded=False)
        claim_notes = _check_specification(scenario, prepared.written.tree, loaded)
        if not (resolved or no_import):
            check_emulation(loaded, print_notes=False)
            check_first_ticks(loaded)
    except ScenarioError as error:
        if not as_json:
            raise
        details = {"mistakes": str(error).splitlines(), "imported": imported}
        print_json({"scenario": scenario, "fine": False, **details})
        raise typer.Exit(exit_code_of(error)) from error
    if resolved:
        print(printable_json(canonical(loaded).decode()))
        return
    analysis = _analysed(
        scenario, settings or [], loaded, prepared.written.tree, no_import=no_import
    )
    prepared = prepared._replace(scenario=loaded)
    warnings = check_warnings(scenario, prepared, analysis, claim_notes, as_json=as_json)
    report = Report(scenario, settings or [], prepared, analysis, warnings)
    if as_json:
        print_json({"scenario": scenario, "fine": True, **report.facts(imported)})
    else:
        _print_report(report, verbose=verbose)
    if failures(loaded, analysis.result):
        raise typer.Exit(ExitCode.VIOLATED)


def _analysed(
    name: str, settings: list[str], scenario: Scenario, tree: dict[str, Any], *, no_import: bool
) -> LegStability:
    def apply(overrides: Sequence[str]) -> Scenario:
        return prepare(name, [*settings, *overrides], INSPECT).scenario

    planar = confirmed_stability(scenario, apply, tree)
    if not scenario.has_two_legs:
        return planar
    custom = None if no_import else SANDBOXED
    with redirect_stdout(sys.stderr):  # Custom code may print, which would corrupt `--json`.
        result = with_sideways(scenario, planar.result, apply, custom)
    return planar._replace(result=result)


def _check_specification(name: str, tables: dict[str, Any], scenario: Scenario) -> list[str]:
    """Validate the claims and allowed warnings, and return the notes on them."""
    if ALLOW not in tables and TOLERATE not in tables:
        return []
    claims, _ = parse_specification(name, tables)
    return list(missing_part_notes(claims, scenario))


def _print_report(report: Report, *, verbose: bool) -> None:
    out.print_line(report.headline())
    for index, line in enumerate(report.recommendation()):
        out.print_line(line, None if index else "bold")
    for part in report.body(verbose=verbose):
        if isinstance(part, str):
            out.print_line(part)
        else:
            print_table(part)
