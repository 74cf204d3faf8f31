"""The loop rates that a realtime scenario allows: each period is a whole number of ticks."""

from protocol.robot.scenario import Scenario

RATE_TOLERANCE = 5e-4
"""Relative error of a rate that is written with four digits, such as 333.3."""


def rate_text(rate_hz: float) -> str:
    """Return a rate as the user would pass it to `--rate`."""
    return f"{float(f'{rate_hz:.4g}'):g}"


def loop_rate_hz(scenario: Scenario) -> float:
    """Return the rate of the fastest board."""
    ticks = min(board.ticks_per_period or 1 for board in scenario.boards)
    return 1.0 / (ticks * scenario.run.tick_s)


def lowest_rate_hz(scenario: Scenario) -> float:
    """Return the lowest rate at which the torque timeout and the election's rounds still fit."""
    assert scenario.realtime is not None
    ticks, election = scenario.realtime.age_ticks_max // 2, scenario.election
    if election.enabled:
        ticks = min(ticks, election.period_ticks // (2 * (election.rounds + 1)))
    return 1.0 / (max(ticks, 1) * scenario.run.tick_s)
