"""One verdict of `check` on the built-in loop, within lower limits on its work.

Every test pays for this analysis, and so does a realtime run that suggests a lower rate.
"""

from collections.abc import Iterator

from msgspec.structs import replace

from decmesh.prediction.loop.blas_threads import one_blas_thread
from decmesh.prediction.loop.switched import switched_stability
from decmesh.prediction.network.bus import starved_control_link, without_bus
from decmesh.prediction.network.planar_robots import fault_free_robots
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from protocol.robot.scenario import ConflictError, Scenario
lazy from decmesh.scenario.schema.realtime_tables import PERIODS_PER_ROUND

STATES_MAX, FLOPS_MAX = 700, 1.5e10
"""These keep the analysis of a large model to about a second."""


def quick_verdicts(scenario: Scenario) -> Iterator[tuple[str, bool | None]]:
    """Yield whether each robot of a scenario is stable, after a clause that names its modules."""
    if scenario.rig.commands or scenario.rig.firmware or starved_control_link(scenario):
        yield "", None  # The model has the built-in boards, and needs their data to arrive.
        return
    for modules, robot in _analysed_robots(scenario):
        with one_blas_thread():
            verdict = switched_stability(robot, states_max=STATES_MAX, flops_max=FLOPS_MAX)
        yield modules, verdict.stable


def is_stable_at(scenario: Scenario, rate_hz: float) -> bool | None:
    """Return whether a realtime robot is stable with `--rate`; None if that is unknown."""
    assert scenario.realtime is not None
    ticks = round(1.0 / (rate_hz * scenario.run.tick_s))
    boards = tuple(replace(board, ticks_per_period=ticks) for board in scenario.boards)
    realtime = replace(scenario.realtime, ticks_per_round=PERIODS_PER_ROUND * ticks)
    try:
        slower = replace(scenario, boards=boards, realtime=realtime)
    except ConflictError:
        return None
    verdicts = [stable for _, stable in quick_verdicts(slower)]
    return False if False in verdicts else all(verdicts) or None


def _analysed_robots(scenario: Scenario) -> Iterator[tuple[str, Scenario]]:
    """Yield the robot of each leg and each set of modules, after a clause that names the latter."""
    for planar in fault_free_robots(scenario).values():
        robot = without_bus(planar)
        yield "", fixed_robot(robot)
        for modules in scheduled_modules(planar):
            names = " and ".join(module.name for module in modules.values())
            yield f" after attaching {names}", fixed_robot(robot, modules)
