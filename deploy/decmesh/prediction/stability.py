"""Stability verdicts for a scenario's closed loop, with its margins or stabilising changes.

A stable loop has margins: the range of each joint's gain, K_d and delay, with all else fixed.

For an unstable loop, the same ranges show the values that would stabilise it. If one joint's K_d is
enough, the joint that needs the smallest change is named. If no single joint is enough, all K_d are
lowered together. If that also fails, gains are derived from the body. Every range reported for an
unstable loop has been tested.
"""

from itertools import pairwise
from math import ceil, inf, log, sqrt
from typing import NamedTuple

import numpy as np
from msgspec import structs

from decmesh.prediction.agreement import Agreement, agreement
from decmesh.prediction.loop.closed_loop import (
    ClosedLoop,
    Dominant,
    Tuning,
    if_computable,
    unsupported,
)
from decmesh.prediction.loop.cuts import CutStability, cut_loops, cut_stability, skipped_cuts
from decmesh.prediction.loop.frequency_response import stable
from decmesh.prediction.loop.loop_delay import loop_delay_ticks, lumped_ticks_max
from decmesh.prediction.loop.margins import JointEdges, joint_edges
from decmesh.prediction.loop.switched import LARGE_STATES, switched_stability
from decmesh.prediction.network.bus import (
    delay_overrides,
    is_overloaded,
    starved_control_link,
    without_bus,
)
from decmesh.prediction.redundancy import Redundancy
from decmesh.tabular.brief_repr import all_fields, brief_repr
from decmesh.tabular.columns import Floats
from protocol.robot.gains import load_stiffness_nm_rad, with_upright_gains
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from protocol.robot.scenario import Scenario

TRIED_MAX = 8
"""The largest number of factor ranges tested on each side of the current value."""
FACTORS = np.geomspace(1.0, 0.01, 41)[1:]
"""The factors tried on all K_d together."""
RATIOS_S = np.geomspace(0.005, 2.0, 40)
"""The ratios K_d/K_p tried for gains that are derived from the body."""
LATE_SAMPLES = "boards hold or extrapolate late samples, which the linear model omits"


class Bounds(NamedTuple):
    """The open interval in which one parameter keeps the loop stable, with all others fixed."""

    low: float
    high: float


class JointStability(NamedTuple):
    """Stable ranges of one joint's parameters; None where no stabilising value was found."""

    joint: str
    gain: Bounds | None
    """Factor applied to all gains of the servo."""
    kd_nm_s_rad: Bounds | None
    delay_s_max: float | None
    """Longest stable lumped delay, rounded down to whole ticks; infinite if unlimited."""

    @property
    def bounded(self) -> bool:
        """Whether the loop can be stabilised by changing this joint alone."""
        return self != (self.joint, None, None, None)


class DerivedGains(NamedTuple):
    """Suggested gains per joint: K_p = m g h of the supported mass, and a stabilising K_d."""

    kp_nm_rad: tuple[float, ...]
    kd_nm_s_rad: tuple[float, ...]


class DampingRange(NamedTuple):
    """The values of one joint's damping key that make a loop stable without switching."""

    joint: str
    key: str
    bounds: Bounds


class ModuleStability(NamedTuple):
    """The verdicts of `Stability` for one set of attached modules."""

    modules: dict[str, str]
    """Module names by socket."""
    stable: bool | None
    stable_with_elections: bool | None
    cuts: tuple[CutStability, ...] = ()
    damping: DampingRange | None = None
    """If unstable: the smallest change of one joint's damping that suffices, if there is one."""


class SidewaysStability(NamedTuple):
    """The result of pushing a robot with two legs to each side, in a fault-free 3D simulation."""

    stable: bool | None
    """True if its motion settles, False if it grows or falls; None if undecided or skipped."""
    basis: str
    """The observation behind the verdict, or the reason why it is None."""


class Refutation(str):
    """A value of `Stability.unconfirmed`: advice was withdrawn, because its trial run failed."""

    __slots__ = ()


