"""The Raft example never enables two boards, and `decmesh test` tells it from a faulty copy."""

import json
import shutil
from itertools import pairwise
from random import Random
from types import SimpleNamespace

import pytest

from decmesh import Round, Scenario, State, load, run
from deploy.examples.raft import Raft
from module_agent.firmware.controller import Message
from protocol.process.exit_codes import ExitCode
from tests.commands import decmesh
from tests.decmesh.metrics.corpus.fault_plans import ALL_FAULTS, TICK_MS, random_faults
from tests.decmesh.metrics.corpus.protocols import RaftWithoutGuard, RaftWithoutRestartWait
from tests.docs.documents import ROOT

pytestmark = pytest.mark.slow

EXAMPLE = ROOT / "deploy/examples/raft.toml"
ROUNDS = 4
ANKLE, KNEE, HIP = range(3)


def leaders_by_epoch(
    rule: type, boards: int, seed: int, epochs: int = 40, isolated_share: float = 0.0
) -> list[set[int]]:
    """Run the rule without a robot, with lasting one-way cuts, loss, late frames and restarts."""
    random, isolation = Random(seed), Random(f"isolation {seed}")

    def boot(index: int):
        config = {"index": index, "boards": boards, "leg": None, "socket_count": 0}
        return rule(SimpleNamespace(**config, seed=random.random()))

    rules = [boot(index) for index in range(boards)]
    arcs = [(a, b) for a in range(boards) for b in range(boards) if a != b]
    loss, leaders = dict.fromkeys(arcs, 0.0), [set(range(boards))]
    for epoch in range(epochs):
        enabled = set(leaders[-1])
        for a, b in arcs:
            if random.random() < 0.2:
                loss[a, b] = random.choice((0.0, 0.0, 0.5, 1.0, 1.0))
                loss[b, a] = random.choice((loss[a, b], loss[a, b], loss[b, a]))
        if epoch > 0 and random.random() < 0.5:
            index = random.randrange(boards)
            rules[index] = boot(index)
            enabled.discard(index)
        inboxes = [[[] for _ in range(boards)] for _ in range(ROUNDS + 4)]
        for number in range(ROUNDS + 1):
            votes = [
                rules[index].vote(
                    Round(
                        tick=100 * epoch + number,
                        epoch=epoch,
                        number=number,
                        last=number == ROUNDS,
                        urgency=random.random(),
                        heard=[message.best for message in inbox],
                        complete=False,
                        enabled=index in enabled,
                        messages=inbox,
                        state=State.ISOLATED
                        if isolation.random() < isolated_share
                        else State.RUNNING,
                    )
                )
                for index, inbox in enumerate(inboxes[number])
            ]
            for sender, receiver in arcs:
                vote = votes[sender]
                if vote.speaks and random.random() >= loss[sender, receiver]:
                    arrival = number + random.choice((1, 1, 1, 1, 2, 3))
                    inboxes[arrival][receiver].append(Message(sender, vote.best, vote.payload))
        leaders.append({index for index, vote in enumerate(votes) if vote.enabled})
    return leaders[1:]


def is_safe(leaders: list[set[int]]) -> bool:
    """A late board keeps its y into the next epoch, so neighbouring epochs count together."""
    return all(len(now | then) <= 1 for now, then in pairwise(leaders))


@pytest.mark.parametrize("boards", [3, 4, 5])
@pytest.mark.parametrize("isolated_share", [0.0, 0.2])
def test_an_epoch_without_a_leader_separates_any_two_leaders(
    boards: int, isolated_share: float
) -> None:
    runs = [
        leaders_by_epoch(Raft, boards, seed, isolated_share=isolated_share) for seed in range(30)
    ]
    assert all(map(is_safe, runs))
    assert sum(len(set().union(*leaders)) > 1 for leaders in runs) > 15, "too few hand-overs"


@pytest.mark.parametrize("mutant", [RaftWithoutGuard, RaftWithoutRestartWait])
def test_the_same_faults_break_a_rule_that_lacks_one_precaution(mutant: type) -> None:
    assert not all(is_safe(leaders_by_epoch(mutant, 3, seed)) for seed in range(30))


def example(events: list[dict], settings: dict | None = None) -> Scenario:
    """Return 1.5 s of the example. The events begin after 0.25 s, when the hip leads."""
    timed = [event | {"at_s": 0.25 + 0.01 * number} for number, event in enumerate(events)]
    short = {"run.duration_s": 1.5, "event": timed, "require": []}  # A limit costs a follow-up.
    return Scenario(EXAMPLE, short | (settings or {}))


