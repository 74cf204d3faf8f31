"""`bus.broadcast`: user frames reach every board that the cables connect (S32)."""

import random
from collections import Counter
from itertools import pairwise

import pytest

from decmesh.recording.replay.custom import RecordedParts
from decmesh.recording.replay.verification import verify
from decmesh.recording.source import RecordSource
from decmesh.scenario.load import load
from module_agent.step.engine import StepOutputs
from plant_server.bus.broadcast import Cables
from protocol.robot.bus import BroadcastOrder
from protocol.robot.events import LinkParameters, Sides, encode_board_command
from protocol.robot.scenario import ScenarioError
from protocol.wire.frames import Observation, decode, encode_fields
from protocol.wire.user_frames import RECEIVED_MAX, SENT_MAX, UserFrame
from tests.module_agent.step.test_user_frames import ANKLE, HIP, KNEE, Scripted, always, once
from tests.recorded import write_mcap

BUS = "bus.kind=can-fd", "bus.broadcast=true"
FAULTS = "loss=0.1", "corrupt=0.1", "duplicate=0.2", "jitter_ms=3", "reorder=0.1", "burst_start=0.1"
REPLUG = (30, "unplug", "knee"), (40, "plug", "knee")


def events_of(*actions):
    tables = (
        f'{{at_s={tick / 1000},do="{do}",{"link" if "-" in target else "joint"}="{target}"}}'
        for tick, do, target in actions
    )
    scenario = load("paper", [f"event=[{','.join(tables)}]"])
    return [(event.tick, event.command) for event in scenario.events]


def tagged(board, tick):
    return StepOutputs(frames=[UserFrame(board, bytes([tick % 256]), 0)])


def sent_ticks(run, sender, receiver):
    ticks = run.received[receiver].items()
    return [f.data[0] for tick, frames in ticks if tick > 0 for f in frames if f[0] == sender]


def test_all_boards_receive_frames_in_the_order_of_the_bus_and_not_their_own():
    frames = {ANKLE: [UserFrame(i, bytes(9), 0) for i in (5, 1)], KNEE: [UserFrame(3, b"", 0)]}
    run = Scripted(once(frames), *BUS)
    assert run.arrivals(HIP) == [(6, 1), (6, 3), (6, 5)]
    assert (run.arrivals(KNEE), run.arrivals(ANKLE)) == ([(6, 1), (6, 5)], [(6, 3)])
    assert len(run.received[HIP][6][0].data) == 12


def test_frames_reach_all_boards_in_the_warm_up():
    run = Scripted(tagged, *BUS, "link.loss=1")
    assert [frame.identifier for frame in run.received[HIP][0]] == [ANKLE, KNEE]
    assert not run.arrivals(HIP)


def test_the_bus_passes_an_unplugged_board():
    run = Scripted(tagged, *BUS, ticks=50, events=events_of(*REPLUG))
    assert sent_ticks(run, ANKLE, HIP) == list(range(49))
    sides = [e.sides for tick in run.spool.ticks for e in tick.events if isinstance(e, Sides)]
    assert sides == [((ANKLE, HIP),), ((ANKLE, KNEE, HIP),)]


def test_a_cut_splits_the_bus_until_it_heals():
    cut = (5, "cut", "knee-hip"), (10, "heal", "knee-hip")
    run = Scripted(tagged, *BUS, events=events_of(*cut))
    for sender, receiver in (ANKLE, HIP), (KNEE, HIP), (HIP, ANKLE):
        assert sent_ticks(run, sender, receiver) == [*range(4), *range(9, 19)]
    assert sent_ticks(run, ANKLE, KNEE) == list(range(19))


def test_a_frame_that_a_cable_loses_reaches_no_board_behind_it():
    faults = (f"link.ankle-knee.{fault}" for fault in (*FAULTS, "burst_end=0.3"))
    run = Scripted(tagged, *BUS, *faults, ticks=80)
    assert 20 < len(set(sent_ticks(run, ANKLE, KNEE))) < 70
    assert sent_ticks(run, ANKLE, HIP) == sent_ticks(run, ANKLE, KNEE)