class Stability(NamedTuple):
    """Result of the stability analysis. `failures` is empty if `check` exits with 0."""

    stable: bool | None
    """Whether all modes decay without switching; None if the loop could not be analysed."""
    hindrance: str | None = None
    """The reason why the loop could not be analysed."""
    dominant: Dominant | None = None
    joints: tuple[JointStability, ...] = ()
    """Stable ranges per joint, from the ground up."""
    culprit: str | None = None
    """If unstable: the joint whose K_d needs the smallest change."""
    kd_factor: float | None = None
    """If no single joint can stabilise the loop: a stabilising factor for every K_d."""
    derived: DerivedGains | None = None
    """If no such factor was found either: stabilising gains derived from the body."""
    stable_with_elections: bool | None = None
    """Whether small deviations decay while the boards take turns; None if undecided."""
    elections_basis: str = ""
    """The method behind `stable_with_elections`, or the reason why it is None."""
    elections_growth_per_s: float | None = None
    """Growth rate with elections: negative if deviations decay, 0.0 if they persist."""
    agreement: Agreement | None = None
    """Whether the links let the elections end with one winner; None without elections."""
    advice: tuple[str, ...] = ()
    """`--set` overrides that make the robot stable, with working elections and no overload."""
    with_modules: tuple[ModuleStability, ...] = ()
    """Verdicts with the modules that events attach. All other fields assume empty sockets."""
    cuts: tuple[CutStability, ...] = ()
    """The verdict without each cable. All other fields assume connected links."""
    redundancy: Redundancy | None = None
    """Links that split the network, late detours and suggested spare links; None without cables."""
    sideways: SidewaysStability | None = None
    """The sideways verdict on two legs; None for a planar robot."""
    unconfirmed: str | None = None
    """The reason why no trial run confirms `advice`, or the verdicts."""
    trial_failure: str | None = None
    """The reason why a run without events fails, although no other verdict is negative."""
    failures: tuple[str, ...] = ()
    """The findings for which `decmesh check` exits with 24."""

    def __repr__(self) -> str:
        problems = (
            self.hindrance or "",
            f"in a trial run, {self.trial_failure}" if self.trial_failure else "",
            f"the K_d of {self.culprit} needs the smallest change" if self.culprit else "",
            f"advice: {' '.join(self.advice)}" if self.advice else "",
            f"not confirmed: {self.unconfirmed}" if self.unconfirmed else "",
            self.elections_basis if self.stable_with_elections is None else "",
        )
        verdicts = f"stable={self.stable}, stable_with_elections={self.stable_with_elections}"
        return brief_repr(f"Stability {verdicts}", [*filter(None, dict.fromkeys(problems))])

    def __str__(self) -> str:
        return all_fields(self)


def is_unstable(result: Stability) -> bool:
    """Return whether either verdict is negative."""
    return False in (result.stable, result.stable_with_elections)


def has_problem(result: Stability) -> bool:
    """Return whether the loop is unstable, or the elections fail even without loss."""
    return is_unstable(result) or (result.agreement is not None and result.agreement.fails)


def decided(result: Stability, *, stable: bool | None, basis: str) -> Stability:
    """Replace the verdict with elections by one that is not the linear model's."""
    return result._replace(
        stable_with_elections=stable, elections_basis=basis, elections_growth_per_s=None
    )


def not_analysed(scenario: Scenario, hindrance: str, elections: Agreement | None) -> Stability:
    """Return the result for a robot that the linear model does not describe."""
    cuts = skipped_cuts(fixed_robot(scenario), hindrance)
    return Stability(None, hindrance, elections_basis=hindrance, agreement=elections, cuts=cuts)


def overall(result: Stability) -> Stability:
    """Withdraw the positive verdicts that a trial run or the sideways test does not confirm."""
    if result.trial_failure:
        return decided(result, stable=False, basis=f"in a trial run, {result.trial_failure}")
    sideways = result.sideways
    if sideways is None or sideways.stable or not result.stable:
        return result
    basis = f"sideways: {sideways.basis}"
    result = result._replace(
        stable=sideways.stable, hindrance=basis if sideways.stable is None else None
    )
    if result.stable_with_elections is False:
        return result
    return decided(result, stable=sideways.stable, basis=basis)


def stability(scenario: Scenario) -> Stability:
    """Analyse a scenario's loop, without switching, with elections, and with each single cut."""
    elections = agreement(scenario)
    hindrance = starved_control_link(scenario) or _destabilising_bus(scenario)
    if hindrance is not None:
        return not_analysed(scenario, hindrance, elections)
    robot = fixed_robot(without_bus(scenario))
    linear, switched = _linear_stability(robot), switched_stability(robot)
    return linear._replace(
        stable_with_elections=switched.stable,
        elections_basis=switched.basis,
        elections_growth_per_s=switched.growth_per_s,
        agreement=elections,
        with_modules=_with_modules(scenario),
        cuts=_cuts(scenario, robot, linear),
    )


def _destabilising_bus(scenario: Scenario) -> str | None:
    """Return a reason to skip the slow search for other gains if only the bus is the problem."""
    if not delay_overrides(scenario) or unsupported(robot := fixed_robot(without_bus(scenario))):
        return None
    with if_computable():
        assumed, own = (ClosedLoop(with_upright_gains(r)) for r in (robot, fixed_robot(scenario)))
        is_futile = is_overloaded(scenario) or assumed.states > LARGE_STATES
        if is_futile and not stable(assumed, assumed.tuning) and stable(own, own.tuning):
            return LATE_SAMPLES
    return None


