"""The parts of a recovery time, against a plain count of the ticks, and in each output."""

from collections import Counter
from random import Random

import pytest

from decmesh.metrics.run_metrics import RunMetrics
from decmesh.text.fault_rows import fault_entries
from decmesh.verdict.analysis import RunAnalysis
from tests.commands import decmesh
from tests.decmesh.recordings import run

SLOW_BOOT = (
    "run.duration_s=1",
    "unattended.how=braked",
    "board.hip.clock.start_up_ms=450",
    'event=[{at_s=0.1, do="unplug", joint="hip", duration_s=0.12}]',
)
PARTS = "boot 450 ms, wait for an election 30 ms, agreeing election 2 ms"
VIOLATED = (
    f"recovery_ms <= 300 is violated: the value is 482 ({PARTS}),"
    " after hip was plugged in at 0.22 s"
)


def counted_parts(trajectory, tick, board=None):
    """Assign each tick after a repair to a part, from the states that the boards reported."""
    election = trajectory.scenario.election
    ticks, part = Counter(), "wait" if board is None else "boot"
    opened = tick - tick % election.period_ticks
    if board is None and opened < tick <= opened + election.rounds and agrees(trajectory, opened):
        return dict(+Counter(agreeing_election=opened + election.rounds - tick))
    for now in range(tick, trajectory.ticks - election.rounds):
        if part == "boot" and trajectory.state[now, board]:
            part = "wait"
        epoch, phase = divmod(now, election.period_ticks)
        if not phase and (board is None or trajectory.epoch[now, board] == epoch):
            if agrees(trajectory, now):
                return {**ticks, "agreeing_election": election.rounds}
            part = "failed_elections"
        ticks[part] += 1
    return None


def agrees(trajectory, opened):
    """Return whether all boards of an election name its most urgent one, and only that leads."""
    election = trajectory.scenario.election
    decided, epoch = opened + election.rounds, opened // election.period_ticks
    members = [i for i, own in enumerate(trajectory.epoch[opened]) if own == epoch]
    best = max(members, key=lambda i: (trajectory.urgency[opened, i], i))
    return all(
        trajectory.candidate[decided, i] == best and trajectory.enabled[decided, i] == (i == best)
        for i in members
    )


def random_settings(random, joints, links):
    """Return two outages, which can overlap, and a cut, with random boot times and loss."""
    targets = [f'do="unplug", joint="{joint}"' for joint in random.sample(joints, 2)]
    targets.append(f'do="cut", link="{random.choice(links)}"')
    events = (
        f"{{at_s={at_ms / 1e3}, {target}, duration_s={random.randrange(20, 200) / 1e3}}}"
        for at_ms, target in zip(random.sample(range(50, 300, 7), 3), targets, strict=True)
    )
    return (
        "run.duration_s=1.2",
        "unattended.how=braked",
        f"event=[{', '.join(events)}]",
        f"run.seed={random.randrange(1000)}",
        f"link.loss={random.choice([0, 0.3])}",
        f"election.period_s={random.choice([0.01, 0.03, 0.1])}",
        f"board.*.clock.start_up_ms={random.choice([0, 35, 200])}",
        f"board.*.clock.start_up_jitter_ms={random.choice([0, 20])}",
    )


def planar_settings(seed):
    return random_settings(Random(seed), ["ankle", "knee", "hip"], ["ankle-knee", "knee-hip"])


def assert_counted(metrics):
    """Compare each repair of a planar run or a leg, and return the names of the parts."""
    trajectory, seen = metrics.trajectory, set()
    repairs = [(plug, trajectory.joints.index(plug.joint)) for plug in metrics.plugs]
    for repair, board in (*repairs, *((heal, None) for heal in metrics.heals)):
        assert repair.recovery_parts_ms == counted_parts(trajectory, repair.tick, board), repair
        seen.update(repair.recovery_parts_ms or ())
    return seen


def assert_sums(metrics):
    repairs = [each for each in (*metrics.plugs, *metrics.heals) if each.correct_election_s]
    assert repairs
    for repair in repairs:
        assert min(repair.recovery_parts_ms.values()) > 0
        total_ms = sum(repair.recovery_parts_ms.values())
        assert total_ms == pytest.approx(1e3 * repair.correct_election_s, abs=1e-6)
    trajectory = metrics.trajectory
    for plug in (plug for plug in metrics.plugs if plug.correct_election_s):
        states = trajectory.state[plug.tick :, trajectory.joints.index(plug.joint)]
        boot_ms = 1e3 * trajectory.tick_s * (states > 0).argmax()
        assert plug.recovery_parts_ms.get("boot", 0) == pytest.approx(boot_ms)


@pytest.mark.slow
def test_the_parts_equal_a_count_of_the_ticks():
    seen = set()
    for seed in range(40):
        metrics = RunMetrics(run("paper", *planar_settings(seed)))
        seen |= assert_counted(metrics)
        assert_sums(metrics)
    assert seen == {"boot", "wait", "failed_elections", "agreeing_election"}


