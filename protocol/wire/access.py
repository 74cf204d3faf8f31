"""Access: which keys each process of a run may use, as Zenoh's access control has it.

Rule 1: whoever hears something sees to it that its sender may say it. The sender is known by the
        name in its certificate: its joint, or one of those below.
Rule 2: whoever says something says it to those alone who may hear it. What somebody may subscribe
        to is not enough: Zenoh sends all there is to a peer that has not yet said what it wants.
Rule 3: what is not granted is refused. A board speaks for its own joint, and nobody else does.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from protocol.wire import keys
from protocol.wire.frames import REPORTS

PLANT = "plant"
OPERATOR, ONLOOKER = "operator", "onlooker"
"""Terminals: one that may command, and one that may ask how the robot is."""
ROLES = (PLANT, OPERATOR, ONLOOKER)
"""Certificate holders other than the boards."""
PUT, SUBSCRIBE = "put", "declare_subscriber"

Grants = Mapping[str, Sequence[str]]
"""Key expressions by the kind of message that may bear them, as Zenoh calls it."""


class Access(NamedTuple):
    """Who a process is, and whom it hears."""

    role: str
    """The name in its certificate."""
    grants: Grants
    """What it may say itself."""
    others: Mapping[str, Grants]
    """What those may say to it that have something to say to it."""


def plant_access(rig: str, joints: Sequence[str]) -> Access:
    """Give what the plant may say, and hear."""
    boards = {joint: _board(rig, joint, ()) for joint in joints}
    terminals = {
        OPERATOR: _terminal(keys.status(rig), keys.control(rig)),
        ONLOOKER: _terminal(keys.status(rig)),
    }
    return Access(PLANT, _plant(rig, joints), boards | terminals)


def board_access(rig: str, joint: str, neighbours: Sequence[str]) -> Access:
    """Give what a board may say, and hear."""
    near = {other: _board(rig, other, [joint]) for other in neighbours}
    return Access(joint, _board(rig, joint, neighbours), {PLANT: _plant(rig, [joint]), **near})


def terminal_access(rig: str, role: str) -> Access:
    """Give what a terminal may ask, `OPERATOR` or `ONLOOKER`, and hear."""
    plant = plant_access(rig, ())
    return Access(role, plant.others[role], {PLANT: plant.grants})


def access_control(access: Access) -> dict[str, Any]:
    """Write it as `access_control` of a Zenoh configuration."""
    everybody = "everybody"
    said = access.grants.get(PUT, ())
    asked = {message: what for message, what in access.grants.items() if message != PUT}
    rules = [*_rules(access.role, asked, "egress")]
    for who, grants in access.others.items():
        heard = [key for key in said if key in grants.get(SUBSCRIBE, ())]
        rules += _rules(who, grants, "ingress")
        rules += _rules(f"{who} hears", {PUT: heard}, "egress")
    subjects = [{"id": who, "cert_common_names": [who]} for who in access.others]
    return {
        "enabled": True,
        "default_permission": "deny",
        "rules": rules,
        "subjects": [{"id": everybody}, *subjects],
        "policies": [
            {
                "rules": [rule["id"] for rule in rules if rule["id"].startswith(f"{who} ")],
                "subjects": [everybody if who == access.role else who],
            }
            for who in (access.role, *access.others)
        ],
    }


def _rules(who: str, grants: Grants, flow: str) -> Iterator[dict[str, Any]]:
    for message, expressions in grants.items():
        if expressions:
            yield {
                "id": f"{who} {message}",
                "messages": [message],
                "flows": [flow],
                "permission": "allow",
                "key_exprs": list(expressions),
            }


def _plant(rig: str, joints: Sequence[str]) -> Grants:
    answers = [keys.ANY_ENROL, keys.status(rig), keys.control(rig)]
    return {
        PUT: [*(keys.observation(rig, joint) for joint in joints), keys.end(rig)],
        SUBSCRIBE: [key for joint in joints for key in _for_plant(rig, joint)],
        "declare_queryable": answers,
        "reply": answers,
        "liveliness_token": [keys.plant_alive(rig)],
        "declare_liveliness_subscriber": [keys.any_alive(rig)],
        "liveliness_query": [keys.any_alive(rig)],
    }


def _board(rig: str, joint: str, neighbours: Sequence[str]) -> Grants:
    said = [keys.link(rig, joint, other) for other in neighbours]
    heard = [keys.link(rig, other, joint) for other in neighbours]
    return {
        PUT: [*_for_plant(rig, joint), *said],
        SUBSCRIBE: [keys.observation(rig, joint), keys.end(rig), *heard],
        "query": [keys.enrol(joint)],
        "liveliness_token": [keys.any_alive(rig, joint)],
        "declare_liveliness_subscriber": [keys.plant_alive(rig)],
        "liveliness_query": [keys.plant_alive(rig)],
    }


def _terminal(*asks: str) -> Grants:
    return {"query": asks}


def _for_plant(rig: str, joint: str) -> list[str]:
    """What a board says to the plant."""
    said = (keys.torque, keys.stalled, keys.fault, keys.trace)
    reports = [keys.report(rig, joint, kind) for kind in REPORTS]
    return [*(key(rig, joint) for key in said), *reports]
