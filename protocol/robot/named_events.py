"""Events as objects, with joints and links by their names: for whoever reads them without us.

Rule: back and forth gives the same event. What a name stands for follows from the scenario.
"""

from typing import Any, get_args

from protocol.robot.events import EVENTS, Event, EventError, event_of, values_of
from protocol.robot.scenario import Scenario
from protocol.robot.stimuli import Stimulus

OF_A_BOARD = frozenset({"board", "sender", "receiver"})
"""Fields of events that are boards, each named by its joint."""
OF_A_LINK = "link"
PAIRS, SIDES, SIDE = "pairs", "sides", "joints"
"""Directed links; boards grouped by who reaches whom, and what such a group is."""
STIMULUS, KIND = "stimulus", "kind"
"""How something moves in time, and which kind of stimulus that is."""
STIMULI: dict[str, type[Stimulus]] = {
    str(kind.__struct_config__.tag): kind for kind in get_args(Stimulus)
}


def named(event: Event, scenario: Scenario) -> dict[str, Any]:
    """Fields of an event by name."""
    joints = scenario.joints
    _, *values = values_of(event)

    def with_names(name: str, value: Any) -> Any:
        if name in OF_A_BOARD:
            return joints[value]
        if name == OF_A_LINK:
            return scenario.link_names[value]
        if name == PAIRS:
            return [{"sender": joints[one], "receiver": joints[other]} for one, other in value]
        if name == SIDES:
            return [{SIDE: [joints[board] for board in side]} for side in value]
        if name == STIMULUS:
            kind, *parts = value
            return {KIND: kind, **dict(zip(STIMULI[kind].__struct_fields__, parts, strict=True))}
        return value

    fields = event.__struct_fields__
    return {name: with_names(name, value) for name, value in zip(fields, values, strict=True)}


def event_from(what: str, fields: dict[str, Any], scenario: Scenario) -> Event:
    """Read what `named` has written, as JSON: NaN is a word there.

    Raises `EventError`, or KeyError for a field that is missing.
    """
    joints = scenario.joints

    def meant(name: str, value: Any) -> Any:
        if name in OF_A_BOARD:
            return _place(value, joints)
        if name == OF_A_LINK:
            return _place(value, scenario.link_names)
        if name == PAIRS:
            return [[_place(pair[end], joints) for end in ("sender", "receiver")] for pair in value]
        if name == SIDES:
            return [[_place(joint, joints) for joint in side[SIDE]] for side in value]
        if name == STIMULUS:
            kind = value[KIND]
            parts = STIMULI[kind].__struct_fields__ if kind in STIMULI else ()
            return [kind, *(value[part] for part in parts)]
        return value

    names = EVENTS[what].__struct_fields__ if what in EVENTS else ()
    return event_of([what, *(meant(name, fields[name]) for name in names)], strict=False)


def _place(name: Any, known: Any) -> int:
    if name not in known:
        raise EventError(f"unknown name {name!r:.40}; the body has {', '.join(known)}")
    place: int = list(known).index(name)
    return place
