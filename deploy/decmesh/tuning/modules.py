"""The runs and the robots on which the gains of a scenario with sockets must hold.

The search rates each candidate on fixed robots: one with empty sockets, and one for each set of
modules. The verification also runs the scenarios in which these modules are attached and detached.
"""

from collections.abc import Iterator, Sequence

from msgspec.structs import replace

from decmesh.scenario.lengthening import lengthened
from plant_server.session.config import plant_config
from plant_server.session.socket_rules import SocketPlan
from protocol.robot.events import Command, Unplug, boards_of
from protocol.robot.modules import Attach
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from protocol.robot.scenario import Scenario, ScenarioEvent

PLUG_INTERVAL_S = 3.0
"""Time between the plugs and unplugs of modules that the scenario does not schedule."""


def check_modules(scenario: Scenario, modules: Sequence[Attach]) -> None:
    """Raise `ModuleError` if the running robot would reject one of the modules."""
    if modules:
        config = plant_config(scenario)
        plan = SocketPlan(config, {}, config.segment_specs, {})
        for command in _plug_commands(modules):
            plan.apply(command)


def plug_runs(scenario: Scenario, modules: Sequence[Attach]) -> dict[str, Scenario]:
    """Return the scenarios that attach and detach modules, by description."""
    runs = {"with its scheduled modules": scenario} if any(scheduled_modules(scenario)) else {}
    if modules:
        runs["while modules are plugged"] = _plugging_run(scenario, modules)
    return runs


def fixed_robots(scenario: Scenario, modules: Sequence[Attach]) -> dict[str, Scenario]:
    """Return the robot with empty sockets and with each set of modules, by description."""
    robots, seen = {"with empty sockets": fixed_robot(scenario)}, []
    for run in plug_runs(scenario, modules).values():
        for attached in scheduled_modules(run):
            if attached in seen:
                continue
            seen.append(attached)
            names = (f"{attached[i].name} in {scenario.joints[i]}" for i in sorted(attached))
            description = f"with {' and '.join(names)}"
            if description in robots:  # Different modules may have the same name.
                description += f" ({len(seen)})"
            robots[description] = fixed_robot(scenario, attached)
    return robots


def unused_sockets(scenario: Scenario, modules: Sequence[Attach]) -> list[str]:
    """Return the names of the sockets for which no module is known."""
    used = {attach.board for attach in modules}.union(*scheduled_modules(scenario))
    return [scenario.joints[socket] for socket in sorted(scenario.sockets - used)]


def _plugging_run(scenario: Scenario, modules: Sequence[Attach]) -> Scenario:
    """Replace the events of the sockets by plugs and unplugs of the given modules."""
    interval_ticks = max(1, round(PLUG_INTERVAL_S / scenario.run.tick_s))
    plugs = [
        ScenarioEvent(number * interval_ticks, command)
        for number, command in enumerate(_plug_commands(modules), start=1)
    ]
    scenario = lengthened(scenario, max(scenario.run.ticks, plugs[-1].tick + interval_ticks))
    others = [e for e in scenario.events if scenario.sockets.isdisjoint(boards_of(e.command))]
    return replace(
        scenario,
        events=tuple(sorted([*others, *plugs], key=lambda event: event.tick)),
    )


def _plug_commands(modules: Sequence[Attach]) -> Iterator[Command]:
    """Attach the modules in order, each replacing the one in its socket; then detach all."""
    occupied: dict[int, None] = {}
    for attach in modules:
        if attach.board in occupied:
            yield Unplug(attach.board)
        occupied[attach.board] = None
        yield attach
    yield from map(Unplug, occupied)
