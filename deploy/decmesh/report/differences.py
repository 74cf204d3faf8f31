"""How several runs differ: what was asked for and with what it was run, not what came of it.

Rule: a run is a list of traits, each a name and a text. What is the same in all runs is left out;
what remains, in the order of the scenario, is the first that a report of several runs says, and
names the runs in all that follows.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any, NamedTuple

from msgspec import Struct, to_builtins

from decmesh.recording.arrays import Recording
from decmesh.recording.event_text import EventFormatter
from protocol.robot.scenario import Scenario

NONE = "-"
"""What a run has for a trait that only others have."""
HAS = "yes"
NAMED_BY = 3
"""Runs are called by at most so many of their differences."""
NAME_LETTERS_MAX = 60
LEFT_OUT = frozenset({"name", "description", "rig", "link_faults", "events", "boards"})
"""Fields of a scenario that are no traits, or that are shown in another way."""


class Trait(NamedTuple):
    """Something in which runs differ."""

    name: str
    values: tuple[str, ...]
    """One for each run."""


def differences(recordings: Sequence[Recording]) -> list[Trait]:
    """Everything in which the runs differ before they begin, by names of keys."""
    all_traits = [dict(_traits(recording)) for recording in recordings]
    names = dict.fromkeys(name for traits in all_traits for name in traits)
    found = (Trait(name, tuple(traits.get(name, NONE) for traits in all_traits)) for name in names)
    return [trait for trait in found if len(set(trait.values)) > 1]


def names_of(found: Sequence[Trait], folders: Sequence[str]) -> list[str]:
    """What to call the runs: by what tells them apart; by their folders where too little does."""
    named = [""] * len(folders)
    for trait in found[:NAMED_BY]:
        longer = [
            ", ".join(filter(None, (name, _as_name(trait.name, value))))
            for name, value in zip(named, trait.values, strict=True)
        ]
        if max(map(len, longer)) > NAME_LETTERS_MAX:
            break
        named = longer if len(set(longer)) > len(set(named)) else named
    times = Counter(named)
    return [
        name if name and times[name] == 1 else f"{name} ({folder})" if name else folder
        for name, folder in zip(named, folders, strict=True)
    ]


def _as_name(name: str, value: str) -> str:
    if name in ("scenario", "mode"):
        return value
    if value in (HAS, NONE):
        return f"{'with' if value == HAS else 'without'} {name}"
    return f"{name.removeprefix('run.').removeprefix('board.')} {value}"


def _traits(recording: Recording) -> Iterator[tuple[str, str]]:
    scenario, facts = recording.trajectory.scenario, recording.facts
    yield "scenario", scenario.name
    in_realtime = recording.realtime is not None
    yield "mode", "realtime" if in_realtime else str(facts.get("mode", NONE))
    yield from _of_scenario(scenario)
    for name, version in facts.get("versions", {}).items():
        yield f"version of {name}", str(version)
    yield "arithmetic fingerprint", str(facts.get("fingerprint", NONE))


def _of_scenario(scenario: Scenario) -> Iterator[tuple[str, str]]:
    """Every value by the path of its key, and what happens in words."""
    for name in scenario.__struct_fields__:
        if name not in LEFT_OUT:
            yield from _leaves(name, getattr(scenario, name))
    for board in scenario.boards:
        yield from _leaves(f"board.{board.joint}", board)
    wording = EventFormatter.of(scenario)
    for clause in wording.standing():
        yield clause, HAS
    for event in scenario.events:
        at_s = event.tick * scenario.run.tick_s
        yield f"at {at_s:g} s, {wording.event(event.command)}", HAS


def _leaves(path: str, value: Any) -> Iterator[tuple[str, str]]:
    if isinstance(value, Struct):
        value = to_builtins(value)
    if isinstance(value, dict):
        for name, inner in value.items():
            yield from _leaves(f"{path}.{name}", inner)
    elif isinstance(value, list | tuple):
        yield path, ", ".join(map(str, value)) or NONE
    elif isinstance(value, bool):
        yield path, str(value).lower()  # As the scenario has it.
    else:
        yield path, NONE if value is None else str(value)
