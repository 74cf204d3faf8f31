"""A recording as three tables: one row per tick, per election and per event.

A column's name ends in its unit. States are those at the start of a tick, so the final state is
not included. The events of a whole run include those of the warm-up.
"""

import json
from collections.abc import Callable, Iterator
from enum import IntEnum
from math import nan
from typing import Any

import numpy as np

from decmesh.recording.arrays import Recording
from decmesh.recording.changing_body import measure_body
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.epochs import Epochs
from decmesh.recording.legs import leg_recording
from decmesh.recording.mcap.channels import EVENT
from decmesh.recording.posture import com_m
from decmesh.recording.support_motion import SupportState
from decmesh.recording.table_files import Column, Table, sparse
from decmesh.recording.trajectory import Trajectory
from decmesh.tabular.columns import Integers, blocks
from plant_server.body.foot_state import FootState
from plant_server.body.stance import STANCE_NAMES
from protocol.robot.biped import PITCH_JOINTS
from protocol.robot.biped import SIDES as SIDE_NAMES
from protocol.robot.events import LinkParameters, LinkRequest, MotorFault, tag_of, values_of
from protocol.robot.named_events import PAIRS, SIDE, SIDES, STIMULUS, fields_with_names
from protocol.robot.states import State

CELLS_PER_BLOCK = 24_576
"""Rows times joints."""
SIGNALS_PER_CELL = 16
"""So many named signals take about as much memory as the columns of a joint."""
CHANGES = "changes"
"""The only event field that is expanded into one column per entry."""
SIDEWAYS = "left_n"
"""The event field that only a robot with two legs has a column for."""
REQUEST_FIELDS = ("due_tick", "number", "ends")
"""The fields that only a `LinkRequest` has. The table lists its commands instead."""
FILL_VALUES: dict[str, Any] = {"boolean": -1, "integer": -1, "number": nan}
"""Fill value for missing cells in npz, by field type. Other types use the empty string."""
EVENT_COLUMNS = {
    name: FILL_VALUES.get(schema["type"], "")
    for name, schema in EVENT.fields.items()
    if name not in ("tick", "what", CHANGES, *REQUEST_FIELDS)
} | dict.fromkeys(LinkParameters._fields, nan)
"""The event columns, each with its fill value."""
ABSENT = "absent"
"""The state of a joint without a board."""


