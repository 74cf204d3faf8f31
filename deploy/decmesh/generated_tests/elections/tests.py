"""The tests of a custom election rule, one function each.

A description states the stimulus and the demand. It names no cause, because a failure prints it,
and many different mistakes fail the same test.
"""

from collections.abc import Callable
from functools import partial
from math import ceil

from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.generated_tests.elections import schedules
from decmesh.generated_tests.elections.locked_robot import HEAVY, LockedRobot
from decmesh.generated_tests.elections.network import Network
from decmesh.generated_tests.elections.schedules import (
    REBOOT_EPOCHS,
    TARGETS_MAX,
    TURN_EPOCHS,
    Fault,
    Step,
    cut,
    unplug,
)
from decmesh.generated_tests.plan import OPTIONAL, GeneratedFile, Omission, Plan, Settings
from decmesh.generated_tests.subject import spread
from decmesh.scenario.chain.expansion import is_chain
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.schema.units import Table, duration
from decmesh.verdict.records.kinds import WarningKind
from decmesh.verdict.repeats.custom_repeat import HUNG, call_again, trial_timeout_s
from protocol.robot.scenario import Scenario

ALL_TESTS = "the election tests"
WRAP = 2**16
FREE_TIMERS = "free timers never meet again after a restart"
NOT_SAFE = "the scenario does not require overlap_ms == 0"
WITHOUT_FAULTS = "The boards must agree on one leader."
AFTER_FAULTS = "A single leader must return after the faults."
IN_TIME = "A leader must take over in time after each fault."
Test = GeneratedFile | Omission


def at_rest(robot: LockedRobot) -> Test:
    """No fault, and no urgency."""
    description = f"All urgencies are 0, and nothing fails. {_demand(robot, WITHOUT_FAULTS)}"
    return robot.test("election-at-rest.toml", description, 10, (), settings=[robot.without_faults])


def urgencies(robot: LockedRobot) -> Test:
    """No fault, but all kinds of urgencies."""
    description = f"The urgencies change, tie and grow large. {_demand(robot, WITHOUT_FAULTS)}"
    steps = list(schedules.urgencies(robot.network))
    settings, end = [robot.without_faults, robot.references()], steps[-1].faults[-1].at + 5
    return robot.test("election-urgencies.toml", description, end, steps, settings=settings)


def partitions(robot: LockedRobot) -> Test:
    """Cuts, in a run that outlasts 16 bits of ticks."""
    description = (
        f"Links fail in many combinations, and the run lasts over {WRAP:,} ticks."
        f" {_demand(robot, AFTER_FAULTS)}"
    )
    steps, wrap = list(schedules.partitions(robot.network, robot.end)), WRAP // robot.period_ticks
    end = max(robot.end, wrap) + 1
    if robot.is_safe:
        start = max(robot.end, 2**8)  # A count of epochs has then outgrown 8 bits.
        steps.append(schedules.turns(robot.network, start + 6 * TURN_EPOCHS, start))
        end = max(end, start + 6 * TURN_EPOCHS + 1)
        comment = f"The leader is cut off just before tick {WRAP:,}."
        steps.append(Step(comment, [Fault(cut("leader"), wrap - 1, 12)]))
    return robot.test("election-partitions.toml", description, end, steps)


def frames(robot: LockedRobot) -> Test:
    """Bad links and late loops."""
    description = (
        "Votes are lost, repeated and late, links are cut, and loops overrun."
        f" {_demand(robot, AFTER_FAULTS)}"
    )
    end, overruns = robot.end // 2, {}
    for place, joint in enumerate(spread(robot.network.joints, 2)):
        times_s = [robot.seconds(9 + 11 * k + place, k % (robot.rounds + 1)) for k in range(9)]
        overruns[f"board.{joint}.clock.overrun_at_s"] = times_s
    return robot.test(
        "election-frames.toml",
        description,
        end + 6,
        schedules.bad_frames(robot.network, end, robot.period_ticks, robot.tick_ms),
        settings=[robot.references(), Settings("Two loops are late, in varying rounds.", overruns)],
        limits=robot.eventual_limits(end + 6, late_ticks=1),
    )


