"""The complete changes of a network that `check` tries: a bus and the rounds."""

from collections.abc import Iterator
from contextlib import suppress
from itertools import product

from msgspec.structs import replace

from decmesh.check.overrides import Apply, Overrides
from decmesh.prediction.network.bus import (
    COMPACT,
    SCOPES,
    carries_all_frames,
    is_overloaded,
    overload_fix,
    with_compact_frames,
)
from decmesh.prediction.network.planar_robots import fault_free_robots
from decmesh.prediction.network.rounds import has_built_in_rounds, round_advice
from protocol.robot.bus import DEFAULTS, BusSettings
from protocol.robot.scenario import Scenario, ScenarioError

SERIAL_BIT_RATES = 1_000_000, 3_000_000, 10_000_000
"""Common limits of UARTs and RS-485 transceivers."""
HARDWARE_KEYS = "bus.per=", "bus.bit_rate=", "bus.kind="


def changes_bus_hardware(overrides: Overrides) -> bool:
    """Return whether overrides need other cables, transceivers or controllers."""
    return any(each.startswith(HARDWARE_KEYS) for each in overrides)


def network_remedies(scenario: Scenario, apply: Apply) -> Iterator[Overrides]:
    """Yield valid changes that leave no overload and enough rounds. Settings precede hardware."""
    for bus in _bus_changes(scenario):
        with suppress(ScenarioError):  # For example, a resolved scenario accepts no overrides.
            changed = apply(bus)
            remedy = *bus, *_rounds(changed)
            if not is_overloaded(apply(remedy)):
                yield remedy


def _rounds(scenario: Scenario) -> Overrides:
    if not has_built_in_rounds(scenario):
        return ()
    legs = map(round_advice, fault_free_robots(scenario).values())
    return max(legs, key=lambda leg: leg.rounds_needed or 0).fix


def _bus_changes(scenario: Scenario) -> Iterator[Overrides]:
    if not is_overloaded(scenario):
        yield ()
    if (bus := scenario.bus) is None:
        return
    slower = overload_fix(scenario) if is_overloaded(scenario) else ()
    changes = dict.fromkeys(filter(None, (_every_tick(scenario, bus), slower)))
    yield from sorted(changes, key=changes_bus_hardware)
    if bus.kind == "can":  # It has no higher bit rate.
        faster = replace(bus, kind="can-fd", data_bit_rate=DEFAULTS["can-fd"]["data_bit_rate"])
        if (change := _every_tick(replace(scenario, bus=faster), faster)) is not None:
            yield "bus.kind=can-fd", *change


def _every_tick(scenario: Scenario, bus: BusSettings) -> Overrides | None:
    """Return the least change with which every link sends in every tick; None if none is found.

    Compact frames need no other hardware, so they come before more lines and a higher bit rate.
    """
    frames = {(): scenario, (COMPACT,): with_compact_frames(scenario)}
    rates = [rate for rate in SERIAL_BIT_RATES if rate > bus.bit_rate and not bus.is_can]
    current = {"every_ticks": bus.every_ticks, "per": bus.scope, "bit_rate": bus.bit_rate}
    scopes = SCOPES[SCOPES.index(bus.scope) :]
    for rate, per, (frame, variant) in product([bus.bit_rate, *rates], scopes, frames.items()):
        keys = {"every_ticks": 1, "per": per, "bit_rate": rate}
        changed = replace(bus, **keys, data_bit_rate=bus.data_bit_rate if bus.is_can else rate)
        if variant is not None and carries_all_frames(variant, changed):
            return *frame, *(f"bus.{key}={new}" for key, new in keys.items() if new != current[key])
    return None
