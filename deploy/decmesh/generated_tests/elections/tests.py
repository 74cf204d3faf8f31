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
from decmesh.generated_tests.elections.bench import HEAVY, Bench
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
from decmesh.generated_tests.plan import (
    OPTIONAL,
    GeneratedFile,
    Omission,
    Plan,
    Settings,
    first_problem,
)
from decmesh.generated_tests.subject import spread
from decmesh.metrics.judging.custom_repeat import HUNG, call_again, trial_timeout_s
from decmesh.metrics.judging.kinds import VerdictKind
from decmesh.scenario.chain.expansion import is_chain
from decmesh.scenario.reading import WrittenScenario
from decmesh.scenario.schema.units import Table, duration
from protocol.robot.scenario import Scenario, ScenarioError

ALL_TESTS = "the election tests"
WRAP = 2**16
FREE_TIMERS = "free timers never meet again after a restart"
NOT_SAFE = "the scenario does not require overlap_ms == 0"
WITHOUT_FAULTS = "The boards must agree on one leader."
AFTER_FAULTS = "A single leader must return after the faults."
IN_TIME = "A leader must take over in time after each fault."
Test = GeneratedFile | Omission


def at_rest(bench: Bench) -> Test:
    """No fault, and no urgency."""
    description = f"All urgencies are 0, and nothing fails. {_demand(bench, WITHOUT_FAULTS)}"
    return bench.test("election-at-rest.toml", description, 10, (), settings=[bench.without_faults])


def urgencies(bench: Bench) -> Test:
    """No fault, but all kinds of urgencies."""
    description = f"The urgencies change, tie and grow large. {_demand(bench, WITHOUT_FAULTS)}"
    steps = list(schedules.urgencies(bench.network))
    settings, end = [bench.without_faults, bench.references()], steps[-1].faults[-1].at + 5
    return bench.test("election-urgencies.toml", description, end, steps, settings=settings)


def partitions(bench: Bench) -> Test:
    """Cuts, in a run that outlasts 16 bits of ticks."""
    description = (
        f"Links fail in many combinations, and the run lasts over {WRAP:,} ticks."
        f" {_demand(bench, AFTER_FAULTS)}"
    )
    steps, wrap = list(schedules.partitions(bench.network, bench.end)), WRAP // bench.period_ticks
    end = max(bench.end, wrap) + 1
    if bench.is_safe:
        start = max(bench.end, 2**8)  # A count of epochs has then outgrown 8 bits.
        steps.append(schedules.turns(bench.network, start + 6 * TURN_EPOCHS, start))
        end = max(end, start + 6 * TURN_EPOCHS + 1)
        comment = f"The leader is cut off just before tick {WRAP:,}."
        steps.append(Step(comment, [Fault(cut("leader"), wrap - 1, 12)]))
    return bench.test("election-partitions.toml", description, end, steps)


def frames(bench: Bench) -> Test:
    """Bad links and late loops."""
    description = (
        "Votes are lost, repeated and late, links are cut, and loops overrun."
        f" {_demand(bench, AFTER_FAULTS)}"
    )
    end, overruns = bench.end // 2, {}
    for place, joint in enumerate(spread(bench.network.joints, 2)):
        times_s = [bench.seconds(9 + 11 * k + place, k % (bench.rounds + 1)) for k in range(9)]
        overruns[f"board.{joint}.clock.overrun_at_s"] = times_s
    return bench.test(
        "election-frames.toml",
        description,
        end + 6,
        schedules.bad_frames(bench.network, end, bench.period_ticks, bench.tick_ms),
        settings=[bench.references(), Settings("Two loops are late, in varying rounds.", overruns)],
        limits=bench.eventual_limits(end + 6, late_ticks=1),
    )


def restarts(bench: Bench) -> Test:
    """Boards that forget their state."""
    name, end = "election-restarts.toml", bench.end // 2
    if not bench.can_restart:
        return Omission(name, FREE_TIMERS)
    description = (
        "Single boards and a majority restart and lose their state, also during cuts."
        f" {_demand(bench, AFTER_FAULTS)}"
    )
    return bench.test(name, description, end + 6, schedules.restarts(bench.network, end))


def recovery(bench: Bench) -> Test:
    """Brief faults, each with the time to recover, while all boards tie."""
    stimulus = "boards restart, and all links fail" if bench.can_restart else "all links fail"
    description = f"While all urgencies are equal, {stimulus} briefly. {_demand(bench, IN_TIME)}"
    outages = [("The leader restarts.", unplug("leader"), 1), ("All restart.", unplug("all"), 1)]
    faults = [*(outages if bench.can_restart else ()), ("All links fail.", cut("all"), 12)]
    steps = [
        Step(comment, [Fault(keys, 15 + place * (bench.wait + 15), lasts)])
        for place, (comment, keys, lasts) in enumerate(faults)
    ]
    return bench.test(
        "election-recovery.toml",
        description,
        steps[-1].faults[0].at + 13,
        steps,
        settings=[bench.references(dict.fromkeys(bench.network.joints, 2))],
        limits=bench.timely_limits(bench.wait + 12),
    )


