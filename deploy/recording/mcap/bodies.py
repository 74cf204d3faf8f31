"""Records as the bodies of messages, and back: `schema` says what each field means.

Rule: back and forth gives the same record, bytes of frames included.
"""

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from itertools import starmap
from operator import index
from typing import Any

import msgspec

from deploy.recording.epochs import Epochs
from deploy.recording.mcap.frame_bodies import struct_of
from deploy.recording.support_motion import SupportState
from plant_server.session.record import Outcome, TickRecord, TickWallTimes, UndrivenJoint
from plant_server.spool.spool import recorded_scenario
from protocol.robot.canonical_json import canonical_json
from protocol.robot.events import Event, tag_of
from protocol.robot.host_paths import without_host_paths
from protocol.robot.named_events import event_from, named
from protocol.robot.scenario import Scenario, canonical
from protocol.robot.states import COUNTERS
from protocol.wire.fields import fields
from protocol.wire.frames import (
    LinkUse,
    Report,
    TorqueFrame,
    encode,
)

Body = dict[str, Any]
WHOLE_END = 2**63
ByJoint = Callable[..., Any]
"""Takes a value for each joint, from the ground up, and gives them the names of the joints."""


def by_joint(joints: Sequence[str]) -> ByJoint:
    """For the joints of one body."""
    names = {f"joint_{number}": joint for number, joint in enumerate(joints)}
    return msgspec.defstruct("ByJoint", list(names), rename=names, gc=False)


def of_scenario(scenario: Scenario) -> Body:
    """What was run."""
    run = scenario.run
    return {
        "name": scenario.name,
        "seed": run.seed,
        "joints": scenario.joints,
        "tick_s": run.tick_s,
        "digest": scenario.digest.hex(),
        "resolved": json.loads(canonical(without_host_paths(scenario))),
    }


def to_scenario(body: Body) -> Scenario:
    """What was run. Raises ValueError."""
    return recorded_scenario(canonical_json(body["resolved"]))


def of_facts(facts: dict[str, Any]) -> Body:
    """Facts of the run; those of older recordings may be missing."""
    known = {name: str(facts.get(name, "")) for name in ("mode", "started", "fingerprint")}
    return {**known, "all": facts}


def to_facts(body: Body) -> dict[str, Any]:
    """Facts of the run."""
    facts: dict[str, Any] = body["all"]
    return facts


def of_tick(record: TickRecord, joints: ByJoint, support: SupportState | None = None) -> Body:
    """The body in one tick, and what it stands on, if that moves in this run."""
    return {
        "tick": record.tick,
        "angles_rad": joints(*record.angles_rad),
        "rates_rad_s": joints(*record.rates_rad_s),
        "torques_nm": joints(*record.torques_nm),
        **_of_support(support),
    }


def to_tick(
    body: Body, joints: Sequence[str], answers: Sequence[bytes], events: Sequence[Event]
) -> TickRecord:
    """A record, with what was said on the other channels in the same tick."""
    return TickRecord(
        body["tick"],
        _floats(of_joints(body["angles_rad"], joints)),
        _floats(of_joints(body["rates_rad_s"], joints)),
        _floats(of_joints(body["torques_nm"], joints)),
        tuple(answers),
        tuple(events),
    )


def to_torque(body: Body) -> bytes:
    """The frame, as it was on the wire."""
    if "frame_hex" in body:
        return bytes.fromhex(body["frame_hex"])
    values = {name: body[name] for name in TorqueFrame._fields}
    for name in ("torque_nm", "controlled_rad", "urgency"):
        values[name] = float(values[name])
    values["counter"] = COUNTERS.index(body["counter"])
    values["links"] = tuple(LinkUse(**use) for use in body["links"])
    return encode(TorqueFrame(**values))


def of_epochs(found: Epochs | None, joints: Sequence[str]) -> Iterator[Body]:
    """Elections, in their order."""
    if found is None:
        return

    def of_members(members: Any, values: Any) -> Body:
        columns = zip(joints, members, values.tolist(), strict=True)
        return {joint: value for joint, member, value in columns if member}

    for i, members in enumerate(found.members):
        yield {
            "epoch": int(found.number[i]),
            "tick": int(found.latch_tick[i]),
            "began_tick": int(found.first_tick[i]),
            "members": [joint for joint, member in zip(joints, members, strict=True) if member],
            "w_rad": of_members(members, found.w_rad[i]),
            "rounds_to_agreement": int(found.agreed_after[i]),
            "known_after_rounds": of_members(members, found.known_after[i]),
            "y": of_members(members, found.enabled[i].astype(int)),
        }