def _with_modules(scenario: Scenario) -> tuple[ModuleStability, ...]:
    results = []
    for modules in scheduled_modules(scenario):
        robot = fixed_robot(without_bus(scenario), modules)
        names = {scenario.joints[socket]: module.name for socket, module in modules.items()}
        linear = _linear_stability(robot)
        verdicts = linear.stable, switched_stability(robot).stable
        cuts = _cuts(scenario, robot, linear)
        results.append(ModuleStability(names, *verdicts, cuts, _culprit_damping(robot, linear)))
    return tuple(results)


def _culprit_damping(robot: Scenario, linear: Stability) -> DampingRange | None:
    if linear.culprit is None:
        return None
    i = robot.joints.index(linear.culprit)
    if (bounds := linear.joints[i].kd_nm_s_rad) is None:
        return None
    if robot.boards[i].servo.heard != "gains":
        return DampingRange(linear.culprit, "kd_nm_s_rad", bounds)
    kp_nm_rad = with_upright_gains(robot).boards[i].servo.kp_nm_rad
    return DampingRange(linear.culprit, "kd_s", Bounds(*(bound / kp_nm_rad for bound in bounds)))


def _cuts(scenario: Scenario, robot: Scenario, connected: Stability) -> tuple[CutStability, ...]:
    if not connected.stable:
        return skipped_cuts(robot, connected.hindrance or "the connected loop is not stable")
    return cut_stability(cut_loops(scenario, robot))


def _linear_stability(scenario: Scenario) -> Stability:
    reason = unsupported(scenario)
    if reason is not None:
        return Stability(None, reason)
    with if_computable():
        return _analyse_loop(ClosedLoop(with_upright_gains(scenario)))
    return Stability(None, "the model is numerically ill-conditioned")


def _analyse_loop(loop: ClosedLoop) -> Stability:
    scenario, dominant = loop.scenario, loop.worst(loop.tuning)
    edges_by_mode = [joint_edges(loop, mode) for mode in loop.modes]
    edges = [_merge_edges(mode_edges) for mode_edges in zip(*edges_by_mode, strict=True)]
    bounds = _margins if dominant.stable else _remedies
    joints = tuple(bounds(loop, i, mode_edges) for i, mode_edges in enumerate(edges))
    result = Stability(dominant.stable, dominant=dominant, joints=joints)
    if dominant.stable:
        return result
    if any(joint.bounded for joint in joints):
        return result._replace(culprit=_culprit(scenario, joints))
    if (factor := _kd_factor(loop)) is not None:
        return result._replace(kd_factor=factor)
    return result._replace(derived=_derived(scenario))


def _merge_edges(edges: tuple[JointEdges, ...]) -> JointEdges:
    return JointEdges(
        tuple(sorted(factor for mode_edges in edges for factor in mode_edges.gains)),
        tuple(sorted(factor for mode_edges in edges for factor in mode_edges.dampings)),
        min(mode_edges.further_delay_ticks for mode_edges in edges),
    )


def _margins(loop: ClosedLoop, board: int, edges: JointEdges) -> JointStability:
    """Return one joint's ranges in a stable loop, which extend to the nearest critical values."""
    settings = loop.scenario.boards[board]
    further_ticks = edges.further_delay_ticks
    lumped_ticks = inf
    if further_ticks < inf:
        delay_ticks = int(loop.tuning.delay_ticks[board]) + ceil(further_ticks) - 1
        lumped_ticks = lumped_ticks_max(loop.scenario, board, delay_ticks)
    return JointStability(
        settings.joint,
        _range_around(1.0, edges.gains),
        _scaled(_range_around(1.0, edges.dampings), settings.servo.kd_nm_s_rad),
        lumped_ticks * loop.scenario.run.tick_s,
    )


def _remedies(loop: ClosedLoop, board: int, edges: JointEdges) -> JointStability:
    """Return the ranges of one joint that would stabilise an unstable loop."""
    settings = loop.scenario.boards[board]
    kd_nm_s_rad = settings.servo.kd_nm_s_rad
    dampings = _stable_range(loop, "dampings", board, edges.dampings) if kd_nm_s_rad else None
    return JointStability(
        settings.joint,
        _stable_range(loop, "gains", board, edges.gains),
        _scaled(dampings, kd_nm_s_rad),
        _shorter_delay_s(loop, board),
    )


def _range_around(value: float, edges: tuple[float, ...]) -> Bounds:
    below = [edge for edge in edges if edge < value]
    above = [edge for edge in edges if edge > value]
    return Bounds(max(below, default=0.0), min(above, default=inf))


