"""The consequences of a bus's forecast for the other analyses, and cures for an overload.

The other analyses model the bus as link delay and jitter that span the ages of the newest frame.
"""

from contextlib import suppress
from math import ceil

from msgspec.structs import replace

from decmesh.scenario.bus_forecast import (
    BusForecast,
    LinkForecast,
    bus_forecast,
    frame_load,
    with_bus_delay,
)
from protocol.robot.bus import AGE_TICKS_MAX, BusScope, BusSettings
from protocol.robot.events import DELAY_TICKS_MAX, PERFECT
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from protocol.robot.scenario import ConflictError, LinkFaults, Scenario

INTERVALS_TRIED = 4
COMPACT = "run.link_frame=compact"
SCOPES: tuple[BusScope, ...] = "robot", "limb", "cable"
"""From the fewest lines to the most."""


def without_bus(scenario: Scenario) -> Scenario:
    """Replace the bus by link delays, and lengthen each lumped delay that the data cannot meet."""
    if (forecast := bus_forecast(scenario)) is None:
        return scenario
    faults = []
    for link_forecast in forecast.links:
        link = with_bus_delay(
            scenario.initial_link_parameters(link_forecast.sender, link_forecast.receiver),
            link_forecast,
        )._asdict()
        for key in ("delay_ticks", "jitter_ticks"):
            link[key] = min(link[key], float(DELAY_TICKS_MAX))
        if changes := {key: value for key, value in link.items() if value != getattr(PERFECT, key)}:
            faults.append(LinkFaults(link_forecast.sender, link_forecast.receiver, changes))
    boards = tuple(
        replace(board, lumped_delay_ticks=max(board.lumped_delay_ticks, age))
        for board, age in zip(scenario.boards, data_ages(scenario, forecast), strict=True)
    )
    return replace(scenario, bus=None, link_faults=tuple(faults), boards=boards)


def model_robot(scenario: Scenario) -> Scenario:
    """Return the robot of the linear model, which has neither a bus nor sockets."""
    return fixed_robot(without_bus(scenario))


def is_overloaded(scenario: Scenario) -> bool:
    """Return whether a scenario has a bus that cannot carry all frames."""
    return (forecast := bus_forecast(scenario)) is not None and forecast.overloaded


def delay_overrides(scenario: Scenario) -> tuple[str, ...]:
    """Return the overrides, as for `--set`, of the lumped delays that `without_bus` lengthens."""
    assumed, tick_ms = without_bus(scenario).boards, 1e3 * scenario.run.tick_s
    return tuple(
        f"board.{assumed[i].joint}.lumped_delay_ms={assumed[i].lumped_delay_ticks * tick_ms:.12g}"
        for i in scenario.built_in
        if assumed[i].lumped_delay_ticks > scenario.boards[i].lumped_delay_ticks
    )


def starved_control_link(scenario: Scenario) -> str | None:
    """Return the reason why the loop cannot be analysed if a servo gets no data from above."""
    forecast = bus_forecast(scenario)
    for link in forecast.links if forecast else ():
        is_spare = (link.receiver, link.sender) in scenario.spare_links
        if link.starved and link.sender > link.receiver and not is_spare:
            return f"the bus starves {directed_name(scenario, link)}, whose data the servos need"
    return None


def data_ages(scenario: Scenario, forecast: BusForecast) -> list[int]:
    """Return the ticks that data from the top need to reach each board, without link faults."""
    ages = [0] * len(scenario.boards)
    senders = set(scenario.built_in).union(*scheduled_modules(scenario))
    for link in sorted(forecast.links, reverse=True):  # From the top down, across all lines.
        to_parent = scenario.structure.parents[link.sender] == link.receiver
        if to_parent and not link.starved and link.sender in senders:
            ages[link.receiver] = max(ages[link.receiver], ages[link.sender] + 1 + link.late_ticks)
    return ages


def wiring_fix(scenario: Scenario) -> tuple[str, ...]:
    """Return overrides that cure an overload with more lines; empty if none are found.

    They select a line per limb if possible, and compact frames only if the lines need them too.
    """
    bus, frames = scenario.bus, {tuple[str, ...](): scenario}
    assert bus is not None
    compact = with_compact_frames(scenario)
    if compact is not None and not carries_all_frames(compact, bus):
        frames[COMPACT,] = compact
    for per in SCOPES[SCOPES.index(bus.scope) + 1 :]:
        for overrides, variant in frames.items():
            if carries_all_frames(variant, replace(bus, per=per)):
                return (*overrides, f"bus.per={per}")
    return ()


def with_compact_frames(scenario: Scenario) -> Scenario | None:
    """Return the scenario with compact frames; None if it has them, or cannot have them."""
    if scenario.run.link_frame != "compact":
        with suppress(ConflictError):
            return replace(scenario, run=replace(scenario.run, link_frame="compact"))
    return None


def carries_all_frames(scenario: Scenario, bus: BusSettings) -> bool:
    """Return whether this bus is valid for a scenario, and not overloaded."""
    with suppress(ConflictError):
        if bus.background_load + frame_load(scenario, bus) > 1.0:  # This needs no simulation.
            return False
        forecast = bus_forecast(replace(scenario, bus=bus))
        return forecast is not None and not forecast.overloaded
    return False


def overload_fix(scenario: Scenario) -> tuple[str, ...]:
    """Return overrides with which an overloaded bus carries all frames; empty if none are found.

    They select compact frames if possible, and then the shortest sending interval.
    """
    bus, overrides = scenario.bus, list[str]()
    assert bus is not None
    if (compact := with_compact_frames(scenario)) is not None:
        scenario, overrides = compact, [COMPACT]
    spare = 1.0 - bus.background_load
    busy_ticks = bus.every_ticks * frame_load(scenario, bus)
    min_ticks = max(ceil(busy_ticks / spare), bus.every_ticks)
    for ticks in range(min_ticks, min(min_ticks + INTERVALS_TRIED, AGE_TICKS_MAX + 1)):
        if carries_all_frames(scenario, replace(bus, every_ticks=ticks)):
            return (*overrides, *[f"bus.every_ticks={ticks}"] * (ticks > bus.every_ticks))
    return ()


def directed_name(scenario: Scenario, link: LinkForecast) -> str:
    """Return the name of one direction of a link, such as `hip → knee`."""
    return f"{scenario.joints[link.sender]} → {scenario.joints[link.receiver]}"
