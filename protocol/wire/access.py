"""Zenoh access control: the keys that each process of a run may use.

The receiver of a message checks that the sender may send it. The sender is identified by the name
in its certificate, which is a joint name or one of `ROLES`.

The sender also restricts each message to its permitted receivers. Restricting subscriptions is not
enough, because Zenoh sends everything to a peer that has not declared its interests yet.

Anything that is not granted is denied. Only a joint's own board can publish for that joint.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from protocol.wire import keys
from protocol.wire.frames import REPORTS

PLANT = "plant"
OPERATOR, READ_ONLY = "operator", "onlooker"
"""Client roles: a control client, and a read-only client that may only query the status."""
ROLES = (PLANT, OPERATOR, READ_ONLY)
"""Certificate holders other than the boards."""
PUT, SUBSCRIBE = "put", "declare_subscriber"

Grants = Mapping[str, Sequence[str]]
"""Permitted key expressions, by Zenoh's name for the message type."""


class Access(NamedTuple):
    """The identity and permissions of a process and of its peers."""

    role: str
    """The name in its certificate."""
    grants: Grants
    """The messages that the process may send."""
    peers: Mapping[str, Grants]
    """The messages that each peer may send to the process, by certificate name."""


def plant_access(rig: str, joints: Sequence[str]) -> Access:
    """Return the permissions of the plant and its peers."""
    boards = {joint: _board_grants(rig, joint, ()) for joint in joints}
    clients = {
        OPERATOR: _client_grants(keys.status(rig), keys.control(rig)),
        READ_ONLY: _client_grants(keys.status(rig)),
    }
    return Access(PLANT, _plant_grants(rig, joints), boards | clients)


def board_access(rig: str, joint: str, neighbours: Sequence[str]) -> Access:
    """Return the permissions of a board and its peers."""
    neighbour_grants = {other: _board_grants(rig, other, [joint]) for other in neighbours}
    return Access(
        joint,
        _board_grants(rig, joint, neighbours),
        {PLANT: _plant_grants(rig, [joint]), **neighbour_grants},
    )


def client_access(rig: str, role: str) -> Access:
    """Return the permissions of a client whose role is `OPERATOR` or `READ_ONLY`."""
    plant = plant_access(rig, ())
    return Access(role, plant.peers[role], {PLANT: plant.grants})


def access_control(access: Access) -> dict[str, Any]:
    """Convert permissions to the `access_control` section of a Zenoh configuration."""
    any_peer = "everybody"
    published = access.grants.get(PUT, ())
    other_grants = {
        message: expressions for message, expressions in access.grants.items() if message != PUT
    }
    rules = [*_rules(access.role, other_grants, "egress")]
    for role, grants in access.peers.items():
        subscribed = [key for key in published if key in grants.get(SUBSCRIBE, ())]
        rules += _rules(role, grants, "ingress")
        rules += _rules(f"{role} hears", {PUT: subscribed}, "egress")
    subjects = [{"id": role, "cert_common_names": [role]} for role in access.peers]
    return {
        "enabled": True,
        "default_permission": "deny",
        "rules": rules,
        "subjects": [{"id": any_peer}, *subjects],
        "policies": [
            {
                "rules": [rule["id"] for rule in rules if rule["id"].startswith(f"{role} ")],
                "subjects": [any_peer if role == access.role else role],
            }
            for role in (access.role, *access.peers)
        ],
    }


def _rules(subject: str, grants: Grants, flow: str) -> Iterator[dict[str, Any]]:
    for message, expressions in grants.items():
        if expressions:
            yield {
                "id": f"{subject} {message}",
                "messages": [message],
                "flows": [flow],
                "permission": "allow",
                "key_exprs": list(expressions),
            }


def _plant_grants(rig: str, joints: Sequence[str]) -> Grants:
    queryables = [keys.ANY_ENROL, keys.status(rig), keys.control(rig)]
    to_boards = [key(rig, joint) for key in (keys.observation, keys.unplug) for joint in joints]
    return {
        PUT: [*to_boards, keys.end(rig)],
        SUBSCRIBE: [key for joint in joints for key in _keys_to_plant(rig, joint)],
        "declare_queryable": queryables,
        "reply": queryables,
        "liveliness_token": [keys.plant_alive(rig)],
        "declare_liveliness_subscriber": [keys.any_alive(rig)],
        "liveliness_query": [keys.any_alive(rig)],
    }


def _board_grants(rig: str, joint: str, neighbours: Sequence[str]) -> Grants:
    outgoing = [keys.link(rig, joint, other) for other in neighbours]
    incoming = [keys.link(rig, other, joint) for other in neighbours]
    return {
        PUT: [*_keys_to_plant(rig, joint), *outgoing],
        SUBSCRIBE: [
            keys.observation(rig, joint),
            keys.unplug(rig, joint),
            keys.end(rig),
            *incoming,
        ],
        "query": [keys.enrol(joint)],
        "liveliness_token": [keys.any_alive(rig, joint)],
        "declare_liveliness_subscriber": [keys.plant_alive(rig)],
        "liveliness_query": [keys.plant_alive(rig)],
    }


def _client_grants(*query_keys: str) -> Grants:
    return {"query": query_keys}


def _keys_to_plant(rig: str, joint: str) -> list[str]:
    """Return the keys on which a board publishes to the plant."""
    key_builders = (keys.torque, keys.stalled, keys.fault, keys.trace)
    reports = [keys.report(rig, joint, kind) for kind in REPORTS]
    return [*(key(rig, joint) for key in key_builders), *reports]