def failover(bench: Bench) -> Test:
    """The loss of one board at a time, which leaves a connected majority, and a restart in it."""
    name, wait, joints = "election-failover.toml", bench.wait, bench.network.dispensable
    if not joints:
        return Omission(name, "the loss of any board leaves no connected majority")
    description = f"{_failover_text(bench)} Delete this file if your leader has no successor."
    last, lost_at = "leader" if joints == bench.network.joints else joints[-1], 2 * wait + 75
    outages = [Fault(unplug(joints[0]), wait + 45, wait + 5)] if bench.can_restart else []
    steps = [
        Step(f"{joints[-1]} is cut off.", [Fault(cut(joints[-1]), 20, wait + 5)]),
        Step(f"{joints[0]} is unplugged, and returns.", outages),
        Step("A board is lost for good.", [Fault(unplug(last), lost_at)]),
    ]
    if bench.can_restart:
        # The outage is minimal, because the others may be no majority while it lasts.
        restart = Fault(unplug("leader"), lost_at + wait + 5, REBOOT_EPOCHS)
        steps.append(Step("The leader of the remaining boards restarts.", [restart]))
    end = steps[-1].faults[0].at + 5
    return bench.test(name, description, end, steps, limits=bench.timely_limits(wait))


def one_more_board(bench: Bench) -> Test:
    """Partitions of a robot with the other parity."""
    name, count, end = "election-one-more-board.toml", len(bench.network.joints), bench.end * 2 // 3
    network = bench.network.with_board(_unused_joint(bench.network))
    rounds = ceil(bench.rounds * (bench.network.diameter + 1) / bench.network.diameter)
    if bench.scenario.bus:
        return Omission(name, "the bus may suit only this robot")
    if 2 * rounds > bench.period_ticks:
        return Omission(name, "the election period is too short for more rounds")
    description = (
        f"Links fail on a robot with {count + 1} boards. {_demand(bench, AFTER_FAULTS)}"
        " Delete this file if your rule is written for one robot."
    )
    if sized := _sized_parameters(bench.scenario, count):
        name = f"{OPTIONAL}/{name}"
        description += f" First adapt election.params that depend on the size: {', '.join(sized)}."
    keys = {"election.rounds": rounds, "network.spare_links": list(map("-".join, network.spares))}
    settings = [Settings("The longer way needs more rounds.", keys), *_larger_body(bench, network)]
    steps = [*schedules.partitions(network, end), schedules.noise(end, bench.tick_ms)]
    start = bench.test(name, description, 10, (), settings=settings, limits=())
    if error := _error_at_start(start, bench.robot):
        return Omission(name, f"your code or settings may suit only this robot: {error}")
    return bench.test(name, description, end + 6, steps, settings=settings)


