"""Whether a tick has as many steps as the body of a scenario needs, said before a run begins.

`plant_server.body.step_size` says how many those are. Elements that stand in for a board count
whether the scenario unplugs it or not: a board may die. A body that hangs, which no file can say,
is not near upright and is not judged.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress

from msgspec.structs import replace

from plant_server.body.step_size import Element, StepDemand, step_demand
from plant_server.session.config import PlantConfig, plant_config
from protocol.robot.body_changes import BodyCommand, LoadError, refitted
from protocol.robot.events import Scheduled, Unplug
from protocol.robot.hardware import Segment
from protocol.robot.modules import PLACEHOLDER, Attach, decode_module
from protocol.robot.scenario import SUBSTEPS_MAX, Scenario, ScenarioError

UNITS = {"stiffness": "nm_rad", "damping": "nm_s_rad"}


def check_steps(scenario: Scenario) -> None:
    """Let a scenario pass whose steps are short enough.

    Raises `ScenarioError` with one line that names the key at fault and the substeps that would do.
    """
    config = plant_config(scenario)
    for links in _bodies(config):
        check_body(config, links)


def check_body(config: PlantConfig, links: Sequence[Segment]) -> None:
    """Let a body pass, with these links, for which the steps are short enough.

    Raises `ScenarioError`, as `check_steps`.
    """
    if config.run.fallen_below < 0.0:
        return
    demand, given = _demand(config, links), config.run.substeps
    needed = demand.substeps(config.run.tick_s)
    if needed > given:
        raise ScenarioError(f"{_too_fast(config, demand, given)}; {_remedy(needed)}")


def with_enough_steps(scenario: Scenario) -> Scenario:
    """Give a scenario as many substeps as its body needs. Raises `ScenarioError`."""
    config = plant_config(scenario)
    demands = [_demand(config, links) for links in _bodies(config)]
    demand = max(demands, key=lambda one: one.steps_per_s)
    needed = demand.substeps(config.run.tick_s)
    if needed > SUBSTEPS_MAX:
        raise ScenarioError(f"{_too_fast(config, demand, SUBSTEPS_MAX)}; {_remedy(needed)}")
    return replace(scenario, run=replace(scenario.run, substeps=needed))


def _bodies(config: PlantConfig) -> Iterator[Sequence[Segment]]:
    """The links at first, and as each event of the scenario leaves them."""
    links = config.links
    yield links
    for _, command in config.events:
        with suppress(LoadError):  # `check_socket_events` reports it.
            if (changed := links_after(config, links, command)) is not links:
                yield (links := changed)


def links_after(
    config: PlantConfig, links: tuple[Segment, ...], command: Scheduled
) -> tuple[Segment, ...]:
    """Return the segments after a command; `links` if it has no effect. Raises `LoadError`."""
    if isinstance(command, BodyCommand):
        return refitted(links, command)
    if isinstance(command, Attach | Unplug) and command.board in config.structure.sockets:
        link = decode_module(command.module).link if isinstance(command, Attach) else PLACEHOLDER
        return (*links[: command.board], link, *links[command.board + 1 :])
    return links


def _demand(config: PlantConfig, links: Sequence[Segment]) -> StepDemand:
    return step_demand(
        links,
        [*_own(config), *_standing_in(config)],
        initial_angles_rad=config.initial_angles_rad,
        structure=config.structure,
        arithmetic=config.run.math,
        duration_s=config.run.ticks * config.run.tick_s,
    )


def _own(config: PlantConfig) -> Iterator[Element]:
    for joint, spring in enumerate(config.passive):
        if spring is not None:
            yield Element(joint, spring.stiffness_nm_rad, spring.damping_nm_s_rad)


def _standing_in(config: PlantConfig) -> Iterator[Element]:
    for joint, unattended in enumerate(config.unattended):
        if unattended.how == "passive":
            yield Element(joint, unattended.stiffness_nm_rad, unattended.damping_nm_s_rad)


def _too_fast(config: PlantConfig, demand: StepDemand, steps: int) -> str:
    """Name the key at fault, and what it does."""
    key, value, moved = _at_fault(config, demand)
    tick_ms, time_ms = config.run.tick_s * 1e3, 1e3 / demand.rate_rad_s
    room = f"{steps} step{'s' * (steps > 1)} in a tick of {tick_ms:g} ms"
    return f"{key}: {value} moves the {moved} within {time_ms:.3g} ms, too fast for {room}"


def _at_fault(config: PlantConfig, demand: StepDemand) -> tuple[str, str, str]:
    """Give the key, its value, and what it moves so fast."""
    if demand.cause == "gravity":
        return "run.tick_ms", "gravity", config.segments[demand.joint]
    name = f"{demand.cause}_{UNITS[demand.cause]}"
    values = [
        (getattr(element, name), place)
        for place, elements in (("passive", _own(config)), ("unattended", _standing_in(config)))
        for element in elements
        if element.joint == demand.joint
    ]
    value, place = max(values)
    return f"board.{demand.joint}.{place}.{name}", f"{value:g}", config.joints[demand.joint]


def _remedy(needed: int) -> str:
    if needed > SUBSTEPS_MAX:
        return f"{needed} substeps are needed, but the limit is {SUBSTEPS_MAX}; reduce run.tick_ms"
    return f"set run.substeps={needed} or run.substeps=auto"
