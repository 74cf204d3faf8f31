"""The lines of `check` on a bus: its load, its delay and its problems."""

from collections.abc import Iterator
from decimal import ROUND_CEILING, Context

from decmesh.check.text.advice_text import use_options
from decmesh.prediction.network.bus import (
    COMPACT,
    data_ages,
    directed_name,
    overload_fix,
    wiring_fix,
)
from decmesh.prediction.network.vote_flood import vote_repeats
from decmesh.scenario.bus_forecast import (
    BusForecast,
    fits_without_backfill,
)
from decmesh.scenario.finding import Finding
from decmesh.scenario.line_text import line_loads_text
from protocol.counts import first_names
from protocol.robot.bus import CAN_BIT_RATE_MAX, BusSettings
from protocol.robot.scenario import Scenario

NAMED_MAX = 4
ROUNDED_UP = Context(prec=3, rounding=ROUND_CEILING)


def forecast_lines(forecast: BusForecast, rounds_needed: int | None) -> Iterator[str]:
    """Yield load, worst-case delay and the rounds needed, and then the loads of several lines."""
    parts = [f"bus: {forecast.title}", f"load up to {100 * forecast.load:,.0f} %"]
    if any(link.starved for link in forecast.links):
        parts.append("worst-case frame delay unbounded")
    elif forecast.delay_max_ms is not None:
        delay_ms = float(ROUNDED_UP.create_decimal(repr(forecast.delay_max_ms)))
        parts.append(f"worst-case frame delay {delay_ms:g} ms")
    if rounds_needed is not None:
        parts.append(f"election rounds that suffice without loss: {rounds_needed}")
    yield "; ".join(parts)
    if len(forecast.lines) > 1:
        loads = {line.name: line.load for line in forecast.lines}
        yield f"bus load per line, up to: {line_loads_text(loads)}"


def bus_warnings(
    scenario: Scenario, forecast: BusForecast, remedy: str | None = None
) -> Iterator[str]:
    """Yield the problems of a bus. The `remedy` of a search replaces the untested fixes."""
    assert scenario.bus is not None
    if forecast.overloaded:
        load, where = f"{100 * forecast.load:,.0f} %", _overloaded_lines(forecast)
        problem = f"a load of {load} overloads the bus{where}"
        if forecast.load <= 1.0:
            problem = f"at a load of {load}, frames wait too long for the bus{where}"
        fix = remedy or _remedies(scenario, scenario.bus)
        # The forecast of a ring has a backfill in every frame, which only faults cause.
        when = ", at least after a fault" * scenario.has_compact_copies
        effect = f", so frames are dropped{when}"
        if fits_without_backfill(scenario):
            effect = " only if every frame has a second sample, as for a moment after a fault"
        yield Finding.of(f"bus: {problem}{effect}", fix)
    if starved := [directed_name(scenario, link) for link in forecast.links if link.starved]:
        yield f"bus: starved links: {first_names(starved, NAMED_MAX)}; reduce the load"
    tick_ms, ages = 1e3 * scenario.run.tick_s, data_ages(scenario, forecast)
    stale = [i for i in scenario.built_in if ages[i] > scenario.boards[i].lumped_delay_ticks]
    if stale and not forecast.overloaded:
        late = first_names(
            [f"{scenario.joints[i]} ({ages[i] * tick_ms:g} ms)" for i in stale], NAMED_MAX
        )
        yield (
            f"bus: data reach {late} later than lumped_delay_ms, so samples are held or"
            " extrapolated; the margins assume lumped delays of that length instead"
        )
    election = scenario.election
    omits = forecast.overloaded or scenario.bus.every_ticks > vote_repeats(scenario)
    if omits and election.rule is None and election.active_protocol.may_stay_silent:
        params = " --set 'election.params={}'" * bool(election.params)
        yield Finding(
            f"election.protocol: '{election.protocol}' does not repeat a message that the bus"
            " skips or drops; as an alternative to more repeats, use"
            f" --set election.protocol=max-consensus{params}, or a bus that carries every frame",
            has_override=True,
        )


def _overloaded_lines(forecast: BusForecast) -> str:
    names = [line.name for line in forecast.lines if line.overloaded]
    return f" ({first_names(names, NAMED_MAX)})" if names and len(forecast.lines) > 1 else ""


def _remedies(scenario: Scenario, bus: BusSettings) -> Finding:
    rate = "data_bit_rate" if bus.kind == "can-fd" else "bit_rate"
    remedies = (
        [] if bus.kind == "can" and bus.bit_rate == CAN_BIT_RATE_MAX else [f"raise bus.{rate}"]
    )
    remedies += ["lower bus.background_load"] * (bus.background_load > 0.0)
    remedies.append("choose another bus.kind")
    fixes = [overload_fix(scenario), wiring_fix(scenario)]
    if fixes[0] != (COMPACT,):  # Further lines, unlike a sending interval, keep the data fresh.
        fixes.reverse()
    choices = Finding.of(*(use_options(fix) for fix in fixes if fix), *remedies, separator=", or ")
    return Finding.of("to end only the overload", choices, separator=", ")
