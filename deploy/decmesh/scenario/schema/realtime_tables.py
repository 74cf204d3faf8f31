"""The `[realtime]` table: its keys, its conflicts and its resolved form."""

from collections.abc import Iterator, Sequence
from typing import Annotated, Literal, NamedTuple

from pydantic import BaseModel, ConfigDict, Field, ValidationError

from decmesh.scenario.ticks import period_ticks
from protocol.robot.loop_rates import rate_text
from protocol.robot.scenario import RealtimeSettings

SETTLE_MS = 500.0
"""Time before the release, beyond the delay line, for the boards to learn the plant's clock."""
PERIODS_PER_ROUND = 2
"""In periods of the slowest board: one until it polls, and one for the frame to travel."""
AHEAD_MS = 250.0
"""Largest tolerated difference between clocks, which allows for a heavily overloaded host."""
AGE_PERIODS_MIN = 2

Rate = Annotated[float, Field(gt=0, le=10_000, allow_inf_nan=False)]


class RealtimeTable(BaseModel):
    """Settings for realtime mode, in which processes follow the wall clock and never wait."""

    model_config = ConfigDict(extra="forbid", strict=True, frozen=True, defer_build=True)

    rate_hz: Rate = 500.0
    """Default control loop rate; the period must be a whole number of ticks."""
    missed: Literal["skip", "catch-up"] = "skip"
    """Whether a late board skips missed periods or catches up on at most 10 of them."""
    age_max_ms: Annotated[float, Field(gt=0, le=100_000, allow_inf_nan=False)] = 50.0
    """Timeout: an older torque is not applied; a board with an older observation stops driving."""


class Rounds(NamedTuple):
    """The election's period T_e and its number of rounds R."""

    period_ms: float
    rounds: int


def realtime_conflicts(
    table: object,
    rates_hz: Sequence[float | None],
    *,
    tick_ms: float,
    pace: float | None,
    rounds: Rounds | None,
) -> Iterator[str]:
    """Yield the conflicts of realtime mode, as `path: reason`."""
    if pace is not None:
        yield "run.pace: realtime mode always follows the wall clock; remove the key"
    try:
        realtime = RealtimeTable.model_validate(table)
    except ValidationError:
        return  # Validation errors are reported elsewhere.
    periods_ms = []
    for i, board_hz in enumerate(rates_hz):
        rate_hz = board_hz or realtime.rate_hz
        if ticks := period_ticks(rate_hz, tick_ms):
            periods_ms.append(round(ticks * tick_ms, 9))
        elif board_hz or i == 0:
            path = f"board.{i}.rate_hz" if board_hz else "realtime.rate_hz"
            shorter = int(1e3 / rate_hz / tick_ms)
            nearest = (rate_text(1e3 / (n * tick_ms)) for n in (shorter + 1, shorter) if n)
            yield (
                f"{path}: a period of {1e3 / rate_hz:.4g} ms at {rate_hz:g} Hz is not a whole"
                f" number of ticks of {tick_ms:g} ms; use {' or '.join(nearest)}"
            )
    if not periods_ms:
        return
    slowest_ms = max(periods_ms)
    if realtime.age_max_ms < AGE_PERIODS_MIN * slowest_ms:
        yield (
            f"realtime.age_max_ms: {realtime.age_max_ms:g} ms is less than {AGE_PERIODS_MIN}"
            f" periods of the slowest board; use at least {AGE_PERIODS_MIN * slowest_ms:g} ms"
        )
    if rounds is None:
        return
    round_ms = PERIODS_PER_ROUND * slowest_ms
    if rounds.period_ms // round_ms <= rounds.rounds:
        yield (
            f"election.rounds: in realtime a round takes {round_ms:g} ms (two periods of the"
            f" slowest board), so {rounds.rounds} rounds plus the opening round exceed the period"
            f" of {rounds.period_ms:g} ms; increase election.period_s to"
            f" {(rounds.rounds + 1) * round_ms / 1e3:.10g}, or the loop rate"
        )


def resolve_realtime(
    realtime: RealtimeTable, rates_hz: Sequence[float | None], tick_ms: float
) -> tuple[RealtimeSettings, list[int]]:
    """Return the settings shared by all boards, and each board's period in plant ticks."""
    periods = [period_ticks(rate or realtime.rate_hz, tick_ms) or 1 for rate in rates_hz]
    settings = RealtimeSettings(
        ticks_per_round=PERIODS_PER_ROUND * max(periods),
        settle_ticks=round(SETTLE_MS / tick_ms),
        ahead_ticks_max=round(AHEAD_MS / tick_ms),
        age_ticks_max=int(realtime.age_max_ms / tick_ms),
        missed=realtime.missed,
    )
    return settings, periods