def of_event(tick: int, event: Event, scenario: Scenario) -> Body:
    """What happened to the robot."""
    return {"tick": tick, "what": tag_of(event), **named(event, scenario)}


def to_event(body: Body, scenario: Scenario) -> Event:
    """What happened to the robot. Raises ValueError or KeyError."""
    return event_from(body["what"], body, scenario)


def of_walls(tick: int, walls: TickWallTimes, joints: ByJoint) -> Body:
    """When the plant did what."""
    return {
        "tick": tick,
        "opened_ns": walls.opened_ns,
        "answered_ns": joints(*walls.answered_ns),
        "closed_ns": walls.closed_ns,
    }


def to_walls(body: Body, joints: Sequence[str]) -> TickWallTimes:
    """When the plant did what."""
    return TickWallTimes(
        _whole(body["opened_ns"]),
        tuple(map(_whole, of_joints(body["answered_ns"], joints))),
        _whole(body["closed_ns"]),
    )


def of_report(report: Report) -> Body:
    """What a board reported for the recording."""
    body = report._asdict()
    kind: Any = type(report)
    for of in fields(kind):
        if of.repeats:
            body[of.name] = [*starmap(struct_of(of.type._fields), body[of.name])]
    return body


def to_report(kind: type[Report], body: Body) -> Report:
    """What a board reported for the recording."""
    report: Report = _mirror(kind, body)
    return report


def _mirror(kind: Any, body: Body) -> Any:
    """A message of the wire, or an entry of one, from what mirrors it."""
    values: list[Any] = []
    for of in fields(kind):
        value = body[of.name]
        values.append(
            tuple(_part(of.type, entry) for entry in value) if of.repeats else _part(of.type, value)
        )
    return kind(*values)


def _part(kind: Any, value: Any) -> Any:
    if hasattr(kind, "_fields"):
        return _mirror(kind, value)
    return _whole(value) if kind is int else kind(value)


def of_outcome(outcome: Outcome, joints: ByJoint, support: SupportState | None = None) -> Body:
    """How the run ended."""
    return {
        **outcome._asdict(),
        "angles_rad": joints(*outcome.angles_rad),
        "rates_rad_s": joints(*outcome.rates_rad_s),
        "undriven": [
            {**joint._asdict(), "has_board": int(joint.has_board)} for joint in outcome.undriven
        ],
        **_of_support(support),
    }


def of_refused(
    by_link: dict[tuple[str, str], dict[str, int]], by_network: dict[str, dict[str, int]]
) -> Body:
    """What boards refused, by reason: by sender and receiver, and by joint."""
    return {
        "by_link": [
            {"sender": sender, "receiver": receiver, "reason": reason, "frames": frames}
            for (sender, receiver), reasons in by_link.items()
            for reason, frames in reasons.items()
            if frames
        ],
        "by_network": [
            {"joint": joint, "reason": reason, "frames": frames}
            for joint, reasons in by_network.items()
            for reason, frames in reasons.items()
        ],
    }


def to_outcome(body: Body, joints: Sequence[str]) -> Outcome:
    """How the run ended."""
    undriven = tuple(
        UndrivenJoint(**{**joint, "has_board": bool(joint["has_board"])})
        for joint in body["undriven"]
    )
    return Outcome(
        body["tick"],
        _floats(of_joints(body["angles_rad"], joints)),
        _floats(of_joints(body["rates_rad_s"], joints)),
        body["ending"],
        float(body["wall_s"]),
        undriven,
    )


def of_joints(values: Mapping[str, Any], joints: Sequence[str]) -> list[Any]:
    """What each joint has, from the ground up. Raises ValueError unless each has one."""
    if len(values) != len(joints):
        raise ValueError(f"{', '.join(map(str, values))} are not the joints {', '.join(joints)}")
    return [values[joint] for joint in joints]


def _of_support(support: SupportState | None) -> Body:
    return {} if support is None else {"support": support._asdict()}


def _whole(number: int) -> int:
    """A number that is one, and of 64 bits; raises TypeError or ValueError."""
    if not -WHOLE_END <= index(number) < WHOLE_END:
        raise ValueError(f"{number} is too large")
    return number


def _floats(numbers: Sequence[float | str]) -> tuple[float, ...]:
    """Numbers of a message; one that is none came as a string."""
    return tuple(map(float, numbers))
