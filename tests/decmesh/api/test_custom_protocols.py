"""Custom election protocols: messages, silent rounds, agreement, parameters and class objects."""

import json
import re
from pathlib import Path

import numpy as np
import pytest

import decmesh
from decmesh import Candidate, Vote
from decmesh.recording.epochs import epochs
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.trajectory import trajectory
from decmesh.scenarios.hysteresis import Hysteresis
from tests.decmesh.cli.recordings import invoke
from tests.decmesh.spools import run_to_spool
from tests.realtime.robot import Host, RealtimeRobot
from tests.recorded import first_difference, replay

SHORT = {"run.duration_s": 0.25}
AVERAGE = """
from decmesh import Candidate, Vote

class Average:
    def __init__(self, config, tolerance=0.01):
        self.board, self.tolerance = config.index, tolerance

    def vote(self, now):
        if now.number == 0:
            self.x, self.sent, self.others = -1.0 - self.board, None, {}
        self.others |= {message.sender: message.payload[0] for message in now.messages}
        self.x += sum(other - self.x for other in self.others.values()) / 3
        speaks, self.sent = self.x != self.sent, self.x
        best = Candidate(now.urgency, self.board)
        return Vote(best, self.board == 0, speaks, (self.x, -7), self.x, self.tolerance)
"""
ROUNDS = 14
"""The spread starts at 2 and shrinks by 2/3 per round; 2 (2/3)^14 is the first below 0.01."""


def notebook_class(code=AVERAGE, name="Average"):
    cell = {"__name__": "__main__"}
    exec(code, cell)  # noqa: S102 - as a notebook runs a cell
    return cell[name]


def averaging(rule, **overrides):
    return decmesh.Scenario(
        "paper", {**SHORT, "election": rule, "election.rounds": 20, **overrides}
    )


@pytest.mark.slow
@pytest.mark.parametrize(("tolerance", "rounds"), [(0.01, ROUNDS), (2.0, 0), (1e-6, -1)])
def test_average_consensus_on_negative_values_agrees_by_its_own_tolerance(tolerance, rounds):
    result = decmesh.run(averaging(notebook_class()), set={"election.params.tolerance": tolerance})
    assert result.epochs.agreed_after.tolist() == [rounds] * 3
    assert result.ticks.estimate[20] == pytest.approx([-2.0] * 3, abs=1e-3)
    assert result.ticks.silent[1].tolist() == [0, 1, 0]  # The middle board starts at the average.


@pytest.mark.slow
def test_a_saved_run_keeps_its_agreement_and_replays_without_the_class(tmp_path):
    result = decmesh.run(averaging(notebook_class()))
    folder = result.save(tmp_path / "run")
    assert decmesh.load(folder).epochs.agreed_after.tolist() == [ROUNDS] * 3
    assert decmesh.load(folder).summary["logical_sha256"] == result.summary["logical_sha256"]
    consensus = json.loads((folder / "summary.json").read_text())["consensus"]
    assert consensus["rounds_to_agreement"] == {str(ROUNDS): 3, "never": 0}
    replayed = invoke("replay", folder, "--controllers", tmp_path)
    assert replayed.exit_code == 22
    assert "--controllers" not in replayed.output
    with pytest.raises(decmesh.ScenarioError, match="__memory__:Average"):
        decmesh.run(folder / "scenario.json")


@pytest.mark.slow
@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"run.link_frame": "compact"},
        {"link.loss": 0.3, "link.duplicate": 0.3},
        {"board.1.clock.overrun_at_s": [0.1, 0.102]},
    ],
)
def test_payload_and_silence_replay_from_the_recording(tmp_path, monkeypatch, settings):
    (tmp_path / "average.py").write_text(AVERAGE)
    monkeypatch.chdir(tmp_path)
    spool = run_to_spool(averaging("average:Average", **settings).resolved())
    assert RecordedParts(spool).substituted
    assert first_difference(spool) is None


