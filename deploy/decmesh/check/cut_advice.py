"""Search for overrides that stabilise the loop of a cut.

A fix must pass the validator, keep the connected loop stable, and leave every stable cut stable.
If the robot is stable with its elections, it must remain so.
The first one that stabilises all cuts is preferred. The candidates are the fail-operational mode,
then other values of K_d, then stiffer servos, each also in that mode.
"""

from collections.abc import Callable, Iterator
from itertools import product

from decmesh.check.overrides import Apply, Overrides, damping_overrides
from decmesh.prediction.loop.closed_loop import ClosedLoop, unsupported
from decmesh.prediction.loop.cuts import CutStability, cut_analyses, cut_loops
from decmesh.prediction.loop.switched import switched_stability
from decmesh.prediction.network.bus import without_bus
from decmesh.prediction.stability import ModuleStability, Stability
from protocol.robot.failsafe import OPERATIONAL_OVERRIDES
from protocol.robot.gains import upright_gains, with_upright_gains
from protocol.robot.occupancy import fixed_robot, scheduled_modules
from protocol.robot.scenario import Scenario, ScenarioError

KD_FACTORS = (0.7, 0.5, 0.25, 1.5)
STIFFER: tuple[Overrides, ...] = (
    ("board.*.servo.gravity_weight=1",),
    ("board.*.servo.g_servo=2",),
)
WORK_MAX = 200.0
"""Work limit of the search, in the units of `ClosedLoop.work`. The first candidate is exempt."""


def with_cut_fixes(scenario: Scenario, result: Stability, apply: Apply) -> Stability:
    """Add a fix to each unstable cut for which one is found."""
    groups = [result.cuts, *(entry.cuts for entry in result.with_modules)]
    cuts = [cut for group in groups for cut in group]
    if all(cut.stable is not False for cut in cuts):
        return result
    fixed = iter(_Search(scenario, result, apply).run(cuts))
    own, *by_modules = (tuple(next(fixed) for _ in group) for group in groups)
    pairs = zip(result.with_modules, by_modules, strict=True)
    with_modules = tuple(entry._replace(cuts=group) for entry, group in pairs)
    return result._replace(cuts=own, with_modules=with_modules)


class _Search:
    def __init__(self, scenario: Scenario, result: Stability, apply: Apply) -> None:
        self._scenario, self._result, self._apply = scenario, result, apply
        self._work = 0.0

    def run(self, cuts: list[CutStability]) -> list[CutStability]:
        unstable = {i for i, cut in enumerate(cuts) if cut.stable is False}
        stable = {i for i, cut in enumerate(cuts) if cut.stable}
        fixes: dict[int, Overrides] = {}
        for candidate in self._candidates([cuts[i] for i in sorted(unstable)]):
            if self._work > WORK_MAX:
                break
            try:
                changed = self._apply(candidate)
            except ScenarioError:
                continue
            analyses = self._analyses(changed)
            cured = {i for i in unstable if analyses[i]().stable}
            improves = cured == unstable or not cured <= fixes.keys()
            stay_stable = (analyses[i]().stable for i in stable)
            if improves and all(stay_stable) and self._harmless(candidate, changed):
                if cured == unstable:
                    fixes = dict.fromkeys(cured, candidate)
                    break
                fixes = dict.fromkeys(cured, candidate) | fixes
        return [cut._replace(fix=fixes.get(i, ())) for i, cut in enumerate(cuts)]

    def _candidates(self, unstable: list[CutStability]) -> Iterator[Overrides]:
        robot = fixed_robot(self._scenario)
        modes: list[Overrides] = [()]
        if not robot.failsafe.operational:
            modes.append(OPERATIONAL_OVERRIDES)
            yield OPERATIONAL_OVERRIDES
        dampings = [gains.kd_nm_s_rad for gains in upright_gains(robot.boards)]
        named = {cut.oscillates for cut in unstable}
        singles = [[i] for i, joint in enumerate(robot.joints) if joint in named]
        for joints, factor in product([*singles, range(len(dampings))], KD_FACTORS):
            forms = damping_overrides(robot, {i: factor * dampings[i] for i in joints})
            yield from (mode + form for form, mode in product(forms, modes))
        yield from (mode + stiffer for stiffer, mode in product(STIFFER, modes))

    def _analyses(self, scenario: Scenario) -> list[Callable[[], CutStability]]:
        """Return those of all sets of modules. Their work counts even if they are not called."""
        analyses: list[Callable[[], CutStability]] = []
        for robot in _robots(scenario):
            loops = cut_loops(scenario, robot)
            self._work += sum(1.0 + loop.work for loop in loops)
            analyses += cut_analyses(loops)
        return analyses

    def _harmless(self, overrides: Overrides, scenario: Scenario) -> bool:
        """Return whether the positive verdicts on the connected robot still hold."""
        if overrides == OPERATIONAL_OVERRIDES:  # The mode does not change the connected loop.
            return True
        verdicts: list[Stability | ModuleStability] = [self._result, *self._result.with_modules]
        for robot, before in zip(_robots(scenario), verdicts, strict=True):
            if not before.stable or unsupported(robot):
                continue
            loop = ClosedLoop(with_upright_gains(robot))
            self._work += loop.work
            if not loop.worst(loop.tuning).stable:
                return False
            if before.stable_with_elections:
                self._work += 20 + loop.states
                if not switched_stability(robot).stable:
                    return False
        return True


def _robots(scenario: Scenario) -> list[Scenario]:
    """Return the robot with empty sockets, then with each set of modules."""
    wired = without_bus(scenario)
    return [fixed_robot(wired, modules) for modules in ({}, *scheduled_modules(scenario))]