def tables(
    recording: Recording,
    on_tick: Callable[[int], None] = lambda _tick: None,
    measure_elections: Callable[[Recording], Table] = lambda _recording: {},
) -> dict[str, Iterator[Table]]:
    """Return the tables `ticks`, `epochs` and `events`, each as an iterator over blocks of rows.

    `measure_elections` returns the last columns of `epochs`, for a planar robot or a leg.
    """
    run = recording.trajectory
    size = max(1, CELLS_PER_BLOCK // (len(run.joints) + len(run.signals) // SIGNALS_PER_CELL))

    def ticks() -> Iterator[Table]:
        for rows in blocks(run.ticks, size):
            yield dict(_ticks(recording, rows))
            on_tick(run.start_tick + rows.stop)

    def elections(part: Recording, joints: list[str]) -> Iterator[Table]:
        if part.epochs is not None:
            appended = measure_elections(part)
            for rows in blocks(len(part.epochs.number), size):
                measured = {name: column[rows] for name, column in appended.items()}
                yield dict(_epochs(part.epochs, joints, rows)) | measured

    def epochs() -> Iterator[Table]:
        yield from elections(recording, run.joints)
        for leg, side in enumerate(SIDE_NAMES if run.scenario.has_two_legs else ()):
            for block in elections(leg_recording(recording, leg), list(PITCH_JOINTS)):
                yield {"leg": np.full(len(block["epoch"]), side, "U5"), **block}

    return {"ticks": ticks(), "epochs": epochs(), "events": iter([_events(recording)])}


def _ticks(recording: Recording, rows: slice) -> Iterator[tuple[str, Column]]:
    run = recording.trajectory.rows(rows)
    yield "tick", np.arange(run.start_tick, run.end_tick)
    yield "time_s", run.times_s[:-1]
    orientations_rad = run.orientations_rad
    for board, joint in enumerate(run.joints):
        yield f"{joint}_angle_rad", run.angles_rad[:-1, board]
        yield f"{joint}_rate_rad_s", run.rates_rad_s[:-1, board]
        yield f"{joint}_torque_nm", run.torques_nm[:, board]
        yield f"{joint}_controlled_rad", run.controlled_rad[:, board]
        yield f"{joint}_state", _enum_names(run.state[:, board], State)
        yield f"{joint}_enabled", run.enabled[:, board]
        yield f"{joint}_epoch", run.epoch[:, board]
        yield f"{joint}_round", run.round[:, board]
        yield f"{joint}_urgency_rad", run.urgency[:, board]
        yield f"{joint}_candidate", run.candidate[:, board]
        yield f"{joint}_answered_ns", recording.answered_ns[rows, board]
        yield f"{joint}_taken_up_ns", recording.taken_up_ns[rows, board]
        yield f"{joint}_decided_ns", recording.decided_ns[rows, board]
        yield f"{joint}_said_ns", recording.all_sent_ns[rows, board]
    yield from _ground_contact(run)
    if any(isinstance(event, MotorFault) for _, event in recording.trajectory.events):
        for board, joint in enumerate(run.joints):
            yield f"{joint}_commanded_nm", run.asked_nm[:, board]
    if run.stance is None:
        com_x_m, com_y_m = measure_body(run, np.arange(run.ticks), orientations_rad[:-1], com_m).T
        yield "com_x_m", com_x_m
        yield "com_y_m", com_y_m
    else:
        yield from zip(STANCE_NAMES, run.stance[:-1].T, strict=True)
    for link, name in enumerate(run.scenario.link_names[: run.scenario.holders.start]):
        yield f"{name}_orientation_rad", orientations_rad[:-1, link]
    yield "plant_opened_ns", recording.opened_ns[rows]
    yield "plant_closed_ns", recording.closed_ns[rows]
    for (sender, receiver), frames in recording.links.items():
        link_name = f"{run.joints[sender]}_to_{run.joints[receiver]}"
        yield f"{link_name}_fate", _enum_names(frames.delivery[rows], DeliveryStatus)
        yield f"{link_name}_heard_tick", frames.consumed_tick[rows]
        sizes = np.ma.masked_array(frames.frame_bytes[rows], frames.lacks_size(rows))
        yield f"{link_name}_size_bytes", sizes
        yield f"{link_name}_sent_ns", frames.sent_ns[rows]
        yield f"{link_name}_arrived_ns", frames.arrived_ns[rows]
    for name, signal in run.signals.items():
        yield name, np.ma.masked_array(signal.values, ~signal.is_set)


def _ground_contact(run: Trajectory) -> Iterator[tuple[str, Column]]:
    if run.support is not None:
        for name, values in zip(SupportState._fields, run.support[:-1].T, strict=True):
            yield f"support_{name}", values
    if run.foot is not None:
        for name, values in zip(FootState._fields, run.foot[:-1].T, strict=True):
            yield f"foot_{name}", values


def _epochs(epochs: Epochs, joints: list[str], rows: slice) -> Iterator[tuple[str, Column]]:
    yield "epoch", epochs.number[rows]
    yield "first_tick", epochs.first_tick[rows]
    yield "latch_tick", epochs.latch_tick[rows]
    yield "agreed_after_rounds", epochs.agreed_after[rows]
    yield "enabled_boards", epochs.enabled[rows].sum(axis=1)
    for board, joint in enumerate(joints):
        yield f"{joint}_member", epochs.members[rows, board].astype(np.int64)
        yield f"{joint}_w_rad", epochs.w_rad[rows, board]
        yield f"{joint}_known_after_rounds", epochs.known_after[rows, board]
        yield f"{joint}_enabled", epochs.enabled[rows, board].astype(np.int64)


def _events(recording: Recording) -> Table:
    """Return a table with a column for every event field, empty where an event lacks it."""
    run = recording.trajectory
    events = [
        (tick, event)
        for tick, event in run.events
        if max(tick, 0) >= run.start_tick and not isinstance(event, LinkRequest)
    ]
    ticks = np.array([tick for tick, _ in events], np.int64)
    named_fields = [_flat(fields_with_names(event, run.scenario)) for _, event in events]
    return {
        "tick": ticks,
        "time_s": ticks * run.tick_s,
        "what": np.array([tag_of(event) for _, event in events], np.str_),
        **{
            name: sparse([fields.get(name) for fields in named_fields], fill)
            for name, fill in EVENT_COLUMNS.items()
            if name != SIDEWAYS or run.scenario.has_two_legs
        },
        "event_json": np.array([json.dumps(values_of(event)) for _, event in events], np.str_),
    }


def _flat(fields: dict[str, Any]) -> dict[str, Any]:
    """Flatten the fields of an event to one scalar per column."""
    changes = fields.pop(CHANGES, {})
    if PAIRS in fields:
        fields[PAIRS] = " ".join("_to_".join(pair.values()) for pair in fields[PAIRS])
    if SIDES in fields:
        fields[SIDES] = " | ".join(" ".join(side[SIDE]) for side in fields[SIDES])
    if STIMULUS in fields:
        fields[STIMULUS] = json.dumps(fields[STIMULUS])
    fields.update(changes)
    return fields


def _enum_names(numbers: Integers, kind: type[IntEnum]) -> Column:
    """Convert enum values to their lower-case names."""
    names = {0: ABSENT, **{member.value: member.name.lower() for member in kind}}
    return np.array([names[number] for number in range(len(names))], np.str_)[numbers]
