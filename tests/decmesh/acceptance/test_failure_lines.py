"""A failed check leads to the bug, and a passed one is quiet."""

import json
import re
from random import Random

import pytest

from decmesh.acceptance.runs import VIOLATIONS, own_numbers
from decmesh.evaluation.evaluate import evaluate
from decmesh.evaluation.policy import Policy
from decmesh.scenario.load import load
from decmesh.scenario.summaries import SUMMARIES
from tests.commands import decmesh
from tests.decmesh.generated_tests.election_corpus import write_mistake, write_robot

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]
ALLOWED = ["chatter", "off-reference", "saturation", "sole-exceeded"]
QUORUM = f"""
extends = "paper"
allow = {ALLOWED}
network.spare_links = ["ankle-hip"]
election.protocol = "quorum"
unattended.how = "braked"
board."*".initial_deg = 0.1
run.duration_s = 1
"""
FORGETFUL_MASTER = """
from decmesh import Candidate, Vote

class Raft:
    def __init__(self, config):
        self.board, self.first_epoch = config.index, None

    def vote(self, now):
        self.first_epoch = now.epoch if self.first_epoch is None else self.first_epoch
        return Vote(Candidate(0.0, 0), enabled=self.board == self.first_epoch == 0, estimate=0)
"""


def run_test(folder, keys, *options):
    (folder / "it.toml").write_text(keys)
    return decmesh("test", "it.toml", "--workers", "1", *options, cwd=folder)


def violation(folder, events, limit="overlap_ms == 0", duration_s=3):
    settings = [f"event=[{', '.join(events)}]", f"require=['{limit}']", "unattended.how=braked"]
    settings += [
        f"run.duration_s={duration_s}",
        "board.*.initial_deg=0",
        "board.hip.reference_deg=1",
    ]
    run = evaluate(load(str(folder / "robot.toml"), settings), Policy(), measure=own_numbers)
    return run.numbers[VIOLATIONS].get(limit, "")


def fault(at_s, do, duration_s, **keys):
    others = "".join(f", {key}={value!r}" for key, value in keys.items())
    return f"{{at_s={at_s}, do='{do}', duration_s={duration_s}{others}}}"


def test_a_pass_is_quiet_only_in_the_terminal(tmp_path):
    keys = f"{QUORUM}election.rounds = 2\nevent = [{fault(0.2, 'loss', 0.5, loss=0.8)}]"
    result = run_test(tmp_path, keys, "--json", "--junit", "junit.xml")
    (check,) = json.loads(result.stdout)["checks"]
    (line,) = (line for line in result.stderr.splitlines() if line.startswith("PASS"))
    for detail in (", ".join(ALLOWED), "election.rounds"):
        assert detail in check["message"]
        assert detail in (tmp_path / "junit.xml").read_text()
        assert detail not in line


@pytest.mark.parametrize("has_own", [True, False])
def test_a_failed_file_prints_its_own_description_once(tmp_path, has_own):
    keys = (
        f'{QUORUM}require = ["fell == 1", "epochs == 0"]\n' + 'description = "[b]Mine."' * has_own
    )
    result = run_test(tmp_path, keys)
    assert result.stdout.count("[b]Mine.") == result.stdout.count("purpose:") == has_own


def test_a_built_in_scenario_prints_the_summary_of_the_list(tmp_path):
    result = decmesh("test", "one-way", "--set", "require=['fell == 1']", cwd=tmp_path)
    assert SUMMARIES["one-way"] in result.stdout


def test_a_violation_in_the_follow_up_has_its_time_boards_and_cause(tmp_path):
    events = f"event = [{fault(0.95, 'unplug', 0.5, joint='knee')}]"
    keys = QUORUM.replace(
        'network.spare_links = ["ankle-hip"]', 'require = ["leaderless_ms < 200"]'
    )
    line = next(
        each for each in run_test(tmp_path, keys + events).stdout.splitlines() if "< 200" in each
    )
    assert "follow-up" in line
    assert re.search(r"no board led for \d+ ms at (0\.9|1\.0)\d* s, after \w+ had led", line)
    assert line.endswith("caused by knee unplugged")


def test_an_offset_that_only_varies_the_urgency_is_not_blamed(tmp_path):
    write_mistake(tmp_path, "never-steps-down")
    offset = fault(0.2, "sensor", 2.5, joint="knee", fault="offset", offset_deg=-6)
    text = violation(tmp_path, [offset, fault(1.02, "cut", 1.5, link="leader")])
    assert re.search(r"led together .*, caused by links of \w+ cut$", text)


def test_overlapping_faults_are_listed_and_none_is_chosen(tmp_path):
    write_mistake(tmp_path, "never-steps-down")
    events = [fault(0.5, "loss", 2, loss=0.1), fault(1.02, "cut", 1.5, link="leader")]
    text = violation(tmp_path, events)
    assert "caused by" not in text
    assert re.search(r"loss 10 %.* cut \(1.02 s", text)


@pytest.mark.parametrize(
    "event",
    [
        fault(0, "loss", 3, loss=0.1),
        fault(0.5, "loss", 2, loss=0.1),
        fault(0, "cut", 3, link="knee-hip"),
    ],
)
def test_a_rule_that_fails_by_itself_has_no_cause_in_a_coinciding_fault(tmp_path, event):
    write_robot(tmp_path, "raft:Raft", "ring")
    late = "self.board == 0 or now.epoch >= 10" if "0.5" in event else "True"
    rule = FORGETFUL_MASTER.replace("self.board == self.first_epoch == 0", late)
    (tmp_path / "raft.py").write_text(rule)
    assert "led together" in violation(tmp_path, [])
    text = violation(tmp_path, [event])
    assert "led together" in text
    assert "caused by" not in text


def test_a_late_cut_is_not_blamed_for_a_leader_that_was_lost_long_before(tmp_path):
    write_robot(tmp_path, "raft:Raft", "ring")
    (tmp_path / "raft.py").write_text(FORGETFUL_MASTER)
    events = [fault(1.55, "unplug", 0.1, joint="leader")]
    events.append(fault(9, "cut", 0.5, link="all"))
    text = violation(tmp_path, events, "leaderless_ms <= 3000", duration_s=11)
    assert "unplugged" in text
    assert "cut" not in text


@pytest.mark.parametrize("mistake", ["never-steps-down", "renews-without-votes"])
def test_without_a_named_cause_its_overlap_does_not_happen(tmp_path, mistake):
    write_mistake(tmp_path, mistake)
    named = 0
    for random in map(Random, range(12)):
        joint = random.choice(["ankle", "knee", "hip"])
        starts_s = [round(random.uniform(0.3, 2.5), 3) for _ in range(3)]
        events = {
            "cut": fault(starts_s[0], "cut", random.choice([0.2, 0.9]), link="hip"),
            "unplugged": fault(starts_s[1], "unplug", 0.05, joint=joint),
            "loss": fault(starts_s[2], "loss", 0.3, loss=0.7),
        }
        stretch, _, cause = violation(tmp_path, events.values(), duration_s=4).partition(
            "caused by"
        )
        if cause:
            named += 1
            others = [event for word, event in events.items() if word not in cause]
            start = re.search(r"(?:at|from) [\d.]+ s", stretch)[0].partition(" ")[2]
            assert len(others) == 2
            assert start not in violation(tmp_path, others, duration_s=4).partition(",")[0]
    assert named
