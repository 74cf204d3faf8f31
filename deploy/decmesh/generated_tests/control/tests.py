"""The tests of custom control code: the list of themes, and their calibration on all cores."""

from collections.abc import Callable, Iterator
from functools import partial
from operator import itemgetter

from decmesh.generated_tests.control import fault_themes, motion_themes
from decmesh.generated_tests.control.calibration import GAINS, Calibration
from decmesh.generated_tests.control.postures import Bench, deepest_bow, upright_postures
from decmesh.generated_tests.control.robot import Robot, custom_joints
from decmesh.generated_tests.control.steps import Theme, wait
from decmesh.generated_tests.plan import OPTIONAL, GeneratedFile, Omission, Plan, Settings
from decmesh.generated_tests.sanitizer import sanitizing_compiler
from decmesh.metrics.judging.allow_lists import LARGE
from decmesh.progress import progress
from decmesh.scenario.reading import WrittenScenario
from decmesh.sweep.pool import worker_pool
from protocol.process.stop_signals import StoppedError
from protocol.robot.scenario import Scenario

ALL_TESTS = "the control tests"
THEMES: tuple[Callable[[Bench], Theme | Omission | None], ...] = (
    lambda bench: motion_themes.rising(bench.robot, bench.upright),
    motion_themes.bow,
    fault_themes.sensors,
    fault_themes.links,
    fault_themes.long_cuts,
    fault_themes.restarts,
    *(partial(motion_themes.references, sign=sign) for sign in motion_themes.DIRECTIONS),
    *(partial(motion_themes.large_moves, sign=sign) for sign in motion_themes.DIRECTIONS),
    motion_themes.far_starts,
    motion_themes.pushes,
    motion_themes.load,
    motion_themes.holding,
    motion_themes.saturation,
    *(partial(motion_themes.wind_up, sign=sign) for sign in motion_themes.DIRECTIONS),
    motion_themes.counters,
    fault_themes.garbage,
    motion_themes.heavy_load,
    motion_themes.long_jam,
    motion_themes.other_tick,
)
Task = tuple[int, Bench]
"""The place of a theme, and its robot."""


def add_control_tests(plan: Plan, written: WrittenScenario, scenario: Scenario) -> None:
    """Add the tests of a planar robot's control code, or the reason why it gets none."""
    robot = Robot(written, scenario)
    with (
        worker_pool(_calibrated, None, None, may_fork=lambda _task: True) as pool,
        progress("calibrate", len(THEMES) + 1, "left") as advance,
    ):
        if isinstance(bench := _bench(robot), Omission):
            plan.omissions.append(bench)
            return
        advance(1)
        tasks = ((place, bench) for place in range(len(THEMES)))
        results, is_complete = pool.run_tasks(tasks, lambda _result: advance(1))
    if not is_complete:
        raise StoppedError
    for _, test in sorted(results, key=itemgetter(0)):
        plan.add(test, written)
    if robot.host_c_joints:
        plan.add(_on_chips(bench), written)
        plan.sanitizer = sanitizing_compiler()
    plan.notes += _notes(bench)


def _bench(robot: Robot) -> Bench | Omission:
    calibration = Calibration(robot)
    if isinstance(postures := upright_postures(calibration), str):
        fix = "they calibrate the tests, so correct their gains, e.g. with decmesh tune"
        return Omission(ALL_TESTS, f"the built-in boards fail on this robot ({postures}); {fix}")
    upright, resting = postures
    calibration = calibration.with_variants(motion_themes.rising(robot, upright))
    return Bench(calibration, upright, resting, deepest_bow(calibration, upright))


def _calibrated(task: Task) -> tuple[int, GeneratedFile | Omission | None]:
    place, bench = task
    theme = THEMES[place](bench)
    return place, bench.calibration.test(theme) if isinstance(theme, Theme) else theme


def _on_chips(bench: Bench) -> GeneratedFile:
    cores = {f"board.{joint}.mcu.core": "cortex-m4f" for joint in bench.robot.host_c_joints}
    theme = Theme(
        f"{OPTIONAL}/control-chip.toml",
        "The code runs on emulated chips, which needs a cross-compiler. Reveals stack overflows,"
        " overruns, and types that differ from the host's.",
        bench.upright,
        [wait(1)],
        start_sign=None,
        allow=LARGE,
        settings=[Settings("Set the core and the clock of your own chip.", cores)],
    )
    return bench.calibration.file(theme, with_code=True)


def _notes(bench: Bench) -> Iterator[str]:
    robot, gains = bench.robot, bench.calibration.gains
    election, scenario = robot.scenario.election, robot.scenario
    yield (
        "The control tests add brakes. Their limits come from the built-in boards, so edit them if"
        " your code moves on purpose."
    )
    if gains != tuple(shares[0] for shares in GAINS):
        yield (
            f"The built-in boards hold this robot only with {gains[0]:g} to {gains[1]:g} times"
            " their gains, so a law that is softer or stiffer than that may fail."
        )
    if election.enabled and election.rule:
        instead = "use max-consensus" if robot.has_elections else "have no elections"
        yield f"They {instead}, so that your rule cannot fail them."
    if (count := len(custom_joints(scenario))) > len(robot.targets):
        yield f"Of your {count} joints, only {', '.join(robot.targets)} get stimuli of their own."
    if scenario.rig.commands or scenario.emulated:
        yield "Processes and emulated chips are slow, so these tests can take many minutes."
