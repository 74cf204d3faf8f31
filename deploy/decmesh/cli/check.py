"""The command `decmesh check`, which validates a scenario and prints its analysis."""

import sys
from collections.abc import Iterator, Sequence
from contextlib import redirect_stdout
from functools import partial
from typing import Annotated, Any

import typer

from decmesh.cli.options.requirements import required
from decmesh.cli.scenarios import ScenarioArgument
from decmesh.cli.terminal import JsonOption, SetOption, log, out, print_json, print_table
from decmesh.launch.disk_space import expected_size, size_notes, space_warnings
from decmesh.launch.emulation import check_emulation, firmware_notes
from decmesh.launch.folders import RUNS
from decmesh.launch.rigs import remote_boards
from decmesh.scenario.uses import CHECK, INSPECT
from protocol.process.addresses import address_problem, name_problem
from protocol.process.exit_codes import ExitCode
from protocol.process.scenario_loader import exit_code_of, is_resolved
from protocol.process.streams import printable_json
from protocol.robot.occupancy import fixed_robot
from protocol.robot.scenario import Scenario, ScenarioError, canonical
from protocol.wire.wiring import rig_of
lazy from decmesh.acceptance.specification import missing_part_notes, parse_specification
lazy from decmesh.check.advice import LegStability
lazy from decmesh.check.backends import backend_lines, board_backends
lazy from decmesh.check.confirmed_check import concluded, confirmed_stability
lazy from decmesh.check.failures import failures, findings
lazy from decmesh.check.first_ticks import check_first_ticks
lazy from decmesh.check.sideways_check import with_sideways
lazy from decmesh.check.text import (
    advice_text,
    bus_text,
    election_text,
    link_text,
    redundancy_text,
    stability_text,
)
lazy from decmesh.check.text.recommendation_text import recommendation_lines
lazy from decmesh.check.trial_run import trial_obstacle
lazy from decmesh.launch.native.choice import choose_loop
lazy from decmesh.metrics.injected.lost_events import event_warnings
lazy from decmesh.prediction import stability
lazy from decmesh.prediction.loop.loop_text import friction_notes
lazy from decmesh.prediction.network import bus
lazy from decmesh.prediction.stability import Stability
lazy from decmesh.scenario.bus_forecast import bus_forecast
lazy from decmesh.scenario.prepare import Prepared, prepare
lazy from decmesh.scenario.reading import built_in_name
lazy from decmesh.scenario.specification import ALLOW, TOLERATE
lazy from decmesh.scenario.traces.steps import REPLAY_NOTES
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
        loaded = required(prepared.scenario, None, recorded=False)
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
    report = partial(_print_report, as_json=as_json, verbose=verbose)
    report(scenario, settings or [], prepared, analysis, imported, claim_notes)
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


