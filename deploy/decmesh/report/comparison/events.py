"""The events of a run as `[[event]]` tables in their usual form, with those that were injected."""

from collections.abc import Iterator
from operator import itemgetter

from decmesh.scenario.inverse_events import event_tables
from decmesh.scenario.schema.units import Table, duration
from protocol.robot.biped import SEGMENTS, SIDES
from protocol.robot.cables import Cables
from protocol.robot.leader_events import LeaderEvent, role_names
from protocol.robot.scenario import Scenario

LOADS = ("force_n", "forward_n", "up_n", "moment_nm")
"""The keys of which each side gets half if an event names no side."""


def usual_events(recorded: list[Table], scenario: Scenario) -> list[Table]:
    """Undo the expansion of durations, of the leader's role and of events for both legs."""
    if scenario.realtime is not None:
        recorded = list(_without_echoes(recorded))
    tables = _with_durations(recorded, scenario.run.tick_s)
    for event in scenario.leader_events:
        # A fault of the leader's cables keeps the links that it has addressed.
        if not (event.action.is_end or isinstance(event.action.command, Cables)):
            _restore_role(tables, event, scenario)
    tables.sort(key=itemgetter("at_s"))
    for table in tables:  # Equal events must have the same text.
        if "duration_s" in table:
            table["duration_s"] = table.pop("duration_s")
    return list(_without_sides(tables)) if scenario.has_two_legs else tables


def _without_echoes(tables: list[Table]) -> Iterator[Table]:
    """Omit the departure or arrival of a realtime board, which follows its command with a delay."""
    latest: dict[str, str] = {}
    for table in tables:
        if table["do"] in ("plug", "unplug"):
            if latest.get(table["joint"]) == table["do"] and "module" not in table:
                continue
            latest[table["joint"]] = table["do"]
        yield table


def _with_durations(tables: list[Table], tick_s: float) -> list[Table]:
    """Turn each plain plug into the duration of the unplug that it ends."""
    merged, unplugs = [], dict[str, Table]()
    for table in map(dict, tables):
        unplug = unplugs.pop(table["joint"], None) if table["do"] == "plug" else None
        if unplug is not None and "module" not in table:
            ticks = round((table["at_s"] - unplug["at_s"]) / tick_s)
            unplug["duration_s"] = duration(ticks, tick_s)
            continue
        merged.append(table)
        if table["do"] == "unplug":
            unplugs[table["joint"]] = table
    return merged


def _restore_role(tables: list[Table], event: LeaderEvent, scenario: Scenario) -> None:
    """Name the leader in its event. The joint that led at that time is a result of the run."""
    action, tick_s = event.action, scenario.run.tick_s
    at_s = duration(event.tick, tick_s)
    candidates = [
        table | {"at_s": at_s}
        for board in scenario.legs[action.leg]
        for table, _ in event_tables([(0, action.on(board))], scenario)
    ]
    executed = (one for one in tables if any(one | table == one for table in candidates))
    if (found := next(executed, None)) is not None:
        tables.remove(found)
    table = next((table for table in candidates if "joint" in table), candidates[0])
    table["joint"] = role_names(two_legs=scenario.has_two_legs)[action.leg]
    for end in scenario.leader_events:
        if action.number and end.action == action.end:
            table["duration_s"] = duration(end.tick - event.tick, tick_s)
    tables.append(table)


def _without_sides(tables: list[Table]) -> Iterator[Table]:
    """Yield an event that both sides have once, under the name without a side."""
    remaining = list(tables)
    while remaining:
        table = remaining.pop(0)
        key = "segment" if "segment" in table else "joint"
        side, _, name = table.get(key, "").partition("_")
        others = [table | {key: f"{other}_{name}"} for other in SIDES if other != side]
        if name == SEGMENTS[-1]:  # The trunk is one rigid body.
            yield table | {key: name}
        elif side in SIDES and others[0] in remaining:
            remaining.remove(others[0])
            loads = {load: len(SIDES) * table[load] for load in LOADS if load in table}
            yield table | {key: name} | loads
        else:
            yield table
