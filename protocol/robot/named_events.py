"""Conversion of events to and from JSON objects with joint and segment names.

This form lets other programs read recorded events without decmesh. The conversion is lossless, and
the scenario defines the names.
"""

from typing import Any, get_args

from protocol.robot.events import EVENTS, Event, EventError, event_of, values_of
from protocol.robot.scenario import Scenario
from protocol.robot.stimuli import Stimulus

BOARD_FIELDS = frozenset({"board", "sender", "receiver"})
"""Event fields that hold a board index, which is replaced by the joint name."""
SEGMENT_FIELD = "link"
PAIRS, SIDES, SIDE = "pairs", "sides", "joints"
"""Keys for directed links, for the connected groups of boards, and for one group's joints."""
STIMULUS, KIND = "stimulus", "kind"
"""Keys for a stimulus and for its kind."""
STIMULI: dict[str, type[Stimulus]] = {
    str(kind.__struct_config__.tag): kind for kind in get_args(Stimulus)
}


def fields_with_names(event: Event, scenario: Scenario) -> dict[str, Any]:
    """Return an event's fields as a dictionary, with names instead of indices."""
    joints = scenario.joints
    _, *values = values_of(event)

    def with_names(name: str, value: Any) -> Any:
        if name in BOARD_FIELDS:
            return joints[value]
        if name == SEGMENT_FIELD:
            return scenario.link_names[value]
        if name == PAIRS:
            return [
                {"sender": joints[sender], "receiver": joints[receiver]}
                for sender, receiver in value
            ]
        if name == SIDES:
            return [{SIDE: [joints[board] for board in side]} for side in value]
        if name == STIMULUS:
            kind, *parts = value
            return {KIND: kind, **dict(zip(STIMULI[kind].__struct_fields__, parts, strict=True))}
        return value

    fields = event.__struct_fields__
    return {name: with_names(name, value) for name, value in zip(fields, values, strict=True)}


def event_from_fields(tag: str, fields: dict[str, Any], scenario: Scenario) -> Event:
    """Convert the result of `fields_with_names` back to an event. As in JSON, NaN may be a string.

    Raises `EventError`, or KeyError for a missing field.
    """
    joints = scenario.joints

    def with_indices(name: str, value: Any) -> Any:
        if name in BOARD_FIELDS:
            return _index_of(value, joints)
        if name == SEGMENT_FIELD:
            return _index_of(value, scenario.link_names)
        if name == PAIRS:
            return [
                [_index_of(pair[end], joints) for end in ("sender", "receiver")] for pair in value
            ]
        if name == SIDES:
            return [[_index_of(joint, joints) for joint in side[SIDE]] for side in value]
        if name == STIMULUS:
            kind = value[KIND]
            parts = STIMULI[kind].__struct_fields__ if kind in STIMULI else ()
            return [kind, *(value[part] for part in parts)]
        return value

    names = EVENTS[tag].__struct_fields__ if tag in EVENTS else ()
    return event_of([tag, *(with_indices(name, fields[name]) for name in names)], strict=False)


def _index_of(name: Any, names: Any) -> int:
    if name not in names:
        raise EventError(f"unknown name {name!r:.40}; the body has {', '.join(names)}")
    index: int = list(names).index(name)
    return index
