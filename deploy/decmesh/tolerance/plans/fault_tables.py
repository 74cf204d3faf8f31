"""The faults of a plan as tables of a scenario, and in words.

Link, sensor and motor faults are protected, so no `heal` or `ok` of the scenario can end them.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Any, assert_never, cast

from decmesh.scenario.schema.fault_amount import amount_of
from decmesh.tolerance.plans.faults import ALL_LINKS, Fault, Impairment, Plan, Target, seconds
from decmesh.tolerance.plans.kinds import BURST_S, LINK
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import FaultKind, SensorName

Table = dict[str, Any]
DIRECTIONS = {
    0: "forward",
    45: "forward and to the left",
    90: "to the left",
    135: "backward and to the left",
    180: "backward",
    -135: "backward and to the right",
    -90: "to the right",
    -45: "forward and to the right",
}


def link_tables(plan: Plan, tick_s: float) -> list[Table]:
    """Return the `[[link]]` tables of the faults that last for the whole run."""
    return [
        {"link": ALL_LINKS, **_parameters(impairment, tick_s), "protected": True}
        for impairment in plan.impairments
    ]


def _parameters(impairment: Impairment, tick_s: float) -> Table:
    traits, level = impairment.traits, impairment.level
    match traits.level:
        case "probability":
            return {traits.key: level}
        case "ticks":
            return {traits.key: seconds(1e3 * level, tick_s)}
        case "burst rate":
            return {**_burst_transitions(level, tick_s), traits.key: 1.0}
        case _:
            assert_never(traits.level)


def _burst_transitions(level: float, tick_s: float) -> Table:
    # The share of lost frames is start / (start + end). A rate that would need pauses of less than
    # one tick between its bursts gets longer bursts.
    end = min(tick_s / BURST_S, 1.0, (1.0 - level) / level)
    start = end * level / (1.0 - level) if end else 1.0
    return {"burst_start": _rounded(start), "burst_end": _rounded(end)}


def shortens_bursts(scenario: Scenario) -> bool:
    """Return whether the changes of a trace would end more than one burst in ten."""
    changes = Counter(step.pairs for step in LinkTraces(scenario).steps if step.due_tick)
    return (
        10 * BURST_S * max(changes.values(), default=0) > scenario.run.ticks * scenario.run.tick_s
    )


def _rounded(value: float) -> float:
    return float(f"{value:.9g}")


def event_tables(fault: Fault, tick_s: float) -> Iterator[Table]:
    """Yield the `[[event]]` table of each of a fault's spans."""
    for start_tick, end_tick in fault.spans:
        yield {
            "at_s": seconds(start_tick, tick_s),
            **_action(fault, tick_s),
            **({} if fault.lasting else {"duration_s": seconds(end_tick - start_tick, tick_s)}),
            **({"protected": True} if fault.target.traits.part.is_protected else {}),
        }


def _action(fault: Fault, tick_s: float) -> Table:
    event = fault.target.traits.event
    # `do` is set first for the order of the keys in a finding's file.
    return {"do": event["do"], **_target_keys(fault.target), **event, **_value_keys(fault, tick_s)}


def _target_keys(target: Target) -> Table:
    match part := target.traits.part.name:
        case "link" | "segment":
            return {part: target.name}
        case "board" | "motor":
            return {"joint": target.name}
        case "sensor":
            joint, _, sensor = target.name.rpartition(".")
            return {"joint": joint, "sensor": sensor}
        case _:
            assert_never(part)


def _value_keys(fault: Fault, tick_s: float) -> Table:
    keys: Table
    match value := fault.target.traits.value:
        case "none" | "period":
            keys = {}
        case "fault type":
            keys = {"fault": fault.value}
        case "loss":
            keys = {"loss": fault.amount}
        case "delay":
            keys = {"delay_ms": seconds(1e3 * fault.amount, tick_s)}
        case "shift":
            keys = {_size_key(fault): fault.amount}
        case "share":
            keys = {"share": fault.amount}
        case "force":
            keys = _push_keys(fault)
        case _:
            assert_never(value)
    return keys


def _push_keys(fault: Fault) -> Table:
    """Return the force of a push. On two legs it is positive, and has a direction."""
    if (direction_deg := fault.target.direction_deg) is None:
        return {"force_n": fault.amount}
    if fault.amount < 0.0:
        direction_deg += -180 if direction_deg > 0 else 180
    return {"force_n": abs(fault.amount), "direction_deg": float(direction_deg)}


def _size_key(fault: Fault) -> str:
    """Return the key of an offset's or a drift's size, e.g. `offset_deg`."""
    sensor = cast("SensorName", fault.target.name.rpartition(".")[2])
    amount = amount_of(cast("FaultKind", fault.target.traits.event["fault"]), sensor)
    assert amount is not None
    return amount.key


def describe_plan(plan: Plan, tick_s: float) -> list[str]:
    """Describe each fault of a plan."""
    return [
        *(describe(fault, tick_s) for fault in plan.faults),
        *(f"{_impairment(each, tick_s)} on every link" for each in plan.impairments),
    ]


def _impairment(impairment: Impairment, tick_s: float) -> str:
    traits, level = impairment.traits, impairment.level
    size = _milliseconds(level, tick_s) if traits.is_in_ticks else _percent(level)
    return f"{size} {traits.noun}"


def describe(fault: Fault, tick_s: float) -> str:
    """Describe a fault in a few words, e.g. `cut knee-hip for 42 ms at 0.1 s`."""
    extent = "from" if fault.lasting else f"for {_milliseconds(fault.ticks, tick_s)} at"
    return f"{_subject(fault, tick_s)} {extent} {seconds(fault.start_tick, tick_s):.9g} s"


def _subject(fault: Fault, tick_s: float) -> str:
    target = fault.target
    is_all_links = target.traits.part is LINK and target.name == ALL_LINKS
    direction_deg = _value_keys(fault, tick_s).get("direction_deg")
    return target.traits.description.format(
        name="all links" if is_all_links else target.name,
        value=_value_text(fault, tick_s),
        direction="" if direction_deg is None else f" {DIRECTIONS[direction_deg]}",
    )


def _value_text(fault: Fault, tick_s: float) -> str:
    match value := fault.target.traits.value:
        case "none" | "fault type":
            return str(fault.value or "")
        case "period" | "delay":
            return _milliseconds(fault.amount, tick_s)
        case "loss" | "share":
            return _percent(fault.amount)
        case "shift":
            unit = _size_key(fault).partition("_")[2].replace("_", "/").replace("nm", "Nm")
            return f"{fault.amount:.9g} {unit}"
        case "force":
            return f"{_push_keys(fault)['force_n']:.9g} N"
        case _:
            assert_never(value)


def _percent(share: float) -> str:
    return f"{100 * share:.9g} %"


def _milliseconds(ticks: float, tick_s: float) -> str:
    return f"{seconds(1e3 * ticks, tick_s):.9g} ms"
