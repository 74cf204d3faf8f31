"""A custom election must replace its lost leader if the remaining boards can elect."""

import random

import pytest

import decmesh
from decmesh.verdict.rules import durations
from tests.decmesh.generated_tests import election_corpus as corpus
from tests.decmesh.generated_tests.projects import EXAMPLES, with_code
from tests.decmesh.metrics.network import stateful_rules

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")]
LOST = "a majority of the boards was running and connected"
UNPLUG = {"at_s": 0.55, "do": "unplug", "joint": "leader"}
LOCKED = {"unattended.how": "braked", "run.duration_s": 1, "run.tick_ms": 2}
TOPOLOGIES = {
    "ring": (("ankle", "knee", "hip"), ("ankle-knee", "knee-hip", "ankle-hip")),
    "chain4": (("j1", "j2", "j3", "j4"), ("j1-j2", "j2-j3", "j3-j4")),
    "chain5": (("j1", "j2", "j3", "j4", "j5"), ("j1-j2", "j2-j3", "j3-j4", "j4-j5")),
}
RULES = (*corpus.CORRECT, "ageing:Ageing")


@pytest.fixture(autouse=True)
def only_the_first_stage(monkeypatch):
    monkeypatch.setattr(durations, "DOUBLINGS", 0)


def without_successor(*events, follow_up=True, **keys):
    rule = {"protocol": f"{stateful_rules.__name__}:NoSuccessor", "params": {"epochs": 1}}
    keys = LOCKED | {"election": rule | {"rounds": 4}, "event": list(events)} | keys
    return decmesh.run("paper", set=keys, follow_up=follow_up)


def has_lost_leader(result):
    return any(LOST in each["finding"] for each in result.summary["reasons"])


@pytest.mark.parametrize("links", [{}, {"link.loss": 0.1}, {"link.delay_ms": 2}])
def test_a_leader_without_a_successor_fails(links):
    result = without_successor(UNPLUG, **links)
    assert (result.status, has_lost_leader(result)) == ("fail", True)


def test_a_run_that_is_long_enough_needs_no_follow_up():
    result = without_successor(UNPLUG, follow_up=False, **{"run.duration_s": 21})
    assert (result.status, has_lost_leader(result)) == ("fail", True)


def test_a_fixed_master_can_be_allowed():
    assert without_successor(UNPLUG, allow=["failed-elections"]).status == "pass"


@pytest.mark.parametrize(
    "fault",
    [
        {"do": "unplug", "joint": "knee"},
        {"do": "cut", "link": "ankle-knee", "one_way": True},
        {"do": "faults", "link": "ankle-knee", "loss": 1},
    ],
)
def test_a_partition_or_a_minority_is_excused(fault):
    result = without_successor(UNPLUG, fault | {"at_s": 0.65})
    assert "no leader" in repr(result)
    assert not has_lost_leader(result)


def random_robot(seed):
    """A correct rule with one or two permanent faults, and often loss on all links."""
    rng, robot = random.Random(seed), sorted(TOPOLOGIES)[seed // len(RULES) % len(TOPOLOGIES)]
    joints, links = TOPOLOGIES[robot]
    faults = [
        {"do": "unplug", "joint": rng.choice((joints[0], joints[-1]))},
        {"do": "unplug", "joint": "leader"},
        {"do": "cut", "link": rng.choice(links), "one_way": rng.random() < 0.5},
    ]
    chosen = rng.sample(faults, rng.choice((1, 1, 2)))
    events = [each | {"at_s": rng.randrange(1500, 2000) / 1e3} for each in chosen]
    keys = {"election.protocol": RULES[seed % len(RULES)], "event": events, "run.seed": seed}
    keys |= {"unattended.how": "braked", "run.duration_s": 2, "board.*.initial_deg": 0.1}
    return corpus.ROBOTS[robot], keys | {"link.loss": rng.choice((0, 0.1, 0.1, 0.6))}


def run_random_robot(folder, seed):
    text, keys = random_robot(seed)
    rule, _script = (EXAMPLES / "custom_election.py").read_text().split("\n\n\nfor ")
    (folder / "ageing.py").write_text(rule)
    (file := with_code(folder) / "robot.toml").write_text(text)
    return decmesh.run(file, set=keys)


@pytest.mark.parametrize("seed", range(len(RULES) * len(TOPOLOGIES)))
def test_a_correct_rule_loses_no_leader(tmp_path, seed):
    result = run_random_robot(tmp_path, seed)
    assert result.ending == "complete"
    assert not has_lost_leader(result)