@pytest.mark.parametrize(
    "events",
    [
        [{"do": "unplug", "joint": "knee"}],
        [{"do": "cut", "link": "knee"}],
        [{"do": "cut", "link": "knee", "one_way": True}],
        [{"do": "sensor", "joint": joint, "fault": "off"} for joint in ("knee", "hip")],
    ],
    ids=["unplug", "cut", "one-way", "sensors"],
)
def test_a_leader_that_cannot_move_hands_over(events: list[dict], monkeypatch) -> None:
    result = run(example(events))
    assert result.epochs.enabled[2, HIP]
    assert (result.epochs.enabled[8:] == [True, False, False]).all()
    monkeypatch.setenv("DECMESH_BOARDS", "python")
    monkeypatch.setenv("DECMESH_LOOP", "python")
    assert run(example(events)).ticks.state_sha256 == result.ticks.state_sha256


def test_a_healthy_leader_with_an_urgency_of_zero_stays_in_office() -> None:
    settings = {
        "run.duration_s": 4.0,
        "link.loss": 0.0,
        "board.ankle.initial_deg": 1.0,
        "board.hip.initial_deg": 1.0,
        "board.*.sensors.encoder_bits": 10,  # The knee comes to read exactly its reference.
    }
    assert run(example([], settings)).epochs.enabled[:, KNEE].all()


@pytest.mark.parametrize("seed", range(6))
def test_random_faults_leave_one_leader_and_never_two(seed: int) -> None:
    settings = {"run.duration_s": 7.0, "run.tick_ms": TICK_MS, "board.*.initial_deg": 0.5}
    result = run(example([], settings | random_faults(ALL_FAULTS, seed)))
    assert result.ticks.enabled[result.epochs.latch_tick[0] :].sum(axis=1).max() == 1
    assert result.epochs.enabled[-1].sum() == 1


@pytest.mark.parametrize(
    ("settings", "leaders"),
    [
        ({}, 1),
        ({"board.hip.clock.overrun_at_s": [tick / 1000 for tick in range(250, 950)]}, 2),
        ({"election.incomplete": "keep-last", "network.spare_links": []}, 2),
    ],
    ids=["assumed", "stall", "keep-last"],
)
def test_safety_needs_the_documented_assumptions(settings: dict, leaders: int) -> None:
    basic = {"failsafe": {"mode": "basic"}, "link.loss": 0.0}
    result = run(example([{"do": "cut", "link": "hip"}], basic | settings))
    assert result.ticks.enabled[250:].sum(axis=1).max() == leaders


@pytest.mark.processes
def test_in_real_processes_another_board_takes_over(tmp_path) -> None:
    ran = decmesh("run", EXAMPLE, "--duration", "5.5", "--out", "run", cwd=tmp_path)
    assert ran.returncode == 0, ran.stdout + ran.stderr
    result = load(tmp_path / "run")
    assert result.measures["overlap_ms"] == 0
    assert result.ticks.enabled[result.epochs.latch_tick[0] :].sum(axis=1).max() == 1
    before, after = (result.epochs.enabled[epoch].nonzero()[0].item() for epoch in (39, 49))
    assert before != after


def test_the_example_passes_and_a_copy_with_a_mistake_fails(tmp_path) -> None:
    passed = decmesh("test", EXAMPLE, "--json", cwd=tmp_path)
    assert passed.returncode == 0, passed.stderr
    assert statuses(passed) == {"run": "pass", "overlap_ms == 0": "pass"}

    source = EXAMPLE.with_suffix(".py").read_text(encoding="utf-8")
    right, wrong = "elif now.last", "if now.last"  # A follower that sees a majority takes a lease.
    assert source.count(right) == 1
    (tmp_path / "raft.py").write_text(source.replace(right, wrong), encoding="utf-8")
    shutil.copy(EXAMPLE, tmp_path)
    failed = decmesh("test", "raft.toml", "--json", cwd=tmp_path)
    assert failed.returncode == ExitCode.VIOLATED, failed.stderr
    assert statuses(failed)["overlap_ms == 0"] == "fail"
    assert " led together from " in failed.stdout


@pytest.mark.parametrize("has_module", [False, True])
def test_a_socket_is_no_voter(has_module: bool) -> None:
    events = [{"at_s": 0.05, "do": "plug", "joint": "top", "module": "head"}] * has_module
    events.append({"at_s": 0.35, "do": "cut", "link": "j1"})
    settings = {"body.modules": 3, "failsafe": {}, "run.duration_s": 1.5, "event": events}
    result = run("chain", set=settings | {"election.protocol": Raft, "election.rounds": 8})
    assert result.measures["overlap_ms"] == 0
    assert result.epochs.enabled[-1, 1:3].sum() == 1


def statuses(tested) -> dict[str, str]:
    return {check["name"]: check["status"] for check in json.loads(tested.stdout)["checks"]}