def _print_report(
    name: str,
    settings: list[str],
    prepared: Prepared,
    analysis: LegStability,
    imported: list[str],
    claim_notes: list[str],
    *,
    as_json: bool,
    verbose: bool,
) -> None:
    """Print the warnings, board backends and stability of a valid scenario."""
    scenario = prepared.scenario
    warnings = [*_host_warnings(scenario), *map(str, prepared.notes), *claim_notes]
    backends, tick_loop, size = (
        board_backends(scenario),
        choose_loop(scenario),
        expected_size(scenario),
    )
    warnings += (line for line in event_warnings(scenario) if line not in warnings)
    warnings += [*space_warnings(size, RUNS), *firmware_notes(scenario)]
    robot, forecast = fixed_robot(bus.without_bus(analysis.robot)), bus_forecast(scenario)
    loop, scope = analysis.result, stability_text.scope_note(scenario, analysis.legs)
    remedy = advice_text.warning_remedy(loop, as_json=as_json)
    events, obstacle = advice_text.event_notes(scenario), trial_obstacle(scenario)
    untried = advice_text.untried_notes(scenario, obstacle, name, settings)
    warnings += bus_text.bus_warnings(scenario, forecast, remedy) if forecast else ()
    if not (forecast and forecast.overloaded):  # The rounds depend on the bus that replaces it.
        rounds_remedy = advice_text.rounds_remedy(loop, as_json=as_json)
        warnings += election_text.election_warnings(robot, loop, rounds_remedy)
    warnings += link_text.isolation_warnings(scenario)
    recommended = loop.agreement.recommended if loop.agreement else None
    warnings += redundancy_text.redundancy_warnings(scenario, loop.redundancy, recommended)
    warnings += [*friction_notes(robot), *_emulation_warnings(scenario)]
    warnings += [*stability_text.program_notes(scenario), *link_text.timeout_warnings(scenario)]
    if is_resolved(name) and any("--set " in line for line in warnings):
        warnings.append("a resolved scenario accepts no --set; apply the settings to its TOML file")
    if as_json:
        details: dict[str, Any] = {"boards": scenario.joints, "digest": scenario.digest.hex()}
        details |= {"mistakes": [], "warnings": warnings, "imported": imported}
        details |= {"loop": concluded(scenario, loop), "backends": backends, "recording": size}
        details |= {"bus": forecast, "requirements": scenario.requirements, "tick_loop": tick_loop}
        details |= {"portable_plant": scenario.run.portable_plant}
        details |= {"failures": failures(scenario, loop)}
        details |= {"scope": "; ".join([scope, *events, *untried])}
        print_json({"scenario": name, "fine": True, **details})
        return
    status = _status(scenario, loop, has_warnings=bool(warnings))
    joints, digest = ", ".join(scenario.joints), scenario.digest.hex()[:12]
    rounds = loop.agreement.rounds_needed if loop.agreement else None
    out.print_line(f"{name}: {status}; boards {joints}; digest {digest}")
    answer = recommendation_lines(scenario, loop, name, settings, is_resolved=is_resolved(name))
    for index, line in enumerate(answer):
        out.print_line(line, None if index else "bold")
    for line in (
        *untried,
        *(line for line in warnings if verbose or not any(each in line for each in REPLAY_NOTES)),
        *(f"requirement: {text}" for text in scenario.requirements if verbose),
        *(bus_text.forecast_lines(forecast, rounds) if forecast else ()),
        *election_text.agreement_lines(scenario, loop, verbose=verbose),
        *size_notes(size),
        *_arithmetic_lines(scenario),
        *backend_lines(backends, None if scenario.realtime else tick_loop, verbose=verbose),
        # With two legs, the margins below are not those of the robot as it is written.
        *([scope] if verbose or scenario.has_two_legs else []),
        *events,
    ):
        out.print_line(line)
    _print_stability(scenario, robot, loop, built_in_name(prepared.written.path), verbose=verbose)
    for line in advice_text.advice_lines(scenario, loop, obstacle, is_resolved=is_resolved(name)):
        out.print_line(line)


def _status(scenario: Scenario, loop: Stability, *, has_warnings: bool) -> str:
    if found := findings(scenario, loop):
        return ", ".join(found)
    status = "valid, with warnings" if has_warnings else "valid"
    is_unknown = stability.overall(loop).stable_with_elections is None
    return status + ", stability unknown" * is_unknown


def _host_warnings(scenario: Scenario) -> list[str]:
    problem = address_problem(rig_of(scenario).address(0).listens_on)
    warnings = [] if problem is None else [f"rig.host is not usable on this machine: {problem}"]
    for joint, host in remote_boards(scenario):
        problem = name_problem(host) or "not an address of this machine; use decmesh run --by-hand"
        warnings.append(f"{joint} has host {host}: {problem}")
    return warnings


def _emulation_warnings(scenario: Scenario) -> Iterator[str]:
    if emulated := [board.joint for board in scenario.boards if board.has_mailbox_firmware]:
        yield (
            f"the firmware and clock rate of {', '.join(emulated)} are not analysed: the verdicts"
            " assume the built-in control law without overruns; run the scenario to test them"
        )


def _print_stability(
    scenario: Scenario, robot: Scenario, loop: Stability, built_in: str | None, *, verbose: bool
) -> None:
    """Print the margins and verdicts of `robot`, which is `scenario` without bus and sockets."""
    if loop.joints and (verbose or stability_text.needs_margins(robot, loop)):
        print_table(stability_text.margins_table(robot, loop))
    lines = [*stability_text.verdict_lines(robot, loop), *stability_text.module_lines(loop)]
    lines += stability_text.cut_lines(robot, loop, verbose=verbose)
    if verbose or scenario.spare_links:  # Spare links that leave a gap are a finding.
        lines += redundancy_text.bridge_lines(scenario, loop.redundancy, built_in)
    for line in lines + stability_text.brake_notes(scenario) * verbose:
        out.print_line(line)


def _arithmetic_lines(scenario: Scenario) -> list[str]:
    if scenario.run.portable_plant or not scenario.run.math.portable:
        return []
    return ["arithmetic: the boards are portable, but the plant is not, because it uses MuJoCo"]
