"""Differences between the inputs of several runs: scenario, mode and versions, but not results.

Each run is described by traits, which are pairs of name and text. Traits that are equal in all runs
are dropped. A comparison report lists the others in scenario order and derives the run labels from
them.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from msgspec import Struct, to_builtins

from decmesh.recording.arrays import Recording
from protocol.robot.biped import SIDES, Biped
from protocol.robot.event_text import EventFormatter
from protocol.robot.scenario import Scenario

NONE = "-"
"""The value of a trait that a run does not have."""
PRESENT = "yes"
LABEL_TRAITS_MAX = 3
"""The largest number of differences that are used in a run's label."""
NAME_LETTERS_MAX = 60
SKIPPED_FIELDS = frozenset(
    {"name", "description", "rig", "link_faults", "events", "leader_events", "boards", "body"}
)
"""Scenario fields that are not traits, or that are handled separately."""


class Trait(NamedTuple):
    """A property in which runs differ."""

    name: str
    values: tuple[str, ...]
    """One value per run."""


def differences(recordings: Sequence[Recording]) -> list[Trait]:
    """Return the traits in which the inputs of the runs differ, named by their keys."""
    all_traits = [dict(_traits(recording)) for recording in recordings]
    names = dict.fromkeys(name for traits in all_traits for name in traits)
    candidates = (
        Trait(name, tuple(traits.get(name, NONE) for traits in all_traits)) for name in names
    )
    return [trait for trait in candidates if len(set(trait.values)) > 1]


def run_labels(traits: Sequence[Trait], folders: Sequence[str]) -> list[str]:
    """Label the runs by their differences, and by their folders where that is ambiguous."""
    labels = [""] * len(folders)
    for trait in traits[:LABEL_TRAITS_MAX]:
        longer = [
            ", ".join(filter(None, (name, _trait_label(trait.name, value))))
            for name, value in zip(labels, trait.values, strict=True)
        ]
        if max(map(len, longer)) > NAME_LETTERS_MAX:
            break
        labels = longer if len(set(longer)) > len(set(labels)) else labels
    counts = Counter(labels)
    return [
        name if name and counts[name] == 1 else f"{name} ({folder})" if name else folder
        for name, folder in zip(labels, folders, strict=True)
    ]


def _trait_label(name: str, value: str) -> str:
    if name in ("scenario", "mode"):
        return value
    if value in (PRESENT, NONE):
        return f"{'with' if value == PRESENT else 'without'} {name}"
    return f"{name.removeprefix('run.').removeprefix('board.')} {value}"


def _traits(recording: Recording) -> Iterator[tuple[str, str]]:
    scenario, facts = recording.trajectory.scenario, recording.facts
    yield "scenario", scenario.name
    in_realtime = recording.realtime is not None
    yield "mode", "realtime" if in_realtime else str(facts.get("mode", NONE))
    yield "body.legs", str(len(scenario.legs))
    yield from _scenario_traits(scenario)
    for name, version in facts.get("versions", {}).items():
        yield f"version of {name}", str(version)
    yield "arithmetic fingerprint", str(facts.get("fingerprint", NONE))


def _scenario_traits(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Yield each scenario value with its key path, and each initial fault and event as text."""
    for name in scenario.__struct_fields__:
        if name not in SKIPPED_FIELDS:
            yield from _leaves(name, getattr(scenario, name))
    if scenario.body is not None:
        yield from _body_traits(scenario.body)
    for board in scenario.boards:
        yield from _leaves(f"board.{board.joint}", board)
    formatter = EventFormatter.from_scenario(scenario)
    for clause in formatter.initial_faults():
        yield clause, PRESENT
    for event in scenario.events:
        at_s = event.tick * scenario.run.tick_s
        yield f"at {at_s:.12g} s, {formatter.event(event.command)}", PRESENT
    for leader_event in scenario.leader_events:
        at_s = leader_event.tick * scenario.run.tick_s
        yield f"at {at_s:.12g} s, {formatter.leader_command(leader_event.action)}", PRESENT


def _body_traits(body: Biped) -> Iterator[tuple[str, str]]:
    yield from _leaves("body.trunk", body.trunk)
    for side, leg in zip(SIDES, body.legs, strict=True):
        yield f"body.{side}.sole_left_m", str(leg.sole_left_m)
        yield f"body.{side}.sole_width_m", str(leg.sole_width_m)
        for hinge in leg.hinges:
            yield from _leaves(f"body.{hinge.joint}", hinge)


def _leaves(path: str, value: Any) -> Iterator[tuple[str, str]]:
    if isinstance(value, Struct):
        value = to_builtins(value)
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from _leaves(f"{path}.{name}", inner)
    elif isinstance(value, list | tuple):
        yield path, ", ".join(map(str, value)) or NONE
    elif isinstance(value, bool):
        yield path, str(value).lower()  # TOML spelling.
    else:
        yield path, NONE if value is None else str(value)
