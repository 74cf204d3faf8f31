"""The inverse of `split_legs`: three planar boards and a `[body]` that give a resolved biped."""

from pydantic import BaseModel

from decmesh.scenario.schema.tables import BoardTable, UnattendedTable
from decmesh.scenario.schema.units import Table
from decmesh.scenario.two_legs.holders import holder_table
from decmesh.scenario.two_legs.split import (
    NOT_ON_HOLDERS,
    nearest_pitch_joint,
    scaled,
    with_torque_limit,
)
from protocol.robot.biped import (
    CHAIN_JOINTS,
    PITCH_JOINTS,
    SEGMENTS,
    SIDES,
    Biped,
    Hinge,
    RigidPart,
)

DERIVED_ON_HOLDERS = ("joint", "parent", *NOT_ON_HOLDERS)


def two_leg_tables(body: Biped, boards: list[Table], tick_ms: float) -> Table:
    """Return `board` and `body`, given the table of each single board."""
    tables = {board["joint"]: with_torque_limit(board) for board in boards}
    planar, own = [], {}
    for joint, segment in zip(PITCH_JOINTS, SEGMENTS, strict=True):
        sides = [_planar(tables[f"{side}_{joint}"], joint, segment) for side in SIDES]
        shared = _shared(*sides)
        planar.append(scaled(shared, 2.0))
        for side, table in zip(SIDES, sides, strict=True):
            own[f"{side}_{joint}"] = _changes(table, shared, BoardTable)
    for joint in list(tables)[len(CHAIN_JOINTS) :]:
        inherited = holder_table(joint, tables[nearest_pitch_joint(body, joint)], tick_ms)
        wanted, given = (_without(t, *DERIVED_ON_HOLDERS) for t in (tables[joint], inherited))
        own[joint] = _changes(wanted, given, BoardTable)
    others = "boards" if len(tables) > len(CHAIN_JOINTS) else "rigid"
    own = {joint: keys for joint, keys in own.items() if keys}
    return {"board": planar, "body": _body(body, others) | ({"board": own} if own else {})}


def _without(table: Table, *keys: str) -> Table:
    return {key: value for key, value in table.items() if key not in keys}


def _planar(board: Table, joint: str, segment: str) -> Table:
    return _without(board, "parent") | {"joint": joint, "link": board["link"] | {"name": segment}}


def _shared(left: Table, right: Table) -> Table:
    """Return the left values of the keys that both tables have."""
    return {
        key: _shared(value, right[key]) if isinstance(value, dict) else value
        for key, value in left.items()
        if key in right
    }


def _changes(wanted: Table, given: Table, model: type[BaseModel] | None) -> Table:
    """Return the keys that make `given` equal to `wanted`, in which defaults are omitted."""
    changes: Table = {}
    for key in wanted | given:
        default = model.model_fields[key].default if model else None
        if isinstance(given.get(key), dict):
            inner = type(default) if isinstance(default, BaseModel) else None
            inner = UnattendedTable if key == "unattended" else inner
            if changed := _changes(wanted.get(key, {}), given[key], inner):
                changes[key] = changed
        elif (value := wanted.get(key, default)) != given.get(key):
            changes[key] = value
    return changes


def _body(body: Biped, others: str) -> Table:
    left, right = body.legs
    table: Table = {"legs": 2, "others": others, "sole_width_m": left.sole_width_m}
    table["initial_left_m_s"] = body.initial_left_m_s
    table |= {"sideways_gain": body.sideways_gain, "sideways_kd_s": body.sideways_kd_s}
    if any(leg.sole_left_m != leg.hinges[-1].anchor_m[1] for leg in body.legs):
        table["stance_width_m"] = left.sole_left_m - right.sole_left_m
    legs = zip(SIDES, body.legs, strict=True)
    hinges = {side: [_hinge(hinge) for hinge in leg.hinges] for side, leg in legs}
    return table | {"trunk": _part(body.trunk)} | hinges


def _hinge(hinge: Hinge) -> Table:
    joint = hinge.joint.partition("_")[2]
    table: Table = {"joint": joint, "anchor_m": list(hinge.anchor_m), "axis": list(hinge.axis)}
    return table if hinge.part is None else table | {"part": _part(hinge.part)}


def _part(part: RigidPart) -> Table:
    return {
        "mass_kg": part.mass_kg,
        "com_m": list(part.com_m),
        "inertia_kg_m2": list(part.inertia_kg_m2),
    }
