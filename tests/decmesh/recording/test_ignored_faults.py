"""The check of a program's receipts against the link faults, on in-process runs."""

import pytest

from decmesh.launch.twin import Twin
from decmesh.recording import recorded_roster
from decmesh.recording.chunk import chunked
from decmesh.recording.ignored_faults import IgnoredFault, ReceiptCheck
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.recording.time_range import ALL_TICKS, TimeRange
from decmesh.scenario.load import load
from decmesh.scenario.messages.fault_notes import unchecked_fault_notes
from decmesh.verdict.analysis import RunAnalysis
from plant_server.session import plant
from plant_server.session.roster import Roster
from plant_server.spool.facts import facts
from plant_server.spool.spool import Spool
from protocol.robot.events import PERFECT, LinkChange
from protocol.robot.link_faults import LinkModel
from protocol.wire.frames import TorqueFrame, decode, encode
from tests.decmesh.recording.disturbed_runs import ROBOTS, disturbed_run, on_bus
from tests.recorded import write_mcap

pytestmark = pytest.mark.slow

PROGRAM = 'board.hip.command=["agent"]'
SHORT = "run.duration_s=0.2"
CUT = 'event=[{at_s=0.05, do="cut", link="knee-hip", duration_s=0.02}]'


def findings(spool):
    """Check every board of a run as if it were a program."""
    check = ReceiptCheck(spool.scenario, range(len(spool.scenario.boards)), ALL_TICKS.stop)
    for chunk in chunked([spool]):
        check.add(chunk)
    return list(check.findings())


class PartialModel(LinkModel):
    """A link model that lacks some faults."""

    lacks = ()

    def delivery(self, sent_tick):
        perfect = {name: getattr(PERFECT, name) for name in self.lacks}
        self.parameters = self.parameters._replace(**perfect)
        return super().delivery(sent_tick)


def run_with_program(*settings, lacks=PERFECT._fields, source="paper", joint="hip"):
    """Return a run in which a board injects no faults of some kinds, as recorded by a plant."""
    twin = Twin(scenario := load(source, [SHORT, *settings]))
    for receiver in twin.boards[scenario.joints.index(joint)].receivers:
        old = receiver.link
        receiver.link = PartialModel(
            seed=old.seed, sender=old.sender, receiver=old.receiver, initial_faults=old.parameters
        )
        receiver.link.lacks = lacks
    records = list(twin.run())
    walls, outcome = [None] * len(records), twin.lockstep.plant.outcome(0.0)
    return Spool(scenario, facts("processes", scenario), records, walls, [], outcome, complete=True)


def with_masks(spool, change):
    """Return a run in which the hip reports other receipts."""
    records = []
    for record in spool.ticks:
        frame = decode(TorqueFrame, record.answers[2])
        links = tuple(use._replace(heard_mask=change(use.heard_mask)) for use in frame.links)
        answers = *record.answers[:2], encode(frame._replace(links=links))
        records.append(record._replace(answers=answers))
    return spool._replace(ticks=records)


def lost_events(spool, **options):
    analysis = RunAnalysis(collect(RecordSource(spool)), **options)
    return [verdict for verdict in analysis.verdicts if verdict.kind == "lost-event"]


@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("robot", ROBOTS)
def test_a_board_that_injects_its_faults_is_never_reported(robot, seed):
    if robot == "two legs":
        pytest.importorskip("mujoco")
    assert findings(disturbed_run(ROBOTS[robot](seed), seed)) == []


def test_a_command_that_waits_for_room_in_an_observation_is_no_false_alarm(monkeypatch):
    """With the real limit, only very long runs on a crowded bus defer a command."""
    deferred, command_for = [], Roster.command_for

    def counting(roster, board, *room):
        command = command_for(roster, board, *room)
        deferred.append(not command and bool(roster._outboxes[board]))
        return command

    for module in (plant, recorded_roster):
        monkeypatch.setattr(module, "FRAME_BYTES_MAX", 218)
    monkeypatch.setattr(Roster, "command_for", counting)
    for seed in range(2):
        assert findings(disturbed_run(on_bus(seed), seed)) == []
    assert any(deferred)


@pytest.mark.parametrize(
    ("keys", "parameter"),
    [
        ("loss=0.1", "loss"),
        ("burst_start=0.05, burst_end=0.3", "burst_start"),
        ("corrupt=0.1", "corrupt"),
        ("delay_ms=1", "delay_ticks"),
        ("delay_ms=3, jitter_ms=1", "jitter_ticks"),
        ("reorder=0.1", "reorder"),
    ],
)
@pytest.mark.parametrize("when", ["link=[{%s}]", 'event=[{at_s=0.1, do="faults", %s}]'])
def test_each_missing_kind_of_fault_is_found(keys, parameter, when):
    settings = when % f'link="all", {keys}'
    others = set(PERFECT._fields) - {parameter, "burst_end", "delay_ticks"}
    (found,) = findings(run_with_program(settings, lacks=[parameter]))
    assert (found.sender, found.receiver) == ("knee", "hip")
    assert found.frames > 0
    assert findings(run_with_program(settings, lacks=others)) == []


