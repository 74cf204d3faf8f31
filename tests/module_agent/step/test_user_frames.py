"""User frames between step boards: delivery, arbitration, faults, recording and replay (S32)."""

from collections import Counter, defaultdict
from math import nan

import pytest
from msgspec.structs import replace

from decmesh.launch.twin import Twin
from decmesh.metrics.network.bus import bus_summary
from decmesh.metrics.network.link_counts import counts
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.reading import collect
from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from module_agent.step.engine import StepOutputs
from plant_server.bus.frame_times import frame_time_ns
from plant_server.spool.spool import Spool
from protocol.process.exit_codes import ExitCode
from protocol.robot.events import Plug, Unplug
from protocol.robot.scenario import ScenarioEvent
from protocol.robot.states import State
from protocol.robot.step import StepSpec
from protocol.wire.frames import (
    LONG_FRAME_BYTES_MAX,
    TorqueFrame,
    decode,
    encode,
    is_sealed,
    seal,
)
from protocol.wire.user_frames import RECEIVED_MAX, SENT_MAX, UserFrame
from tests.recorded import read_spool_of, write_mcap

ANKLE, KNEE, HIP = range(3)
TICK_NS = 1_000_000
CAN_FD = "bus.kind=can-fd"
BROADCAST = "bus.broadcast=true"


class Scripted:
    """A run of `paper` in which `script(board, tick)` returns the outputs of every step board."""

    def __init__(self, script, *overrides, ticks=20, events=()):
        others = [override for override in overrides if override != BROADCAST]
        plain = load("paper", [f"run.duration_s={ticks / 1000}", *others])
        self.scenario = replace(
            plain,
            boards=tuple(replace(b, step=StepSpec("source", "0" * 64)) for b in plain.boards),
            rig=replace(plain.rig, firmware=dict.fromkeys(plain.joints, "board.c")),
            events=tuple(ScenarioEvent(*event) for event in events),
        )
        if BROADCAST in overrides:  # It is valid only once the boards are step boards.
            self.scenario = replace(self.scenario, bus=replace(plain.bus, broadcast=True))
        self.script, self.received = script, [defaultdict(list) for _ in plain.boards]
        twin = Twin(self.scenario, build_board, custom=self)
        records = list(twin.run())
        outcome = twin.lockstep.plant.outcome(0.0)
        self.spool = Spool(self.scenario, {}, records, [None] * len(records), [], outcome, True)

    def engine(self, config, _run_id, _incarnation):
        return ScriptedEngine(self.script, self.received[config.index])

    def arrivals(self, board):
        """Return the tick and identifier of each frame that a board received after tick 0."""
        ticks = self.received[board].items()
        return [(tick, frame.identifier) for tick, frames in ticks if tick > 0 for frame in frames]

    def recording(self):
        return collect(RecordSource(self.spool), links=True)


class ScriptedEngine:
    log = None

    def __init__(self, script, received):
        self.script, self.received = script, received

    def step(self, inputs):
        self.received[inputs.tick] += inputs.frames
        return self.script(inputs.config.index, inputs.tick)


def once(frames_by_board, at_tick=5):
    return lambda board, tick: StepOutputs(
        frames=frames_by_board.get(board, ()) if tick == at_tick else ()
    )


def always(count, size=8):
    return lambda board, tick: StepOutputs(
        frames=[UserFrame(16 * board + i, bytes([tick % 256]) * size, 0) for i in range(count)]
    )


def test_only_neighbours_receive_a_frame_and_without_a_bus_in_the_next_tick():
    frames = {HIP: [UserFrame(1, b"hip", TICK_NS - 1)], ANKLE: [UserFrame(2, b"", 10)]}
    run = Scripted(once(frames))
    assert run.received[KNEE][6] == [*frames[ANKLE], *frames[HIP]]
    assert (run.arrivals(ANKLE), run.arrivals(HIP)) == ([], [])


@pytest.mark.parametrize(("overhang_ns", "tick"), [(0, 6), (1, 7)])
def test_a_frame_arrives_at_the_first_boundary_after_its_transmission(overhang_ns, tick):
    time_ns = frame_time_ns(load("can-fd").bus, 64)
    run = Scripted(once({KNEE: [UserFrame(7, bytes(64), TICK_NS - time_ns + overhang_ns)]}), CAN_FD)
    assert run.arrivals(ANKLE) == run.arrivals(HIP) == [(tick, 7)]
    trajectory = run.recording().trajectory
    assert trajectory.bus.busy_s == pytest.approx(time_ns / 1e9)
    summary = bus_summary(trajectory)
    assert (summary.sent, summary.late) == (1, overhang_ns)


def test_the_lowest_waiting_identifier_wins_and_equal_ones_keep_their_order():
    ankle = [UserFrame(9, b"first", 0), UserFrame(5, b"a", 1), UserFrame(5, b"b", 1)]
    run = Scripted(
        once({ANKLE: [*ankle, UserFrame(2, b"", 2)], HIP: [UserFrame(3, b"", 1)]}), CAN_FD
    )
    received = [frame[:2] for frame in run.received[KNEE][6]]
    assert received == [(9, b"first"), (2, b""), (3, b""), (5, b"a"), (5, b"b")]


def test_an_overloaded_bus_starves_the_highest_identifiers():
    run = Scripted(always(3, size=64), CAN_FD, ticks=50)
    summary = bus_summary(run.recording().trajectory)
    assert summary.load == pytest.approx(1.0)
    assert summary.dropped > 0
    assert [(link.sender, link.starved) for link in summary.links if link.receiver == "knee"] == [
        ("hip", True),
        ("ankle", False),
    ]


