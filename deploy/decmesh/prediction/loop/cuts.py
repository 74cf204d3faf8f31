"""Stability verdicts for each single cut: one cable lost permanently, in both directions.

The cuts are analysed from the ground up within one work limit, so the highest cuts of a large robot
can be left without a verdict. So is a cut whose model is too large, or whose reckoned estimate
reaches a lower board too late to be held or extrapolated. Switching by elections is not simulated.
"""

from collections.abc import Callable, Iterator
from functools import partial
from typing import NamedTuple

from decmesh.prediction.loop.closed_loop import STATES_MAX, ClosedLoop, if_computable, unsupported
from decmesh.prediction.loop.cut_loop import CutLoop, DetourLoop
from decmesh.prediction.loop.linear_plant import linear_plant
from decmesh.prediction.network.bus import model_robot
from decmesh.prediction.network.detours import has_detour
from module_agent.firmware.failsafe.parameters import failsafe_config, isolated_rate_factor
from module_agent.firmware.sensing.body_view import GAP_TICKS_MAX
from protocol.robot.gains import with_upright_gains
from protocol.robot.link_conditions import dead_cables
from protocol.robot.network import Link
from protocol.robot.scenario import Controls, Scenario

OSCILLATION_MIN_HZ = 0.1
"""Slower modes are described as leaning rather than oscillating."""
WORK_MAX = 200.0
"""Work limit for all cuts of one robot, in the units of `ClosedLoop.work`."""


class CutStability(NamedTuple):
    """The verdict on the loop without one cable, in the scenario's `failsafe.mode`."""

    link: str
    """The cable, named as in a `cut` event."""
    stable: bool | None
    """Whether all modes decay without switching; None if the loop was not analysed."""
    hindrance: str | None = None
    """The reason why the loop was not analysed."""
    growth_per_s: float | None = None
    """Exponential growth rate of the dominant mode; negative if it decays."""
    frequency_hz: float | None = None
    oscillates: str | None = None
    """If an oscillation grows: the joint whose motor feeds it the most energy."""
    topples: bool = False
    """Whether the body leans over without oscillating."""
    fix: tuple[str, ...] = ()
    """If unstable: overrides, as for `--set`, that stabilise this cut in the linear model."""


def cut_loops(scenario: Scenario, robot: Scenario) -> list[CutLoop]:
    """Return the loop of each cut of `robot`, which is `scenario` without its bus and sockets.

    The boards derive their fallback K_d from the scenario as written, without its modules.
    """
    robot = with_upright_gains(robot)
    connected, loops = linear_plant(robot), list[CutLoop]()
    factors = [_isolated_rate_factor(scenario, robot, i) for i in range(len(robot.boards))]
    spares = set(robot.spare_links)
    dead = spares and spares & dead_cables(robot)
    for lower, upper in _cables(robot):
        if (lower, upper) in spares or has_detour(robot.network, (lower, upper), dead):
            loops.append(DetourLoop(robot, connected, upper, None, {}, (lower, upper)))
            continue
        isolated = {i: factors[i] for i in robot.structure.carried(upper) if factors[i] != 1.0}
        failsafe = failsafe_config(scenario, lower, scenario.boards[lower])
        loops.append(CutLoop(robot, connected, upper, failsafe, isolated))
    return loops


def _isolated_rate_factor(scenario: Scenario, robot: Scenario, board: int) -> float:
    if robot.boards[board].controls is not Controls.LINK_ORIENTATION:
        return 1.0
    failsafe = failsafe_config(scenario, board, scenario.boards[board])
    if failsafe is None:
        return 1.0
    servo = robot.boards[board].servo
    gains = servo.g_servo * servo.kp_nm_rad, servo.g_servo * servo.kd_nm_s_rad
    return isolated_rate_factor(*gains, failsafe.kd_nm_s_rad)


def cut_stability(loops: list[CutLoop]) -> tuple[CutStability, ...]:
    """Analyse the cuts from the ground up, as far as the work limit allows."""
    return tuple(analyse() for analyse in cut_analyses(loops))


def cut_analyses(loops: list[CutLoop]) -> Iterator[Callable[[], CutStability]]:
    """Yield a function for each entry of `cut_stability`, for callers that need only some."""
    work = 0.0
    for loop in loops:
        link, hindrance = loop.scenario.link_name((loop.lower, loop.upper)), _hindrance(loop, work)
        if hindrance is None:
            work += loop.work
            yield partial(loop_verdict, loop, link)
        else:
            yield partial(CutStability, link, None, hindrance)


def loop_verdict(loop: ClosedLoop, link: str = "") -> CutStability:
    """Analyse a loop without switching. `link` names the cable that it lacks, if any."""
    with if_computable():
        dominant, mode = max((loop.dominant(mode, loop.tuning), mode) for mode in loop.modes)
        result = CutStability(link, dominant.stable, None, *dominant)
        if dominant.stable:
            return result
        if dominant.frequency_hz < OSCILLATION_MIN_HZ:
            return result._replace(topples=True)
        return result._replace(oscillates=loop.driving_joint(mode, dominant))
    return CutStability(link, None, "the model is numerically ill-conditioned")


def fallback_stability(scenario: Scenario) -> tuple[CutStability, ...]:
    """Analyse the cuts of a fail-operational robot; none in basic mode or without a model."""
    robot = model_robot(scenario)
    if not scenario.failsafe.operational or unsupported(robot) is not None:
        return ()
    return cut_stability(cut_loops(scenario, robot))


def skipped_cuts(robot: Scenario, hindrance: str) -> tuple[CutStability, ...]:
    """Return an entry without a verdict for each cable."""
    return tuple(CutStability(robot.link_name(link), None, hindrance) for link in _cables(robot))


def _cables(robot: Scenario) -> list[Link]:
    """List the body's links by their upper board, then the spare links."""
    body = enumerate(robot.structure.parents[1:], start=1)
    return [*((lower, upper) for upper, lower in body), *robot.spare_links]


def _hindrance(loop: CutLoop, work: float) -> str | None:
    if max(loop.late_ticks.values(), default=0) > GAP_TICKS_MAX:
        data = "data on the detour" if isinstance(loop, DetourLoop) else "dead-reckoned data"
        return f"{data} arrives more than {GAP_TICKS_MAX} ticks after a lumped delay"
    if loop.states > STATES_MAX:
        return f"the model has more than {STATES_MAX:,} states"
    if work + loop.work > WORK_MAX:
        return "the work limit was reached"
    return None