def sick_leader(bench: Bench) -> Test:
    """A leader that still sends, but cannot do its job."""
    name, wait = f"{OPTIONAL}/election-sick-leader.toml", bench.wait
    if not bench.is_safe:
        return Omission(name, NOT_SAFE)
    description = (
        f"The leader cannot move its joint, and later receives nothing. {_demand(bench, IN_TIME)}"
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
    return bench.test(name, description, wait + 55, steps, limits=bench.timely_limits(wait))


def late_leader(bench: Bench) -> Test:
    """A leader that steps down one tick late."""
    name, turns = f"{OPTIONAL}/election-late-leader.toml", 12
    if not bench.is_safe:
        return Omission(name, NOT_SAFE)
    description = (
        f"A leader that is cut off steps down one tick late. {_demand(bench, AFTER_FAULTS)}"
        " A majority vote in every epoch cannot pass this."
    )
    joints, overruns = spread(bench.network.joints, TARGETS_MAX)[::-1], {}
    for place, joint in enumerate(joints):
        starts = (10 + turn * TURN_EPOCHS for turn in range(place, turns, len(joints)))
        times_s = [bench.seconds(start + k, bench.rounds) for start in starts for k in range(1, 7)]
        overruns[f"board.{joint}.clock.overrun_at_s"] = times_s
    late = Settings("While a board is cut off, its loop is late at each decision.", overruns)
    end = turns * TURN_EPOCHS + 10
    steps = [schedules.turns(bench.network, end)]
    return bench.test(name, description, end + 2, steps, settings=[bench.references(), late])


def empty_socket(bench: Bench) -> Test | None:
    """The fail-over on a robot that keeps its sockets; None if it has none."""
    if not bench.scenario.sockets or isinstance(test := failover(bench), Omission):
        return None
    description = (
        f"The robot has its empty sockets. {_failover_text(bench)}"
        " Note that config.boards includes config.socket_count."
    )
    sockets = Settings("The robot's own sockets.", {"socket": bench.robot.tree["socket"]})
    return test._replace(
        name=f"{OPTIONAL}/election-empty-socket.toml",
        description=description,
        settings=[*test.settings, sockets],
    )


def many_epochs(bench: Bench) -> Test:
    """Short epochs, so that a run can outlast 16 bits of them."""
    period_ticks = 2 * (bench.rounds + 1)
    epoch_s = duration(period_ticks, bench.scenario.run.tick_s)
    shorter = bench.with_period(period_ticks)
    description = (
        f"The leader is cut off just before the epochs {WRAP // 2:,} and {WRAP:,}, which takes a"
        f" while. {_demand(bench, IN_TIME)} A rule with timeouts in ticks may need its own period."
    )
    faults = [Fault(cut("leader"), epoch - 1, 12) for epoch in (WRAP // 2, WRAP)]
    return shorter.test(
        f"{OPTIONAL}/election-many-epochs.toml",
        description,
        WRAP + 20,
        [Step("The leader is cut off as a signed and an unsigned counter wrap.", faults)],
        settings=[bench.references(), Settings("Short epochs.", {"election.period_s": epoch_s})],
        limits=bench.timely_limits(bench.wait + 12),
    )


TESTS: tuple[Callable[[Bench], Test | None], ...] = (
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


def add_election_tests(plan: Plan, robot: WrittenScenario, scenario: Scenario) -> None:
    """Add the tests of a planar robot's custom rule, or the reason why it gets none."""
    if obstacle := _obstacle(scenario):
        plan.omissions.append(Omission(ALL_TESTS, obstacle))
        return
    bench = Bench(robot, scenario)
    try:
        bench.base.resolve(robot)
    except ScenarioError as error:
        plan.omissions.append(Omission(ALL_TESTS, first_problem(error, robot)))
        return
    for build in TESTS:
        plan.add(build(bench), robot)
    plan.notes.append(
        "The election tests lock the joints, and run in basic mode, which hides no second leader."
    )
    if bench.waits_longer:
        plan.notes.append(
            f"They wait {bench.wait} epochs for a leader, which is longer than your leaderless_ms."
            " To check your own limit, set it in election-failover.toml."
        )
    if not bench.has_promise:
        plan.notes.append(
            "The scenario allows failed-elections, so only a crash fails them. State what your rule"
            ' promises, e.g. require = ["leaderless_ms <= 3000"], and repeat this command.'
        )
    elif not bench.is_safe:
        plan.notes.append(
            "They accept two leaders during a fault. If your rule promises never to have two, add"
            ' require = ["overlap_ms == 0"] to the scenario, and repeat this command.'
        )


def _demand(bench: Bench, liveness: str) -> str:
    """Return what a test demands of this rule. It has no numbers, because users edit the limits."""
    if not bench.has_promise:
        return "The rule must not crash."
    return f"{liveness} Leaders must not overlap beyond the limit." if bench.is_safe else liveness


def _failover_text(bench: Bench) -> str:
    restart = ", and the leader restarts after the last loss" if bench.can_restart else ""
    return f"One board is lost at a time{restart}. {_demand(bench, IN_TIME)}"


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


def _larger_body(bench: Bench, network: Network) -> list[Settings]:
    if is_chain(bench.robot.tree):
        size = Settings("One more module.", {"body.modules": len(network.joints), "socket": []})
        return [size, bench.references(network.references_deg)]
    parents = {upper: {"parent": lower} for lower, upper in network.tree}
    boards: list[Table] = [
        {"joint": joint, **parents.get(joint, {}), "reference_deg": degrees, "imu": True, **HEAVY}
        | {"link": {"name": joint, "mass_kg": 1, "length_m": 0.2, "com_m": 0.1}}
        for joint, degrees in network.references_deg.items()
    ]
    return [Settings("The same cables, and one more board. All are locked.", {"board": boards})]


def _error_at_start(test: GeneratedFile, robot: WrittenScenario) -> str | None:
    """Run the user's code apart from this process and its folder, and return its first error."""
    try:
        scenario = test.resolve(robot)
    except ScenarioError as error:
        return first_problem(error, robot)
    run, _note = call_again(
        partial(evaluate, scenario, Policy()), scenario, timeout_s=trial_timeout_s(scenario)
    )
    if run is None:
        return HUNG
    crashes = (each.message for each in run.reasons if each.kind == VerdictKind.CONTROLLER_FAULT)
    return run.error or next(crashes, None)