@pytest.mark.parametrize(("duration_s", "frames"), [(0.02, 20), (0.001, 1)])
def test_every_frame_over_a_cut_link_is_counted(duration_s, frames):
    spool = run_with_program(CUT.replace("0.02", str(duration_s)), lacks=["cut"])
    assert findings(spool) == [IgnoredFault("knee", "hip", frames, 49)]


def test_a_delay_on_a_bus_counts_from_the_delivery():
    settings = 'bus={kind="can-fd", ready_ms=0.95}', "run.link_frame=compact", "link.delay_ms=1"
    spool = run_with_program(*settings, lacks=["delay_ticks"])
    masks = [decode(TorqueFrame, record.answers[2]).links[0].heard_mask for record in spool.ticks]
    assert not any(mask & 1 for mask in masks[-100:])  # The bus alone delays them by a tick.
    assert [found.receiver for found in findings(spool)] == ["hip"]


def test_a_program_that_reports_no_frame_is_found_only_on_a_link_with_faults():
    def is_mute(*settings):
        return findings(with_masks(run_with_program(*settings, lacks=[]), lambda _mask: 0))

    assert is_mute(CUT) == [IgnoredFault("knee", "hip", 0, 49)]
    assert is_mute(CUT.replace("knee-hip", "ankle-knee")) == []
    assert is_mute(CUT.replace('"knee-hip"', '"hip-knee", one_way=true')) == []


def test_receipts_from_before_the_first_fault_are_no_evidence():
    spool = run_with_program(CUT, lacks=[])
    muted = with_masks(spool, lambda _mask: 0).ticks
    ticks = [a if a.tick < 0 else b for a, b in zip(spool.ticks, muted, strict=True)]
    assert findings(spool._replace(ticks=ticks)) == [IgnoredFault("knee", "hip", 0, 49)]


def test_a_receipt_may_be_any_number():
    spool = with_masks(run_with_program(CUT), lambda _mask: 2**64 - 1)
    assert findings(spool) == [IgnoredFault("knee", "hip", 20, 49)]


def test_the_warning_and_the_requirements_need_allow():
    spool = run_with_program(PROGRAM, CUT, 'require=["fell == 0"]')
    (warning,) = lost_events(spool)
    assert warning.joint == "hip"
    assert all(word in warning.message for word in ("knee-hip", "20 frames", "inject"))
    for allow, status in (((), "inconclusive"), (("lost-event",), "pass")):
        (result,) = RunAnalysis(collect(RecordSource(spool)), allow=allow).requirements
        assert (result.status, result.fails_gate) == (status, not allow)


def test_two_legs_get_one_warning_with_the_sided_names():
    pytest.importorskip("mujoco")
    settings = 'board.right_hip.command=["agent"]', "link.loss=0.2", "event=[]"
    spool = run_with_program(*settings, source="biped", joint="right_hip")
    (warning,) = lost_events(spool)
    assert warning.joint == "right_hip"
    assert "right_knee-right_hip" in warning.message


def test_a_program_without_a_command_is_known_by_its_missing_backend():
    spool = run_with_program(CUT)
    assert not lost_events(spool)  # An earlier release recorded no backends.
    spool.facts["backends"] = {"ankle": "C", "knee": "C"}
    assert [warning.joint for warning in lost_events(spool)] == ["hip"]


def test_a_time_range_is_checked_if_it_includes_the_start(tmp_path):
    spool = run_with_program(PROGRAM, CUT, "board.hip.lumped_delay_ms=600")
    write_mcap(spool, tmp_path / "run.mcap")
    for time_range, frames in (
        (TimeRange(), [20]),
        (TimeRange(end_s=0.06), [10]),
        (TimeRange(end_s=0.05), []),
        (TimeRange(start_s=0.01), []),
    ):
        run = collect(RecordSource(tmp_path / "run.mcap"), time_range).trajectory
        assert [fault.frames for fault in run.ignored_faults] == frames


@pytest.mark.parametrize(
    ("settings", "word"),
    [
        ([PROGRAM, "run.mode=realtime", CUT], "realtime"),
        ([PROGRAM, "run.mode=realtime", "link.loss=0.1"], "realtime"),
        ([PROGRAM, "link.duplicate=0.1"], "duplicates"),
        ([PROGRAM, "run.mode=realtime"], None),
        ([PROGRAM, "run.mode=realtime", CUT.replace("knee-hip", "ankle-knee")], None),
        (["run.mode=realtime", CUT], None),
        ([PROGRAM, CUT, "link.loss=0.1"], None),
    ],
)
def test_a_note_names_the_faults_into_a_program_that_cannot_be_checked(settings, word):
    scenario = load("paper", settings)
    events = [(event.tick, event.command) for event in scenario.events]
    notes = list(unchecked_fault_notes(scenario, events))
    assert [word in note and "hip" in note for note in notes] == [True] * bool(word)
    assert not list(unchecked_fault_notes(scenario, events, substituted=["hip"]))


def test_a_live_command_gets_the_note_too():
    scenario = load("paper", [PROGRAM, "run.mode=realtime"])
    assert list(unchecked_fault_notes(scenario, [(5, LinkChange(((1, 2),), {"cut": 1.0}))]))