@pytest.mark.parametrize("seed", range(12))
def test_delivery_follows_a_model_of_cuts_delays_and_absent_boards(seed):
    rng, ticks = random.Random(seed), 30
    joints, absent, start = ("ankle", "knee", "hip"), rng.randrange(3), rng.randrange(3, 12)
    stop = start + rng.randrange(1, 10)
    delay = {cable: rng.randrange(4) for cable in ("ankle-knee", "knee-hip")}
    cut, first = rng.choice(list(delay)), rng.randrange(22, 25)
    actions = (start, "unplug", joints[absent]), (stop, "plug", joints[absent]), (first, "cut", cut)
    delays = [f"link.{cable}.delay_ms={ms}" for cable, ms in delay.items()]
    run = Scripted(tagged, *BUS, *delays, ticks=ticks, events=events_of(*actions))

    def life(board, tick):
        return 1 if board != absent or tick < start else 0 if tick < stop else 2

    for receiver in range(3):
        expected = Counter()
        for sender in {0, 1, 2} - {receiver}:
            low, high = sorted((sender, receiver))
            cables = ["-".join(pair) for pair in pairwise(joints[low : high + 1])]
            for sent in range(ticks):
                due = sent + 1 + sum(map(delay.get, cables))
                is_cut = cut in cables and sent + 1 >= first
                was_sent = 0 != life(sender, sent) == life(sender, sent + 1)
                is_replaced = life(sender, due) not in (0, life(sender, sent))
                listens = 0 != life(receiver, sent) == life(receiver, due)
                if was_sent and listens and due < ticks and not (is_cut or is_replaced):
                    expected[due, sender, sent] += 1
        received = run.received[receiver].items()
        actual = Counter((t, f[0], f.data[0]) for t, frames in received if t > 0 for f in frames)
        assert actual == expected


@pytest.mark.parametrize("seed", range(20))
def test_a_frame_takes_the_one_path_of_a_tree_with_one_way_faults(seed):
    rng = random.Random(seed)
    parents = {board: rng.randrange(board) for board in range(1, 12)}
    links = [*parents.items(), *((parent, board) for board, parent in parents.items())]
    faults = {
        link: LinkParameters(cut=float(rng.random() < 0.2), delay_ticks=rng.randrange(3))
        for link in links
    }

    def to_root(board):
        return [board, *to_root(parents[board])] if board else [0]

    sender, expected = rng.randrange(12), {}
    for receiver in set(range(12)) - {sender}:
        up, down = to_root(sender), to_root(receiver)
        fork = next(board for board in up if board in down)
        path = [faults[c] for c in pairwise(up[: up.index(fork)] + down[down.index(fork) :: -1])]
        if not any(cable.cut for cable in path):
            expected[receiver] = (sum(cable.delay_ticks for cable in path),)
    assert Cables(faults, seed=seed).reach(sender, 0, 0) == expected


def test_the_losses_of_cables_are_independent():
    cables = Cables(dict.fromkeys(pairwise(range(4)), LinkParameters(loss=0.3)), seed=1)
    reached = Counter(board for tick in range(3000) for board in cables.reach(0, tick, 0))
    assert [reached[n] / 3000 for n in (1, 2, 3)] == pytest.approx([0.7, 0.49, 0.343], abs=0.03)


def test_frames_beyond_the_receive_limit_are_discarded():
    fast = "bus.data_bit_rate=25e6", "run.tick_ms=5"
    run = Scripted(always(SENT_MAX), *BUS, *fast, "link.duplicate=1", "link.jitter_ms=5", ticks=50)
    assert max(map(len, run.received[HIP].values())) == RECEIVED_MAX


def test_the_largest_order_fits_an_observation():
    passed = [(128, 2**29 - 1, bytes(64), 10**9)] * RECEIVED_MAX
    order = encode_board_command(
        BroadcastOrder(bytes(4 * 3 * 2 * SENT_MAX), bytes(150), passed, 999)
    )
    fields = 2**32 - 1, 2**16, 2**31 - 1, (0.1,) * 9, order, [(2**16, 2**31 - 1, 1)] * 4
    assert decode(Observation, encode_fields(Observation, fields)).command == order


def test_built_in_boards_reject_it():
    with pytest.raises(ScenarioError, match=r"bus\.broadcast: only step boards"):
        load("can-fd", ["bus.broadcast=true"])


@pytest.mark.slow
def test_a_run_with_every_fault_replays_without_code(tmp_path):
    faults = (f"link.{fault}" for fault in FAULTS)
    run = Scripted(always(3, size=20), *BUS, *faults, ticks=70, events=events_of(*REPLUG))
    write_mcap(run.spool, path := tmp_path / "run.mcap")
    source = RecordSource(path)
    assert verify(source, RecordedParts(source.head)).mismatches == []
