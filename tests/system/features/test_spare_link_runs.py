"""Spare links with every way of running, recording and drawing a robot."""

import json
from functools import cache

import numpy as np
import pytest
from mcap.reader import make_reader

import decmesh
from decmesh.recording.mcap import topics
from decmesh.recording.trajectory import simulated
from decmesh.scenario.load import load
from protocol.process.exit_codes import ExitCode
from protocol.wire.copies import split_copies
from protocol.wire.frames import FRAME_BYTES_MAX
from tests import commands
from tests.decmesh.recordings import read_back
from tests.decmesh.spools import run_to_spool
from tests.realtime.robot import MS, Host, RealtimeRobot
from tests.recorded import replay
from tests.system.external_boards import BUILT_IN, SMALLEST, replayed, run
from tests.system.lan import IMMOVABLE

pytestmark = pytest.mark.slow

EVENTS = (
    '{at_s=0.03, do="cut", link="ankle-knee", duration_s=0.08}',
    '{at_s=0.12, do="cut", link="ankle-hip", one_way=true, duration_s=0.02}',
    '{at_s=0.15, do="unplug", joint="knee"}',
    '{at_s=0.22, do="plug", joint="knee"}',
)
SHORT = "run.duration_s=0.32"
FAULTS = (SHORT, "unattended.how=braked", f"event=[{', '.join(EVENTS)}]")


@cache
def in_process(name, *settings):
    return read_back(run_to_spool(load(name, settings)))


def messages(folder, topic):
    with (folder / "run.mcap").open("rb") as file:
        return [
            json.loads(message.data) for *_, message in make_reader(file).iter_messages([topic])
        ]


@pytest.mark.processes
def test_processes_and_replay_give_the_bytes_of_the_in_process_run(tmp_path):
    """The hip is an external program, so its neighbours forward its long frames to the plant."""
    folder, expected = tmp_path / "run", in_process("ring", *FAULTS)
    run(folder, "ring", {2: BUILT_IN}, *FAULTS)
    summary = decmesh.load(folder).summary
    assert summary["state_sha256"] == expected.trajectory.state_sha256
    assert summary["logical_sha256"] == expected.logical_sha256
    code, facts = replayed(folder)
    assert (code, facts["identical"]) == (ExitCode.OK, True), facts

    frames = {frame["tick"]: frame for frame in messages(folder, topics.link("ankle", "hip"))}
    copies = split_copies(bytes.fromhex(frames[20]["copies_hex"]))
    assert [(header.sender, header.receiver) for header, _ in copies] == [(0, 1), (1, 2)]
    assert frames[130]["fate"] == "cut"
    assert expected.links[2, 0].frame_bytes[20] > FRAME_BYTES_MAX
    entities = messages(folder, topics.SCENE)[0]["entities"]
    cable = [entity["frame_id"] for entity in entities if "spare link" in entity["id"]]
    assert cable == ["shank", "thigh"]


@pytest.mark.parametrize(
    "robot",
    [
        ("ring",),
        ("ring", "election.protocol=quorum"),
        ("two-arms", 'network.spare_links=["ankle-hip"]'),
        ("biped", 'network.spare_links=["right_ankle-right_hip"]'),
    ],
    ids=["ring", "quorum", "tree", "two legs"],
)
def test_election_traffic_equals_the_frames_that_were_sent(robot):
    if "biped" in robot:
        pytest.importorskip("mujoco")
    recording = in_process(*robot, SHORT, "event=[]")
    scenario, traffic = recording.trajectory.scenario, recording.trajectory.election_traffic
    assert np.array_equal(simulated(scenario).election_traffic, traffic)
    first = 3 * scenario.election.period_ticks
    sizes = np.concatenate(
        [
            link.frame_bytes[first : first + scenario.election.rounds]
            for (sender, receiver), link in recording.links.items()
            if receiver in scenario.network.adjacency[sender]
        ]
    )
    assert traffic[3].reshape(-1, 2).sum(axis=0).tolist() == [len(sizes), sizes.sum()]


@pytest.mark.parametrize(
    ("mode", "host"),
    [("basic", Host()), ("fail-operational", Host(busy=0.02, busy_ns=8 * MS, ppm={1: 100.0}))],
    ids=["quiet", "busy"],
)
@pytest.mark.usefixtures("_long_lease")
def test_a_realtime_run_with_cuts_and_a_replugged_board_replays(mode, host):
    scenario = load("ring", [*FAULTS, "run.mode=realtime", f"failsafe.mode={mode}"])
    result = replay(RealtimeRobot(scenario, host).spool())
    assert (result.differences, result.unreplayed) == ((), 0)


@pytest.mark.processes
@pytest.mark.usefixtures("_long_lease")
def test_long_frames_arrive_as_datagrams_and_replay(tmp_path):
    folder, settings = tmp_path / "run", ("run.mode=realtime", "rig.transport=datagram")
    run(folder, "ring", {}, SHORT, "event=[]", *settings, *IMMOVABLE)
    torques = messages(folder, topics.torque("ankle"))
    assert any(frame["links"][1]["heard_mask"] for frame in torques if frame["tick"] > 0)
    assert replayed(folder)[1]["differences"] == []


@pytest.mark.processes
def test_a_board_without_the_feature_is_rejected_by_name(tmp_path):
    command = f"board.hip.command={json.dumps(SMALLEST)}"
    result = commands.decmesh("run", "ring", "--out", tmp_path / "run", "--set", command)
    assert result.returncode != ExitCode.OK
    assert "spare-links" in result.stderr