def restarts(robot: LockedRobot) -> Test:
    """Boards that forget their state."""
    name, end = "election-restarts.toml", robot.end // 2
    if not robot.can_restart:
        return Omission(name, FREE_TIMERS)
    description = (
        "Single boards and a majority restart and lose their state, also during cuts."
        f" {_demand(robot, AFTER_FAULTS)}"
    )
    return robot.test(name, description, end + 6, schedules.restarts(robot.network, end))


def recovery(robot: LockedRobot) -> Test:
    """Brief faults, each with the time to recover, while all boards tie."""
    stimulus = "boards restart, and all links fail" if robot.can_restart else "all links fail"
    description = f"While all urgencies are equal, {stimulus} briefly. {_demand(robot, IN_TIME)}"
    outages = [("The leader restarts.", unplug("leader"), 1), ("All restart.", unplug("all"), 1)]
    faults = [*(outages if robot.can_restart else ()), ("All links fail.", cut("all"), 12)]
    steps = [
        Step(comment, [Fault(keys, 15 + place * (robot.wait + 15), lasts)])
        for place, (comment, keys, lasts) in enumerate(faults)
    ]
    return robot.test(
        "election-recovery.toml",
        description,
        steps[-1].faults[0].at + 13,
        steps,
        settings=[robot.references(dict.fromkeys(robot.network.joints, 2))],
        limits=robot.timely_limits(robot.wait + 12),
    )


def failover(robot: LockedRobot) -> Test:
    """The loss of one board at a time, which leaves a connected majority, and a restart in it."""
    name, wait, joints = "election-failover.toml", robot.wait, robot.network.dispensable
    if not joints:
        return Omission(name, "the loss of any board leaves no connected majority")
    description = f"{_failover_text(robot)} Delete this file if your leader has no successor."
    last, lost_at = "leader" if joints == robot.network.joints else joints[-1], 2 * wait + 75
    outages = [Fault(unplug(joints[0]), wait + 45, wait + 5)] if robot.can_restart else []
    steps = [
        Step(f"{joints[-1]} is cut off.", [Fault(cut(joints[-1]), 20, wait + 5)]),
        Step(f"{joints[0]} is unplugged, and returns.", outages),
        Step("A board is lost for good.", [Fault(unplug(last), lost_at)]),
    ]
    if robot.can_restart:
        # The outage is minimal, because the others may be no majority while it lasts.
        restart = Fault(unplug("leader"), lost_at + wait + 5, REBOOT_EPOCHS)
        steps.append(Step("The leader of the remaining boards restarts.", [restart]))
    end = steps[-1].faults[0].at + 5
    return robot.test(name, description, end, steps, limits=robot.timely_limits(wait))


def one_more_board(robot: LockedRobot) -> Test:
    """Partitions of a robot with the other parity."""
    name, count, end = "election-one-more-board.toml", len(robot.network.joints), robot.end * 2 // 3
    network = robot.network.with_board(_unused_joint(robot.network))
    rounds = ceil(robot.rounds * (robot.network.diameter + 1) / robot.network.diameter)
    if robot.scenario.bus:
        return Omission(name, "the bus may suit only this robot")
    if 2 * rounds > robot.period_ticks:
        return Omission(name, "the election period is too short for more rounds")
    description = (
        f"Links fail on a robot with {count + 1} boards. {_demand(robot, AFTER_FAULTS)}"
        " Delete this file if your rule is written for one robot."
    )
    if sized := _sized_parameters(robot.scenario, count):
        name = f"{OPTIONAL}/{name}"
        description += f" First adapt election.params that depend on the size: {', '.join(sized)}."
    keys = {"election.rounds": rounds, "network.spare_links": list(map("-".join, network.spares))}
    settings = [Settings("The longer way needs more rounds.", keys), *_larger_body(robot, network)]
    steps = [*schedules.partitions(network, end), schedules.noise(end, robot.tick_ms)]
    start = robot.test(name, description, 10, (), settings=settings, limits=())
    if error := _error_at_start(start, robot.written):
        return Omission(name, f"your code or settings may suit only this robot: {error}")
    return robot.test(name, description, end + 6, steps, settings=settings)


