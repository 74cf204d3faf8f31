"""The choice of the joints, and the check that a bench test suits its robot.

1. The built-in law runs each test once. A relation that it violates says more about the body than
   about a law, and is left out.
2. A law that was tuned for the free robot may not hold its load under the locks. The bench then
   cannot judge that joint. Only this check runs the user's code, in a scratch folder.
3. A locked joint rests, so its Python law only costs time. It gets the built-in one if it has bench
   tests of its own, except in the scripts whose faults and loads also reach the locked boards.
"""

from collections.abc import Callable, Sequence

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.generated_tests.control.calibration import judged_by_built_in
from decmesh.generated_tests.control.robot import Robot, custom_joints
from decmesh.generated_tests.joint_bench import fault_relations, motion_relations
from decmesh.generated_tests.joint_bench.fixture import Fixture
from decmesh.generated_tests.joint_bench.script import Script
from decmesh.generated_tests.plan import GeneratedFile, Omission, Settings
from decmesh.generated_tests.promises import kept_promises
from decmesh.metrics.measures.joints import joint_reading
from decmesh.metrics.measures.record import value_of
from decmesh.scenario.requirements import parse_requirement
from decmesh.verdict.analysis import RunAnalysis
from decmesh.verdict.repeats.custom_repeat import call_again
from protocol.robot.scenario import BoardSettings, ScenarioError

JOINTS_MAX = 3
HELD_STEPS = 10
"""A joint holds its load if a push moves it by less than this many reference steps."""
HOLD_TIMEOUT_S = 120.0
SCRIPTS: tuple[Callable[[Fixture], Script | None], ...] = (
    motion_relations.mirror,
    motion_relations.far,
    motion_relations.knocks,
    fault_relations.faults,
    fault_relations.lossy,
    fault_relations.garbage,
    motion_relations.late,
    motion_relations.elections,
    motion_relations.wind_up,
    motion_relations.saturation,
    motion_relations.residue,
    motion_relations.peak,
    motion_relations.load,
)
WITH_ALL_LAWS = (
    fault_relations.faults,
    fault_relations.lossy,
    fault_relations.garbage,
    motion_relations.load,
)
"""The exceptions of rule 3."""
LOCKED_LAWS = "These locked joints have their own bench tests, so their laws need not run here."


def bench_joints(robot: Robot) -> list[str]:
    """Return a joint for each kind of code and each promise, and then some with other variables."""
    custom, boards = custom_joints(robot.scenario), robot.boards
    code = {joint: repr((boards[joint].controller, boards[joint].step)) for joint in custom}
    by_code = {code[joint]: joint for joint in custom}
    by_kind = {(code[joint], boards[joint].controls): joint for joint in reversed(custom)}
    needed = dict.fromkeys([*by_code.values(), *(each.joint for each in robot.promises)])
    chosen = [*dict.fromkeys([*needed, *by_kind.values(), *custom])][: max(JOINTS_MAX, len(needed))]
    return [joint for joint in custom if joint in chosen]


def unjudged(fixture: Fixture) -> Omission | None:
    """Apply rule 2. Code that fails is judged, because the tests then report its failure."""
    t = Script(fixture, "hold", "")
    t.wait(2)
    t.push(fixture.push_nm, 4)
    t.wait(4)
    error, robot = t.of(motion_relations.ERROR, 0, t.now_s), fixture.robot

    def measure(run: RunAnalysis) -> dict[str, float | None]:
        return {error: value_of(joint_reading(run.trajectory, error)[0])}

    def gives_way() -> bool:
        try:
            scenario = t.file(with_code=True).resolve(robot.written, imports_code=True)
            run = evaluate(scenario, Policy(), measure=measure)
        except ScenarioError:
            return False
        has_failed = any(each.kind == "controller-fault" for each in run.reasons)
        return not has_failed and (run.numbers.get(error) or 0.0) > HELD_STEPS * fixture.step_deg

    if robot.scenario.rig.commands:  # Their processes are not started for this.
        return None
    if not call_again(gives_way, robot.scenario, timeout_s=HOLD_TIMEOUT_S)[0]:
        return None
    return Omission(
        f"the bench tests of {fixture.joint}",
        "its law does not hold its load while the other joints are locked, so the bench cannot"
        " judge it; if that is a bug, correct it and repeat this command",
    )


def checked_test(
    fixture: Fixture, place: int, benched: Sequence[str] = ()
) -> GeneratedFile | Omission | None:
    """Return one of the `SCRIPTS` with the user's promises, after rules 1 and 3.

    `benched` are the joints that get bench tests.
    """
    if (script := SCRIPTS[place](fixture)) is None:
        return None
    robot = fixture.robot
    relations = [parse_requirement(each.requirement) for each in script.limits]
    promises = [each for each in robot.promises if each.joint == fixture.joint]
    names = {name for each in relations for name in each.measures}
    values, problem = judged_by_built_in(
        script.file(with_code=False)._replace(limits=()),
        robot.built_in,
        lambda run: {name: joint_reading(run.trajectory, name)[0] for name in names},
        follows=False,
    )
    if problem or values is None:
        return Omission(script.name, f"the built-in law fails it ({problem})")
    evaluated = (each.evaluated(values.__getitem__) for each in relations)
    is_met = [limit.is_met_by(value) for limit, value in evaluated]
    pairs = list(zip(script.limits, is_met, strict=True))
    kept = [limit for limit, met in pairs if met]
    file = script.file(with_code=True)
    locked = [] if SCRIPTS[place] in WITH_ALL_LAWS else [j for j in benched if j != fixture.joint]
    removed = {f"board.{j}.controller": False for j in locked if _has_python_law(robot.boards[j])}
    return file._replace(
        settings=[*file.settings, Settings(LOCKED_LAWS, removed)],
        limits=[*kept, *kept_promises(promises, script.own_windows)],
        left_out=[*dict.fromkeys(limit.meaning for limit, met in pairs if not met)],
    )


def _has_python_law(board: BoardSettings) -> bool:
    law = board.controller
    return law is not None and not (law.is_program or law.spec)
