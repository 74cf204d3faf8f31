"""Checks before a run that `run.substeps` is large enough for the body.

`plant_server.body.step_size` computes the required number. Passive elements that replace a motor
always count, because any board may die. A hanging body (negative `fallen_below`, which scenario
files cannot specify) is far from upright and is not checked. Neither is a body with two legs,
which chooses its own steps.
"""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import lru_cache

from msgspec.structs import replace

from plant_server.body.step_size import Element, StepDemand, step_demand
from plant_server.session.config import PlantConfig, plant_config
from protocol.robot.body_changes import BodyCommand, LoadError, apply_body_command
from protocol.robot.events import Scheduled, Unplug
from protocol.robot.hardware import Segment
from protocol.robot.modules import PLACEHOLDER, Attach, decode_module
from protocol.robot.scenario import SUBSTEPS_MAX, Scenario, ScenarioError

UNITS = {"stiffness": "nm_rad", "damping": "nm_s_rad"}
ROTOR_RATIO_MAX = 1e10
"""A rotor this much larger than the two segments that it couples leaves them six valid digits."""
_cached_demand = lru_cache(maxsize=4)(step_demand)
"""The runs of a search or a study mostly have the same body."""


def check_steps(scenario: Scenario) -> None:
    """Check that the steps are short enough for every body that a scenario produces.

    Raises `ScenarioError` with one line that names the responsible key and the required substeps.
    """
    config = plant_config(scenario)
    for segments in _bodies(config):
        check_body(config, segments)


def check_body(config: PlantConfig, segments: Sequence[Segment]) -> None:
    """Check that the steps are short enough for a body with these segments.

    Raises `ScenarioError`, like `check_steps`.
    """
    if config.run.fallen_below < 0.0 or config.body is not None:
        return
    demand, given = _demand(config, segments), config.run.substeps
    needed = demand.substeps(config.run.tick_s)
    if needed > given:
        raise ScenarioError(f"{_too_fast(config, demand, given)}; {_remedy(needed)}")


def with_enough_steps(scenario: Scenario) -> Scenario:
    """Return the scenario with the substeps that its body needs. Raises `ScenarioError`."""
    config = plant_config(scenario)
    demands = [_demand(config, segments) for segments in _bodies(config)]
    demand = max(demands, key=lambda candidate: candidate.steps_per_s)
    needed = demand.substeps(config.run.tick_s)
    if needed > SUBSTEPS_MAX:
        raise ScenarioError(f"{_too_fast(config, demand, SUBSTEPS_MAX)}; {_remedy(needed)}")
    return replace(scenario, run=replace(scenario.run, substeps=needed))


def _bodies(config: PlantConfig) -> Iterator[Sequence[Segment]]:
    """Yield the initial segments, and the segments after each event that changes them."""
    segments = config.segment_specs
    yield segments
    for _, command in config.events:
        with suppress(LoadError):  # `check_socket_events` reports it.
            if (changed := segments_after(config, segments, command)) is not segments:
                yield (segments := changed)


def segments_after(
    config: PlantConfig, segments: tuple[Segment, ...], command: Scheduled
) -> tuple[Segment, ...]:
    """Return the segments after a command; `segments` if it has no effect. Raises `LoadError`."""
    if isinstance(command, BodyCommand):
        return apply_body_command(segments, command)
    if isinstance(command, Attach | Unplug) and command.board in config.structure.sockets:
        segment = decode_module(command.module).link if isinstance(command, Attach) else PLACEHOLDER
        return (*segments[: command.board], segment, *segments[command.board + 1 :])
    return segments


def _demand(config: PlantConfig, segments: Sequence[Segment]) -> StepDemand:
    _check_rotors(config, segments)
    return _cached_demand(
        tuple(segments),
        (*_built_in_elements(config), *_unattended_elements(config)),
        initial_angles_rad=tuple(config.initial_angles_rad),
        structure=config.structure,
        arithmetic=config.run.math,
        duration_s=config.run.ticks * config.run.tick_s,
    )


def _check_rotors(config: PlantConfig, segments: Sequence[Segment]) -> None:
    """Raise `ScenarioError` for a rotor that makes the mass matrix numerically singular."""
    above_kg = config.structure.sums_above([segment.mass_kg for segment in segments])
    inertias_kg_m2 = [
        s.inertia_kg_m2 + s.mass_kg * s.com_m * s.com_m + carried_kg * s.length_m * s.length_m
        for s, carried_kg in zip(segments, above_kg, strict=True)
    ]
    for joint, parent in enumerate(config.structure.parents[1:], start=1):
        armature_kg_m2 = segments[joint].armature_kg_m2
        limit_kg_m2 = ROTOR_RATIO_MAX * (inertias_kg_m2[joint] + inertias_kg_m2[parent])
        if armature_kg_m2 > limit_kg_m2:
            raise ScenarioError(
                f"board.{joint}.actuator.armature_kg_m2: {armature_kg_m2:g} is too large to compute"
                f" with the light segments at {config.joints[joint]}; use less than"
                f" {limit_kg_m2:.3g} or heavier segments"
            )


def _built_in_elements(config: PlantConfig) -> Iterator[Element]:
    for joint, spring in enumerate(config.passive):
        if spring is not None:
            yield Element(joint, spring.stiffness_nm_rad, spring.damping_nm_s_rad)


def _unattended_elements(config: PlantConfig) -> Iterator[Element]:
    for joint, unattended in enumerate(config.unattended):
        if unattended.how == "passive":
            yield Element(joint, unattended.stiffness_nm_rad, unattended.damping_nm_s_rad)


def _too_fast(config: PlantConfig, demand: StepDemand, steps: int) -> str:
    """Describe the setting that is too fast for the given number of steps."""
    key, value, part = _responsible_setting(config, demand)
    tick_ms, time_ms = config.run.tick_s * 1e3, 1e3 / demand.rate_rad_s
    budget = f"{steps} step{'s' * (steps > 1)} in a tick of {tick_ms:g} ms"
    return f"{key}: {value} moves the {part} within {time_ms:.3g} ms, too fast for {budget}"


def _responsible_setting(config: PlantConfig, demand: StepDemand) -> tuple[str, str, str]:
    """Return the responsible key, its value, and the joint or segment that it moves."""
    if demand.cause == "gravity":
        return "run.tick_ms", "gravity", config.segment_names[demand.joint]
    name = f"{demand.cause}_{UNITS[demand.cause]}"
    values = [
        (getattr(element, name), table)
        for table, elements in (
            ("passive", _built_in_elements(config)),
            ("unattended", _unattended_elements(config)),
        )
        for element in elements
        if element.joint == demand.joint
    ]
    value, table = max(values)
    return f"board.{demand.joint}.{table}.{name}", f"{value:g}", config.joints[demand.joint]


def _remedy(needed: int) -> str:
    if needed > SUBSTEPS_MAX:
        return f"{needed} substeps are needed, but the limit is {SUBSTEPS_MAX}; reduce run.tick_ms"
    return f"set run.substeps={needed} or run.substeps=auto"
