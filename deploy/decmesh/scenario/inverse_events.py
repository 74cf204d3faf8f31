"""The inverse of `event_commands`: `[[event]]` tables that resolve to given commands.

Each table is resolved again and compared. If the usual form of an event does not give exactly the
command, the command is written as recorded, with `do = "command"`.
"""

import json
from collections import Counter
from collections.abc import Iterator, Sequence
from typing import assert_never

from msgspec.structs import asdict, astuple, replace
from pydantic import TypeAdapter

from decmesh.scenario.execution_order import execution_ticks
from decmesh.scenario.inverse_tables import fault_keys, link_keys, module_table
from decmesh.scenario.link_names import named_pairs
from decmesh.scenario.load import event_context_of
from decmesh.scenario.pushes import force_and_direction
from decmesh.scenario.schema.event_commands import EventContext, commands
from decmesh.scenario.schema.event_tables import AnyEvent
from decmesh.scenario.schema.fault_amount import amount_of
from decmesh.scenario.schema.units import Table, duration, in_degrees, in_ms
from plant_server.session.link_actions import initial_link_changes
from protocol.robot import events
from protocol.robot.body_changes import BodyCommand, Load, Swap
from protocol.robot.event_text import JointCommand
from protocol.robot.events import Command, LinkChange, LinkCommand, LinkParameters
from protocol.robot.link_stack import LinkStack
from protocol.robot.modules import Attach, decode_module
from protocol.robot.scenario import Scenario
from protocol.robot.stimuli import Stimulus
from protocol.robot.structure import all_pairs

TimedCommand = tuple[int, Command]
_EVENT: TypeAdapter[AnyEvent] = TypeAdapter(AnyEvent, config={"defer_build": True})


def normalised(command: Command, scenario: Scenario) -> Command:
    """Return the form of a command in which those with the same effect are equal."""
    if isinstance(command, events.StackedSensorFault):  # The plant derives it again.
        return events.SensorFault(*astuple(command))
    if not isinstance(command, LinkCommand):
        return command
    return replace(
        command, pairs=tuple(sorted({*(command.pairs or all_pairs(scenario.adjacency))}))
    )


def pairs_of(table: Table, scenario: Scenario) -> set[tuple[int, int]]:
    """Return the directed links that a table names."""
    link, one_way = table.get("link", "all"), table.get("one_way", False)
    return set(named_pairs(link, scenario.joints, scenario.adjacency, one_way=one_way))


def event_tables(
    schedule: Sequence[TimedCommand], scenario: Scenario
) -> Iterator[tuple[Table, Command]]:
    """Yield a table for each command. A fault and its end become one, with `duration_s`."""
    context, tick_s = event_context_of(scenario), scenario.run.tick_s
    ends, merged = _end_indices(schedule, scenario), set()
    executed_ticks = [*execution_ticks(tick for tick, _ in schedule)]
    for index, (tick, command) in enumerate(schedule):
        if index in merged:
            continue
        time_key: Table = {"at_s": duration(tick, tick_s)}
        table = time_key | _usual_keys(command, scenario)
        end = schedule[ends[index]] if index in ends else None
        # If a start waits in the plant's queue, `duration_s` can postpone its end as well. That
        # changes the motion, unless the end lies after the run anyway.
        if end and (executed_ticks[index] == tick or end[0] >= scenario.run.ticks):
            timed = table | {"duration_s": duration(end[0] - tick, tick_s)}
            if _resolves_to(timed, [(tick, command), end], scenario, context):
                merged.add(ends[index])
                yield timed, command
                continue
        if not _resolves_to(table, [(tick, command)], scenario, context):
            table = time_key | {"do": "command", "command": json.dumps(events.values_of(command))}
        yield table, command


def _end_indices(schedule: Sequence[TimedCommand], scenario: Scenario) -> dict[int, int]:
    """Map each link change or unplug to the command that ends it, if that has its own tick.

    This is the next plug of the same joint, or the next command for the same links if it restores
    the values that the change has replaced.
    """
    per_tick = Counter(tick for tick, _ in schedule)
    ends, latest = {}, dict[int, int]()
    links = {
        pair: scenario.initial_link_parameters(*pair) for pair in all_pairs(scenario.adjacency)
    }
    undo: dict[int, dict[tuple[int, int], LinkParameters]] = {}
    """The parameters before each link change that no later command has touched."""
    for index, (tick, command) in enumerate(schedule):
        change = normalised(command, scenario)
        if isinstance(change, LinkCommand):
            before = {pair: links[pair] for pair in change.pairs}
            after = {pair: events.parameters_after(change, link) for pair, link in before.items()}
            links |= after
            touched = {i: undo.pop(i) for i in list(undo) if undo[i].keys() & after.keys()}
            undone = [i for i, links_before in touched.items() if links_before == after]
            if undone and per_tick[tick] == 1:
                ends[undone[0]] = index
            elif isinstance(change, LinkChange):
                undo[index] = before
        elif isinstance(command, events.HotPlug):
            unplug = latest.pop(command.board, None)
            if isinstance(command, events.Unplug):
                latest[command.board] = index
            elif unplug is not None and per_tick[tick] == 1:
                ends[unplug] = index
    return ends


