"""The faults of a plan as tables of a scenario, and in words.

Link, sensor and motor faults are protected, so no `heal` or `ok` of the scenario can end them.
"""

from collections import Counter
from collections.abc import Iterator
from typing import Any, assert_never, cast

from decmesh.scenario.schema.fault_amount import amount_of
from decmesh.tolerance.plans.faults import ALL_LINKS, BURST_S, Fault, Impairment, Plan, seconds
from protocol.robot.link_traces import LinkTraces
from protocol.robot.scenario import Scenario
from protocol.robot.sensors import SHIFTS, FaultKind, SensorName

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
    kind, level = impairment
    if kind == "jitter":
        return {"jitter_ms": seconds(1e3 * level, tick_s)}
    if kind != "bursts":
        return {kind: level}
    # The share of lost frames is start / (start + end). A rate that would need pauses of less than
    # one tick between its bursts gets longer bursts.
    end = min(tick_s / BURST_S, 1.0, (1.0 - level) / level)
    start = end * level / (1.0 - level) if end else 1.0
    return {"burst_start": _rounded(start), "burst_end": _rounded(end), "burst_loss": 1.0}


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
            **({} if fault.target.kind in ("unplug", "push") else {"protected": True}),
        }


def _action(fault: Fault, tick_s: float) -> Table:
    kind, name = fault.target.kind, fault.target.name
    joint, _, sensor = name.rpartition(".")
    action: Table
    match kind:
        case "cut" | "cut-all" | "flap":
            action = {"do": "cut", "link": name}
        case "one-way":
            action = {"do": "cut", "link": name, "one_way": True}
        case "unplug":
            action = {"do": "unplug", "joint": name}
        case "sensor" | "offset" | "drift":
            action = {"do": "sensor", "joint": joint, "sensor": sensor, **_sensor_keys(fault)}
        case "motor-off" | "motor-stuck" | "motor-jammed" | "motor-weak":
            share = {"share": fault.amount} if kind == "motor-weak" else {}
            action = {"do": "motor", "joint": name, "fault": kind.removeprefix("motor-"), **share}
        case "loss":
            action = {"do": "faults", "link": name, "loss": fault.amount}
        case "delay":
            action = {"do": "faults", "link": name, "delay_ms": seconds(1e3 * fault.amount, tick_s)}
        case "push":
            action = {"do": "push", "segment": name, **_push_keys(fault)}
        case _:
            assert_never(kind)
    return action


def _push_keys(fault: Fault) -> Table:
    """Return the force of a push. On two legs it is positive, and has a direction."""
    if (direction_deg := fault.target.direction_deg) is None:
        return {"force_n": fault.amount}
    if fault.amount < 0.0:
        direction_deg += -180 if direction_deg > 0 else 180
    return {"force_n": abs(fault.amount), "direction_deg": float(direction_deg)}


def _sensor_keys(fault: Fault) -> Table:
    if fault.target.kind == "sensor":
        return {"fault": fault.value}
    return {"fault": fault.target.kind, _size_key(fault): fault.amount}


def _size_key(fault: Fault) -> str:
    """Return the key of an offset's or a drift's size, e.g. `offset_deg`."""
    sensor = cast("SensorName", fault.target.name.rpartition(".")[2])
    amount = amount_of(cast("FaultKind", fault.target.kind), sensor)
    assert amount is not None
    return amount.key


def describe_plan(plan: Plan, tick_s: float) -> list[str]:
    """Describe each fault of a plan."""
    return [
        *(describe(fault, tick_s) for fault in plan.faults),
        *(f"{_impairment(each, tick_s)} on every link" for each in plan.impairments),
    ]


def _impairment(impairment: Impairment, tick_s: float) -> str:
    kind, level = impairment
    if kind == "jitter":
        return f"{_milliseconds(level, tick_s)} jitter"
    nouns = {
        "loss": "loss",
        "bursts": f"loss in bursts of {1e3 * BURST_S:.9g} ms",
        "duplicate": "duplication",
        "reorder": "reordering",
        "corrupt": "corruption",
    }
    return f"{100 * level:.9g} % {nouns[kind]}"


def describe(fault: Fault, tick_s: float) -> str:
    """Describe a fault in a few words, e.g. `cut knee-hip for 42 ms at 0.1 s`."""
    extent = "from" if fault.lasting else f"for {_milliseconds(fault.ticks, tick_s)} at"
    return f"{_subject(fault, tick_s)} {extent} {seconds(fault.start_tick, tick_s):.9g} s"


def _subject(fault: Fault, tick_s: float) -> str:
    kind, name, amount = fault.target.kind, fault.target.name, fault.amount
    name = "all links" if name == ALL_LINKS and kind in ("cut-all", "delay") else name
    if kind in SHIFTS:
        unit = _size_key(fault).removeprefix(f"{kind}_").replace("_", "/").replace("nm", "Nm")
        return f"{amount:.9g} {unit} {kind} of {name}"
    if fault.target.direction_deg is not None:
        return (
            f"{abs(amount):.9g} N push {DIRECTIONS[_push_keys(fault)['direction_deg']]} on {name}"
        )
    subjects = {
        "cut-all": f"cut {name}",
        "one-way": f"cut {name} one way",
        "flap": f"{name} flaps every {_milliseconds(amount, tick_s)}",
        "sensor": f"{name} {fault.value}",
        "motor-weak": f"{name} motor at {100 * amount:.9g} % of its torque limit",
        "loss": f"{100 * amount:.9g} % loss on {name}",
        "delay": f"{_milliseconds(amount, tick_s)} delay on {name}",
        "push": f"{amount:.9g} N push on {name}",
    }
    return subjects.get(kind, f"{kind} {name}")


def _milliseconds(ticks: float, tick_s: float) -> str:
    return f"{seconds(1e3 * ticks, tick_s):.9g} ms"