@pytest.mark.parametrize("heal_ms", range(199, 204))
def test_a_heal_during_an_election(heal_ms):
    cut = f'event=[{{at_s=0.15, do="cut", link="knee-hip"}}, {{at_s={heal_ms / 1e3}, do="heal"}}]'
    assert "failed_elections" not in assert_counted(
        RunMetrics(run("paper", "run.duration_s=0.4", cut))
    )


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_two_legs_have_the_parts_of_the_affected_leg(seed):
    joints = ["left_knee", "left_hip", "right_knee", "right_hip"]
    metrics = RunMetrics(
        run("biped", *random_settings(Random(seed), joints, ["left_knee-left_hip"]))
    )
    assert set().union(*map(assert_counted, metrics.legs.values()))
    assert_sums(metrics)


@pytest.mark.slow
@pytest.mark.parametrize(
    "setting",
    [
        "election.timer=gossip",
        "election.protocol=quorum",
        "election.incomplete=keep-last",
        "run.tick_ms=0.5",
    ],
)
def test_the_parts_add_up_with_other_elections(setting):
    runs = [RunMetrics(run("paper", *planar_settings(seed), setting)) for seed in range(6)]
    recovered = [each for each in runs if any(plug.correct_election_s for plug in each.plugs)]
    assert recovered
    for metrics in recovered:
        assert_sums(metrics)


@pytest.mark.parametrize("heal_ms", [201, 250])
def test_the_parts_of_a_heal_add_up_with_free_timers(heal_ms):
    cut = f'event=[{{at_s=0.15, do="cut", link="knee-hip"}}, {{at_s={heal_ms / 1e3}, do="heal"}}]'
    assert_sums(RunMetrics(run("paper", "run.duration_s=0.4", "election.timer=free", cut)))


def test_the_summary_and_only_a_violated_requirement_have_the_parts():
    analysis = RunAnalysis(run("paper", *SLOW_BOOT))
    (plug,) = analysis.summary["plugs"]
    assert plug["recovery_parts_ms"] == {"boot": 450, "wait": 30, "agreeing_election": 2}
    violated, met = analysis.requirement_results(["recovery_ms <= 300", "recovery_ms <= 500"])
    assert violated.message == VIOLATED
    assert met.message == "recovery_ms <= 500 is met: the value is 482"


def test_a_requirement_names_the_slowest_repair_of_its_leg():
    events = (
        'event=[{at_s=0.1, do="unplug", joint="right_knee", duration_s=0.1},'
        ' {at_s=0.12, do="cut", link="left_knee-left_hip", duration_s=0.23}]'
    )
    metrics = RunAnalysis(run("biped", "run.duration_s=0.5", "unattended.how=braked", events))
    left, both = metrics.requirement_results(["left_recovery_ms < 1", "recovery_ms < 1"])
    assert left.message.endswith(
        "52 (wait for an election 50 ms, agreeing election 2 ms),"
        " after the repair of left_knee-left_hip at 0.35 s"
    )
    assert both.message.endswith("after right_knee was plugged in at 0.2 s")


@pytest.mark.slow
@pytest.mark.parametrize("command", [("run", "--twin", "--no-mcap"), ("test",)])
def test_the_commands_lead_to_the_boot_time(command, tmp_path):
    settings = (f"--set={each}" for each in (*SLOW_BOOT, 'require=["recovery_ms <= 300"]'))
    printed = " ".join(decmesh(*command, "paper", *settings, cwd=tmp_path).stdout.split())
    assert VIOLATED in printed
    assert command == ("test",) or "482 ms after its return boot 450 ms, wait for" in printed


@pytest.mark.parametrize(("boot_ms", "times_ms"), [(0, [302, 52]), (150, [502, 252])])
def test_a_bouncing_connector_prolongs_the_recovery(boot_ms, times_ms):
    """The second unplug comes before the new board's first election, or during its boot."""
    unplugs = (
        f'{{at_s={at_s}, do="unplug", joint="hip", duration_s={for_s}}}'
        for at_s, for_s in ((0.1, 0.1), (0.25, 0.2))
    )
    settings = f"board.hip.clock.start_up_ms={boot_ms}", f"event=[{', '.join(unplugs)}]"
    analysis = RunAnalysis(run("paper", *SLOW_BOOT[:2], *settings))
    assert [round(1e3 * plug.correct_election_s) for plug in analysis.plugs] == times_ms
    first = analysis.plugs[0].recovery_parts_ms
    assert (first.get("boot", 0), sum(first.values())) == (min(boot_ms, 50), times_ms[0])
    assert analysis.measure("recovery_ms") == times_ms[0]
    entries, _ = fault_entries(analysis, 5)
    assert [time for time, _ in entries] == ["0.1 to 0.2 s", "0.25 to 0.45 s"]