def _scaled(bounds: Bounds | None, unit: float) -> Bounds | None:
    return None if bounds is None else Bounds(bounds.low * unit, bounds.high * unit)


def _changed(tuning: Tuning, field: str, board: int, value: float) -> Tuning:
    """Return a tuning in which one board has another value."""
    values = getattr(tuning, field).copy()
    values[board] = value
    return tuning._replace(**{field: values})


def _stable_range(
    loop: ClosedLoop, field: str, board: int, edges: tuple[float, ...]
) -> Bounds | None:
    """Return the stable range between critical values that is nearest to the factor 1, if any."""
    ranges = [Bounds(low, high) for low, high in pairwise([0.0, *edges, inf])]
    below = [bounds for bounds in reversed(ranges) if bounds.high <= 1.0][:TRIED_MAX]
    above = [bounds for bounds in ranges if bounds.low >= 1.0][:TRIED_MAX]
    for bounds in sorted(below + above, key=lambda bounds: _change(1.0, bounds)):
        if stable(loop, _changed(loop.tuning, field, board, _interior_value(bounds))):
            return bounds
    return None


def _interior_value(bounds: Bounds) -> float:
    if bounds.high == inf:
        return 2.0 * bounds.low
    return sqrt(bounds.low * bounds.high) if bounds.low else 0.5 * bounds.high


def _shorter_delay_s(loop: ClosedLoop, board: int) -> float | None:
    """Return the longest stabilising delay that is still at least one tick per hop."""

    def is_stable(ticks: int) -> bool:
        return stable(loop, _changed(loop.tuning, "delay_ticks", board, ticks))

    high = int(loop.tuning.delay_ticks[board])
    low = loop_delay_ticks(loop.scenario, board, loop.scenario.structure.heights[board])
    if low >= high or not is_stable(low):
        return None
    while high - low > 1:
        middle = (low + high) // 2
        low, high = (middle, high) if is_stable(middle) else (low, middle)
    return lumped_ticks_max(loop.scenario, board, low) * loop.scenario.run.tick_s


def _culprit(scenario: Scenario, joints: tuple[JointStability, ...]) -> str | None:
    """Return the joint whose K_d needs the smallest change."""
    changes = {
        joint.joint: _change(board.servo.kd_nm_s_rad, joint.kd_nm_s_rad)
        for board, joint in zip(scenario.boards, joints, strict=True)
        if joint.kd_nm_s_rad is not None
    }
    return min(changes, key=changes.__getitem__) if changes else None


def _change(value: float, bounds: Bounds) -> float:
    """Return the distance of a value from bounds that exclude it, as the log of a factor."""
    return log(value / bounds.high) if value >= bounds.high else log(bounds.low / value)


def _kd_factor(loop: ClosedLoop) -> float | None:
    for factor in FACTORS:
        if stable(loop, loop.tuning._replace(dampings=factor * loop.tuning.dampings)):
            return float(factor)
    return None


def _derived(scenario: Scenario) -> DerivedGains | None:
    """Return gains with K_p = m g h and the median stabilising ratio K_d/K_p, if there is one."""
    kp = np.array(load_stiffness_nm_rad(scenario.boards))
    ratios = [ratio for ratio in RATIOS_S if _stable_with(scenario, kp, ratio * kp)]
    if not ratios:
        return None
    kd = ratios[len(ratios) // 2] * kp
    return DerivedGains(tuple(kp.tolist()), tuple(kd.tolist()))


def _stable_with(scenario: Scenario, kp_nm_rad: Floats, kd_nm_s_rad: Floats) -> bool:
    """Test stability with the given K_p and K_d, a load stiffness of K_p, and K_i/K_p unchanged."""
    boards = []
    for board, kp, kd in zip(
        scenario.boards, kp_nm_rad.tolist(), kd_nm_s_rad.tolist(), strict=True
    ):
        old = board.servo
        ki = old.ki_nm_rad_s * kp / old.kp_nm_rad if old.kp_nm_rad else old.ki_nm_rad_s
        gains = structs.replace(
            old, kp_nm_rad=kp, kd_nm_s_rad=kd, ki_nm_rad_s=ki, load_stiffness_nm_rad=kp
        )
        boards.append(structs.replace(board, servo=gains))
    loop = ClosedLoop(structs.replace(scenario, boards=tuple(boards)))
    return stable(loop, loop.tuning)


def is_by_trial(result: Stability) -> bool:
    """Return whether a run has decided, because only the linear model gives a growth rate."""
    return result.stable_with_elections is not None and result.elections_growth_per_s is None
