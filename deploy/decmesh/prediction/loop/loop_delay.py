"""The delay from a board's sensors to its joint, in ticks.

In lockstep it is the lumped delay. In realtime it is the sum of:

1. The delay line, which holds whole periods and at least one (`SlotTranslator`).
2. The board's phase within its period, up to the plant's next tick (`Cycle`). Boards wake from the
   top down, so a sample passes all hops within one period.
3. Half a period, because the torque is held.
4. Half a period more if rates are differences of angles. This delays only the K_d term, but is
   applied to all terms.
5. Half the difference to the longest period above, if the controlled variable comes from there.
"""

from protocol.robot.scenario import Scenario


def loop_delay_ticks(scenario: Scenario, board: int, lumped_ticks: int | None = None) -> int:
    """Return the delay of a board with a lumped delay; by default with its own."""
    settings = scenario.boards[board]
    if lumped_ticks is None:
        lumped_ticks = settings.lumped_delay_ticks
    if (period := settings.ticks_per_period) is None:
        return lumped_ticks
    return max(1, lumped_ticks // period - 1) * period + _fixed_ticks(scenario, board, period)


def lumped_ticks_max(scenario: Scenario, board: int, delay_ticks: int) -> int:
    """Return the longest lumped delay that keeps `loop_delay_ticks` within a reachable delay."""
    if (period := scenario.boards[board].ticks_per_period) is None:
        return delay_ticks
    line_periods = (delay_ticks - _fixed_ticks(scenario, board, period)) // period
    return (line_periods + 2) * period - 1


def _fixed_ticks(scenario: Scenario, board: int, period: int) -> int:
    boards, settings = scenario.boards, scenario.boards[board]
    phase_ticks = period * (len(boards) - board) // (len(boards) + 1) + 1
    ticks = phase_ticks + period // 2 * (2 if settings.sensors.differentiates else 1)
    own_imu = settings.controls == "link-orientation" and settings.imu
    if settings.controls != "joint-angle" and not own_imu:
        longest = max(boards[i].ticks_per_period or 1 for i in scenario.structure.carried(board))
        ticks += (longest - period) // 2
    return ticks