def _resolves_to(
    table: Table, expected: list[TimedCommand], scenario: Scenario, context: EventContext
) -> bool:
    try:
        actions = commands(_EVENT.validate_python(table), context)
    except ValueError:
        return False
    plain = [(tick, action) for tick, action in actions if isinstance(action, Command)]
    actual = LinkStack(scenario.adjacency, initial_link_changes(scenario)).expand(plain)
    actual_commands, expected_commands = (
        [(tick, normalised(command, scenario)) for tick, command in entries]
        for entries in (actual, expected)
    )
    return actual_commands == expected_commands


def _usual_keys(command: Command, scenario: Scenario) -> Table:
    """Return the keys that a user would write for a command. They may be inexact or invalid."""
    if isinstance(command, LinkCommand):
        link = link_keys(set(command.pairs), scenario)
        if not isinstance(command, LinkChange):
            return {"do": "heal"} | link
        faults = fault_keys(command.changes, scenario)
        return {"do": "cut"} | link if faults == {"cut": 1.0} else {"do": "faults"} | link | faults
    if isinstance(command, events.Tilt):
        size = {"do": "tilt", "peak_to_peak_deg": in_degrees(command.size_rad)}
        return size | _stimulus(command.stimulus)
    if isinstance(command, events.Translation):
        return {"do": "translation", "peak_to_peak_m": command.size_m} | _stimulus(command.stimulus)
    if isinstance(command, events.Disturbance | BodyCommand):
        keys = _segment_event_keys(command, scenario.run.tick_s)
        return {"do": keys["do"], "segment": scenario.link_names[command.link]} | keys
    keys = _board_event_keys(command, in_ms(scenario.run.tick_s))
    return {"do": keys["do"], "joint": scenario.joints[command.board]} | keys


def _segment_event_keys(command: events.Disturbance | BodyCommand, tick_s: float) -> Table:
    match command:
        case events.SidewaysPush(_, _, ticks):
            force_n, direction_deg = force_and_direction(command)
            keys = {"do": "push", "force_n": force_n, "duration_s": duration(ticks, tick_s)}
            return keys | {"direction_deg": direction_deg}
        case events.Push(_, force_n, ticks):
            return {"do": "push", "force_n": force_n, "duration_s": duration(ticks, tick_s)}
        case events.Wrench():
            components = {key: getattr(command, key) for key in ("forward_n", "up_n", "moment_nm")}
            components = {key: value for key, value in components.items() if value}
            return (
                {"do": "wrench", "point_m": command.at_m} | components | _stimulus(command.stimulus)
            )
        case Load(_, mass_kg, at_m, inertia_kg_m2):
            load = {"mass_kg": abs(mass_kg), "point_m": at_m, "inertia_kg_m2": inertia_kg_m2}
            return {"do": "load" if mass_kg > 0.0 else "unload"} | load
        case Swap():
            return {"do": "command"}
        case _:
            assert_never(command)


def _board_event_keys(command: JointCommand, tick_ms: float) -> Table:
    match command:
        case events.ReferenceChange(_, reference_rad):
            return {"do": "reference", "reference_deg": in_degrees(reference_rad)}
        case events.SensorFault(_, sensor, fault, amount, ticks):
            table: Table = {"do": "sensor", "sensor": sensor, "fault": fault}
            if isinstance(command, events.ProtectedSensorFault):
                table["protected"] = True
            if parameter := amount_of(fault, sensor):
                size = in_degrees(amount) if parameter.in_degrees else amount
                table[parameter.key] = duration(amount, tick_ms) if parameter.in_ms else size
            return table | ({"duration_s": duration(ticks, tick_ms / 1e3)} if ticks else {})
        case events.MotorFault(_, fault, share, ticks, protected):
            table = {"do": "motor", "fault": fault} | ({"share": share} if fault == "weak" else {})
            if protected:
                table["protected"] = True
            return table | ({"duration_s": duration(ticks, tick_ms / 1e3)} if ticks else {})
        case events.MidwayUnplug():
            return {"do": "unplug", "mid_tick": True}
        case events.Plug() | events.Unplug():
            return {"do": events.tag_of(command)}
        case Attach(_, line):
            return {"do": "plug", "module": module_table(decode_module(line), tick_ms)}
        case _:
            assert_never(command)


def _stimulus(stimulus: Stimulus) -> Table:
    keys = {
        key.replace("ramp_s", "out_s"): list(value) if isinstance(value, tuple) else value
        for key, value in asdict(stimulus).items()
        if value not in (None, ())
    }
    return {"stimulus": {"kind": stimulus.__struct_config__.tag} | keys}
