"""All warnings of `check` on a valid scenario, in their printed order. None is an error."""

from collections.abc import Iterator, Sequence

from decmesh.check.advice import LegStability
from decmesh.check.text.advice_text import NO_OVERRIDES, rounds_remedy, warning_remedy
from decmesh.check.text.bus_text import bus_warnings
from decmesh.check.text.election_text import election_warnings
from decmesh.check.text.link_text import isolation_warnings, timeout_warnings
from decmesh.check.text.redundancy_text import redundancy_warnings
from decmesh.check.text.stability_text import program_notes
from decmesh.launch.disk_space import expected_size, space_warnings
from decmesh.launch.emulation import firmware_notes
from decmesh.launch.folders import RUNS
from decmesh.launch.rigs import remote_boards
from decmesh.metrics.injected.lost_events import event_warnings
from decmesh.prediction.loop.loop_text import friction_notes
from decmesh.prediction.network.bus import model_robot
from decmesh.scenario.bus_forecast import bus_forecast
from decmesh.scenario.finding import Finding
from decmesh.scenario.prepare import Prepared
from protocol.process.addresses import address_problem, name_problem
from protocol.process.scenario_loader import is_resolved
from protocol.robot.scenario import Scenario
from protocol.wire.wiring import rig_of


def check_warnings(
    name: str,
    prepared: Prepared,
    analysis: LegStability,
    claim_notes: Sequence[str],
    *,
    as_json: bool,
) -> list[Finding]:
    """Return the warnings. With `as_json`, each repeats the advice instead of referring to it."""
    scenario = prepared.scenario
    lines = [*_host_warnings(scenario), *prepared.notes, *claim_notes]
    lines += (line for line in event_warnings(scenario) if line not in lines)
    lines += [*space_warnings(expected_size(scenario), RUNS), *firmware_notes(scenario)]
    lines += _analysis_warnings(scenario, analysis, as_json=as_json)
    warnings = [Finding.of(line) for line in lines]
    if is_resolved(name) and any(warning.has_override for warning in warnings):
        warnings.append(Finding(NO_OVERRIDES))
    return warnings


def _analysis_warnings(
    scenario: Scenario, analysis: LegStability, *, as_json: bool
) -> Iterator[str]:
    """Yield the problems of the network, and the parts that the linear model omits."""
    robot, result, forecast = model_robot(analysis.robot), analysis.result, bus_forecast(scenario)
    if forecast:
        yield from bus_warnings(scenario, forecast, warning_remedy(result, as_json=as_json))
    if not (forecast and forecast.overloaded):  # The rounds depend on the bus that replaces it.
        yield from election_warnings(robot, result, rounds_remedy(result, as_json=as_json))
    yield from isolation_warnings(scenario)
    recommended = result.agreement.recommended if result.agreement else None
    yield from redundancy_warnings(scenario, result.redundancy, recommended)
    yield from friction_notes(robot)
    yield from _emulation_warnings(scenario)
    yield from program_notes(scenario)
    yield from timeout_warnings(scenario)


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