@pytest.mark.slow
def test_custom_agreement_criterion_applies_in_realtime(tmp_path, monkeypatch):
    (tmp_path / "average.py").write_text(AVERAGE)
    monkeypatch.chdir(tmp_path)
    settings = {"run.mode": "realtime", "election.period_s": 0.4, "run.duration_s": 0.8}
    spool = RealtimeRobot(averaging("average:Average", **settings).resolved(), Host()).spool()
    assert replay(spool).differences == ()
    elections = epochs(trajectory(spool.scenario, spool.ticks, spool.outcome))
    assert elections.agreed_after.tolist() == [ROUNDS] * 2


def test_messages_name_their_sender_and_silence_keeps_the_epoch_complete():
    rounds = {}

    class Probe:
        def __init__(self, config):
            self.board = config.index

        def vote(self, now):
            rounds[self.board, now.number] = now
            best, payload = Candidate(1.0, self.board), np.array([-0.5, self.board])
            return Vote(best, enabled=False, speaks=self.board != 0, payload=payload)

    decmesh.run("paper", set={"run.duration_s": 0.01, "election.protocol": Probe})
    assert rounds[1, 2].messages == [decmesh.Message(2, Candidate(1.0, 2), (-0.5, 2.0))]
    assert rounds[1, 2].heard == [Candidate(1.0, 2)]
    assert [message.sender for message in rounds[0, 2].messages] == [1]
    assert all(now.complete for now in rounds.values())


@pytest.mark.slow
def test_event_triggered_moves_like_max_consensus_with_fewer_messages():
    settings = {**SHORT, "election.rounds": 6}
    plain = decmesh.run("paper", set=settings)
    quiet = decmesh.run("paper", set={**settings, "election": "event-triggered"})
    assert quiet.ticks.state_sha256 == plain.ticks.state_sha256
    assert quiet.epochs.agreed_after.tolist() == plain.epochs.agreed_after.tolist()
    assert quiet.ticks.silent[3:7].all()
    assert not quiet.ticks.silent[0].any()
    sent = [run.summary["consensus"]["messages_per_election"]["max"] for run in (plain, quiet)]
    assert sent[0] == 4 * 6
    assert 4 < sent[1] <= 4 + 4  # All send in round 0; then only those that learn a new maximum.


@pytest.mark.slow
@pytest.mark.parametrize("claims", [(0.1, 0.1, 0.1), (0.1 + 2e-12, 0.1 + 1e-12, 0.0)])
def test_claims_that_the_compact_frame_rounds_still_have_one_winner(claims):
    class Fixed(Hysteresis):
        def vote(self, now):
            return super().vote(now._replace(urgency=claims[self.board], enabled=False))

    elections = decmesh.run(
        "paper", set={**SHORT, "election": Fixed, "run.link_frame": "compact"}
    ).epochs
    assert elections.enabled_boards.tolist() == [1] * 3
    assert (elections.agreed_after > 0).all()


def test_the_examples_of_the_manual_work():
    root = Path(__file__).parents[3]
    manual = (root / "deploy/docs/reference/custom-code.md").read_text("utf-8")
    _gains, average = re.findall(r"```python\n(.*?)```", manual, re.DOTALL)
    built_in = (root / "module_agent/firmware/election/event_triggered.py").read_text("utf-8")
    # A user's copy, as the manual describes it.
    triggered = re.sub(r"from module_agent\S+", "from decmesh", built_in)
    triggered = triggered.replace("HasIndex", "BoardConfig")
    for rule in (notebook_class(triggered, "EventTriggered"), notebook_class(average)):
        assert (decmesh.run(averaging(rule)).epochs.rounds_to_agreement > 0).all()


def test_board_parameters_override_the_shared_ones():
    received = {}

    class Servo:
        def __init__(self, config, gain, taps=()):
            received[config.joint] = gain, taps

        def torque_nm(self, _seen):
            return 0.0

    shared = {"controller": Servo, "params.gain": 2, "params.taps": [1, -2]}
    decmesh.Robot("paper", set={**shared, "board.hip.params.gain": 3.5})
    taps = (1.0, -2.0)
    assert received == {"ankle": (2, taps), "knee": (2, taps), "hip": (3.5, taps)}