def sick_leader(robot: LockedRobot) -> Test:
    """A leader that still sends, but cannot do its job."""
    name, wait = f"{OPTIONAL}/election-sick-leader.toml", robot.wait
    if not robot.is_safe:
        return Omission(name, NOT_SAFE)
    description = (
        f"The leader cannot move its joint, and later receives nothing. {_demand(robot, IN_TIME)}"
        " Many correct rules do not promise to replace such a leader."
    )
    blind = Fault({"do": "sensor", "joint": "leader", "fault": "off"}, 20, wait + 5)
    outbound = {"do": "heal", "link": "leader", "one_way": True}
    steps = [
        Step("The leader's encoder fails.", [blind]),
        Step(
            "The leader is cut off for good, and only its outgoing frames are restored.",
            [Fault(cut("leader"), wait + 50), Fault(outbound, wait + 50)],
        ),
    ]
    return robot.test(name, description, wait + 55, steps, limits=robot.timely_limits(wait))


def late_leader(robot: LockedRobot) -> Test:
    """A leader that steps down one tick late."""
    name, turns = f"{OPTIONAL}/election-late-leader.toml", 12
    if not robot.is_safe:
        return Omission(name, NOT_SAFE)
    description = (
        f"A leader that is cut off steps down one tick late. {_demand(robot, AFTER_FAULTS)}"
        " A majority vote in every epoch cannot pass this."
    )
    joints, overruns = spread(robot.network.joints, TARGETS_MAX)[::-1], {}
    for place, joint in enumerate(joints):
        starts = (10 + turn * TURN_EPOCHS for turn in range(place, turns, len(joints)))
        times_s = [robot.seconds(start + k, robot.rounds) for start in starts for k in range(1, 7)]
        overruns[f"board.{joint}.clock.overrun_at_s"] = times_s
    late = Settings("While a board is cut off, its loop is late at each decision.", overruns)
    end = turns * TURN_EPOCHS + 10
    steps = [schedules.turns(robot.network, end)]
    return robot.test(name, description, end + 2, steps, settings=[robot.references(), late])


def empty_socket(robot: LockedRobot) -> Test | None:
    """The fail-over on a robot that keeps its sockets; None if it has none."""
    if not robot.scenario.sockets or isinstance(test := failover(robot), Omission):
        return None
    description = (
        f"The robot has its empty sockets. {_failover_text(robot)}"
        " Note that config.boards includes config.socket_count."
    )
    sockets = Settings("The robot's own sockets.", {"socket": robot.written.tree["socket"]})
    return test._replace(
        name=f"{OPTIONAL}/election-empty-socket.toml",
        description=description,
        settings=[*test.settings, sockets],
    )