def test_each_frame_has_its_own_link_faults():
    run = Scripted(always(SENT_MAX), "link.knee-hip.loss=0.25", ticks=60)
    per_tick = Counter(tick for tick, _ in run.arrivals(HIP))
    assert sum(per_tick.values()) / (59 * SENT_MAX) == pytest.approx(0.75, abs=0.05)
    assert len(per_tick) == 59
    assert len(run.arrivals(ANKLE)) == 59 * SENT_MAX
    lost = run.recording().links[KNEE, HIP].delivery[:59] == DeliveryStatus.LOST
    assert lost.tolist() == [per_tick[tick + 1] < SENT_MAX for tick in range(59)]


def test_frames_beyond_the_receive_limit_are_rejected_and_counted():
    run = Scripted(always(SENT_MAX), "link.duplicate=1", "link.jitter_ms=1")
    assert max(map(len, run.received[KNEE].values())) == RECEIVED_MAX
    links = run.recording().links
    assert links[ANKLE, KNEE].rejected.get("size", 0) + links[HIP, KNEE].rejected["size"] > 0
    assert not links[KNEE, HIP].rejected


def test_link_delay_adds_to_bus_delay():
    late = once({KNEE: [UserFrame(7, bytes(64), TICK_NS - 1)]})
    run = Scripted(late, CAN_FD, "link.knee-hip.delay_ms=3")
    assert (run.arrivals(ANKLE), run.arrivals(HIP)) == ([(7, 7)], [(10, 7)])
    recording = run.recording()
    assert recording.links[KNEE, HIP].consumed_tick[5] == 10
    sent = {link[:2]: (link.sent, link.bytes_sent) for link in counts(recording) if link.sent}
    assert sent == {(KNEE, ANKLE): (1, 64), (KNEE, HIP): (1, 64)}


@pytest.mark.parametrize(
    ("outputs", "overrides", "text"),
    [
        (StepOutputs(frames=[UserFrame(0x800, b"", 0)]), [CAN_FD], "bus.extended_ids"),
        (StepOutputs(frames=[UserFrame(2**29, b"", 0)]), [], "0x20000000"),
        (StepOutputs(frames=[UserFrame(1, bytes(9), 0)]), ["bus.kind=can"], "9 bytes"),
        (StepOutputs(leader=3), [], "leader 3"),
    ],
)
def test_an_invalid_output_faults_only_its_board(outputs, overrides, text):
    run = Scripted(lambda *at: outputs if at == (KNEE, 5) else StepOutputs(1.0), *overrides)
    trajectory = collect(RecordSource(run.spool)).trajectory
    ((joint, tick, _, message),) = trajectory.lost.faults
    assert (joint, tick) == ("knee", 5)
    assert text in message
    assert trajectory.state[-1].tolist() == [State.RUNNING, State.FAULT, State.RUNNING]
    assert trajectory.asked_nm[-1].tolist() == [1.0, 0.0, 1.0]


def test_elections_are_scored_only_if_the_firmware_names_a_leader():
    def elect(board, tick):
        leader = min(board + max(tick, 0), HIP)
        return StepOutputs(
            0.0, board == HIP, float(leader), leader, frames=[UserFrame(1, b"ab", 0)]
        )

    recording = Scripted(elect).recording()
    assert recording.epochs.rounds_to_agreement.tolist() == [2]
    assert recording.epochs.enabled.tolist() == [[False, False, True]]
    assert recording.trajectory.election_traffic.tolist() == [[6, 12]]
    assert not len(Scripted(once({})).recording().epochs.number)


def test_the_largest_frames_fit_the_long_form_and_no_other():
    frames = (UserFrame(2**29 - 1, bytes(64), 10**9),) * SENT_MAX
    links = ((2**64 - 1, 2**32 - 1, 255, 0),) * 4
    head = 2**32 - 1, 2**32 - 1, 2**31 - 1, 0.0, 2, 1, 0.0, 2**31 - 1, 2**31 - 1, 0.0, 999, 0, 2**62
    frame = TorqueFrame(*head, links, frames=frames)
    payload = encode(frame)
    assert len(payload) <= LONG_FRAME_BYTES_MAX
    assert decode(TorqueFrame, payload) == frame
    assert not is_sealed(seal(b"\x93" + payload[3:-4]))
    assert not is_sealed(seal(payload[:3] + bytes(LONG_FRAME_BYTES_MAX)))


@pytest.mark.slow
@pytest.mark.parametrize("bus", [[], [CAN_FD, "bus.background_load=0.2"]])
def test_a_run_with_every_fault_is_stored_whole_and_replays_without_code(bus, tmp_path):
    def script(board, tick):
        frames = [UserFrame((7 * tick + i) % 50, bytes(60), 9000 * i) for i in range(tick % 7)]
        leader = 9 if (board, tick) == (ANKLE, 70) else board
        return StepOutputs(-nan if tick == 9 else 0.5, True, 0.1, leader, nan, frames)

    faults = ["loss=0.1", "corrupt=0.1", "duplicate=0.2", "jitter_ms=3", "reorder=0.1"]
    events = [(30, Unplug(KNEE)), (40, Plug(KNEE))]
    run = Scripted(script, *bus, *(f"link.{fault}" for fault in faults), ticks=90, events=events)
    assert not [tick for tick, _ in run.arrivals(KNEE) if 30 <= tick <= 40]
    assert run.arrivals(KNEE)[-1][0] > 80
    write_mcap(run.spool, path := tmp_path / "run.mcap")
    assert [tick.answers for tick in read_spool_of(path).ticks] == [
        tick.answers for tick in run.spool.ticks
    ]
    source = RecordSource(path)
    result = verify(source, RecordedParts(source.head))
    assert (result.mismatches, result.external) == ([], [])
    assert result.exit_code == ExitCode.PARTLY_PROVED
    assert [firmware.user for firmware in result.not_executed] == run.scenario.joints