@pytest.mark.parametrize(
    ("settings", "pattern"),
    [
        ({"election.params.tolerence": 1}, "'tolerence'.*'tolerance'"),
        ({"election.params.tolerance": "low"}, "'tolerance'.*number.*'low'"),
        ({"election.params.tolerance": float("nan")}, "election.params.*tolerance.*nan"),
        ({"election.params.config": 1}, "unknown.*'config'"),
        ({"board.hip.params.gain": 1}, "board.2.params"),
        ({"params.gain": 1}, "params.*election.params"),
        ({"election": "event-trigered"}, "'event-trigered'.*'event-triggered'"),
        ({"election": "event-triggered", "election.params.repeats": 0}, "repeats.*0"),
        ({"election": "event-triggered", "election.params.repeats": 1.5}, "integer.*1.5"),
        ({"election": "event-triggered", "election.medium": "wireless"}, "election.protocol"),
        ({"election": "max-consensus", "election.params.repeats": 1}, "unknown.*'repeats'"),
        ({"controller": Hysteresis}, "Hysteresis.*torque_nm"),
        ({"controller": lambda _seen: 0.0}, "controller.*class.*function"),
    ],
)
def test_invalid_classes_and_parameters_are_rejected_before_the_run(settings, pattern):
    with pytest.raises(decmesh.ScenarioError, match=pattern):
        averaging(notebook_class()).changed(settings).resolved()


def test_the_digest_covers_a_notebook_class_and_its_parameters():
    def digest(code=AVERAGE, **overrides):
        return averaging(notebook_class(code), **overrides).resolved().digest

    assert digest() == digest("\n# moved to another cell\n" + AVERAGE)
    assert digest() != digest(AVERAGE.replace("/ 3", "/ 4"))
    first, second = (AVERAGE.replace("/ 3", f"/ len(now[:{end}])") for end in (7, 8))
    assert digest(first) != digest(second)
    assert digest() != digest(**{"election.params.tolerance": 0.5})


def test_two_classes_with_the_same_name_stay_distinct():
    def constant(torque_nm):
        class Servo:
            def __init__(self, _config): ...

            def torque_nm(self, _seen):
                return torque_nm

        return Servo

    servos = {"knee": constant(1.0), "hip": constant(2.0)}
    robot = decmesh.Robot("paper", set={"controller": servos})
    robot.step()
    assert robot.torques_nm[1:].tolist() == [1.0, 2.0]


@pytest.mark.slow
def test_an_importable_class_is_recorded_as_if_it_had_been_named(tmp_path):
    by_object = decmesh.Scenario("paper", {"election": Hysteresis})
    by_name = decmesh.Scenario(by_object.save(tmp_path / "paper.toml"))
    assert by_name["election.rule"] == "decmesh.scenarios.hysteresis:Hysteresis"
    assert by_object.resolved().digest == by_name.resolved().digest


def test_a_notebook_class_cannot_be_saved_or_run_in_processes(tmp_path):
    scenario = averaging(notebook_class())
    with pytest.raises(decmesh.ScenarioError, match=r"Average.*processes"):
        decmesh.run(scenario, processes=True)
    with pytest.raises(decmesh.ScenarioError, match=r"Average.*saved"):
        scenario.save(tmp_path / "mine.toml")
    assert not list(tmp_path.iterdir())


def test_a_new_protocol_replaces_an_inherited_rule(tmp_path):
    (tmp_path / "mine.toml").write_text('extends = "hysteresis"\nelection = "event-triggered"')
    changed = decmesh.Scenario("hysteresis", {"election.protocol": "event-triggered"})
    for scenario in (changed, decmesh.Scenario(tmp_path / "mine.toml")):
        election = scenario.resolved().election
        assert (election.protocol, election.rule) == ("event-triggered", None)


def test_a_study_rejects_a_misspelt_parameter_before_any_run(tmp_path):
    vary = "--vary", "election.params.repeets=1,2", "--out", tmp_path / "study"
    with pytest.raises(decmesh.ScenarioError, match=r"'repeets'.*'repeats'"):
        invoke("study", "paper", "--set", "election=event-triggered", *vary)
    assert not (tmp_path / "study").exists()