def many_epochs(robot: LockedRobot) -> Test:
    """Short epochs, so that a run can outlast 16 bits of them."""
    period_ticks = 2 * (robot.rounds + 1)
    epoch_s = duration(period_ticks, robot.scenario.run.tick_s)
    shorter = robot.with_period(period_ticks)
    description = (
        f"The leader is cut off just before the epochs {WRAP // 2:,} and {WRAP:,}, which takes a"
        f" while. {_demand(robot, IN_TIME)} A rule with timeouts in ticks may need its own period."
    )
    faults = [Fault(cut("leader"), epoch - 1, 12) for epoch in (WRAP // 2, WRAP)]
    return shorter.test(
        f"{OPTIONAL}/election-many-epochs.toml",
        description,
        WRAP + 20,
        [Step("The leader is cut off as a signed and an unsigned counter wrap.", faults)],
        settings=[robot.references(), Settings("Short epochs.", {"election.period_s": epoch_s})],
        limits=robot.timely_limits(robot.wait + 12),
    )


TESTS: tuple[Callable[[LockedRobot], Test | None], ...] = (
    at_rest,
    urgencies,
    partitions,
    frames,
    restarts,
    recovery,
    failover,
    one_more_board,
    sick_leader,
    late_leader,
    empty_socket,
    many_epochs,
)


def add_election_tests(plan: Plan, written: WrittenScenario, scenario: Scenario) -> None:
    """Add the tests of a planar robot's custom rule, or the reason why it gets none."""
    if obstacle := _obstacle(scenario):
        plan.omissions.append(Omission(ALL_TESTS, obstacle))
        return
    robot = LockedRobot(written, scenario)
    if isinstance(problem := robot.base.scenario_or_problem(written), str):
        plan.omissions.append(Omission(ALL_TESTS, problem))
        return
    for build in TESTS:
        plan.add(build(robot), written)
    plan.notes.append(
        "The election tests lock the joints, and run in basic mode, which hides no second leader."
    )
    if robot.waits_longer:
        plan.notes.append(
            f"They wait {robot.wait} epochs for a leader, which is longer than your leaderless_ms."
            " To check your own limit, set it in election-failover.toml."
        )
    if not robot.has_promise:
        plan.notes.append(
            "The scenario allows failed-elections, so only a crash fails them. State what your rule"
            ' promises, e.g. require = ["leaderless_ms <= 3000"], and repeat this command.'
        )
    elif not robot.is_safe:
        plan.notes.append(
            "They accept two leaders during a fault. If your rule promises never to have two, add"
            ' require = ["overlap_ms == 0"] to the scenario, and repeat this command.'
        )


def _demand(robot: LockedRobot, liveness: str) -> str:
    """Return what a test demands of this rule. It has no numbers, because users edit the limits."""
    if not robot.has_promise:
        return "The rule must not crash."
    return f"{liveness} Leaders must not overlap beyond the limit." if robot.is_safe else liveness


def _failover_text(robot: LockedRobot) -> str:
    restart = ", and the leader restarts after the last loss" if robot.can_restart else ""
    return f"One board is lost at a time{restart}. {_demand(robot, IN_TIME)}"


def _obstacle(scenario: Scenario) -> str | None:
    if not scenario.election.enabled:
        return "election.enabled is false"
    if len(scenario.built_in) == 1:
        return "a single board has no rival"
    if programs := ", ".join(scenario.rig.commands):
        return f"the external program of {programs} does not run your rule"
    return None


def _unused_joint(network: Network) -> str:
    """Return the name that the next module of a chain has, unless the robot uses it."""
    names = (f"j{number}" for number in range(len(network.joints) + 1, 99))
    return next(name for name in names if name not in network.joints)


def _sized_parameters(scenario: Scenario, count: int) -> list[str]:
    """Return the parameters that could be the number of boards, a majority, or a list by board."""
    sizes = count, count // 2 + 1
    return [
        name
        for name, value in scenario.election.params.items()
        if (len(value) >= count if isinstance(value, list | tuple) else value in sizes)
    ]


def _larger_body(robot: LockedRobot, network: Network) -> list[Settings]:
    if is_chain(robot.written.tree):
        size = Settings("One more module.", {"body.modules": len(network.joints), "socket": []})
        return [size, robot.references(network.references_deg)]
    parents = {upper: {"parent": lower} for lower, upper in network.tree}
    boards: list[Table] = [
        {"joint": joint, **parents.get(joint, {}), "reference_deg": degrees, "imu": True, **HEAVY}
        | {"link": {"name": joint, "mass_kg": 1, "length_m": 0.2, "com_m": 0.1}}
        for joint, degrees in network.references_deg.items()
    ]
    return [Settings("The same cables, and one more board. All are locked.", {"board": boards})]


def _error_at_start(test: GeneratedFile, written: WrittenScenario) -> str | None:
    """Run the user's code apart from this process and its folder, and return its first error."""
    if isinstance(scenario := test.scenario_or_problem(written), str):
        return scenario
    run, _note = call_again(
        partial(evaluate, scenario, Policy()), scenario, timeout_s=trial_timeout_s(scenario)
    )
    if run is None:
        return HUNG
    crashes = (each.message for each in run.reasons if each.kind == WarningKind.CONTROLLER_FAULT)
    return run.error or next(crashes, None)
