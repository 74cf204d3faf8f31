"""The frame log agrees with the link model, the boards' own reports and the report's counts."""

import os
from collections import Counter
from dataclasses import asdict
from pathlib import Path
from random import Random

import numpy as np
import pytest

from decmesh.metrics.network.link_counts import counts
from decmesh.recording.chunk import decoded_answers
from decmesh.recording.delivery_status import DeliveryStatus
from decmesh.recording.frame_log import OUTCOMES, link_frames
from decmesh.recording.reading import collect
from decmesh.recording.source import RecordSource
from decmesh.recording.time_range import TimeRange
from decmesh.scenario.load import load
from protocol.robot.link_faults import LinkModel
from protocol.wire.frames import NO_EPOCH, encode
from tests.decmesh.launch.random_robots import random_scenario
from tests.decmesh.launch.test_native_step_boards import random_step_scenario
from tests.decmesh.native_runs import run_natively
from tests.decmesh.spools import native_spool, run_to_spool
from tests.module_agent.c_board import needs_compiler
from tests.recorded import read_spool_of, write_mcap

pytestmark = pytest.mark.slow

SEEDS = range(int(os.environ.get("DECMESH_FRAME_LOG_SEEDS", "4")))
RELEASED = Path(__file__).parents[2] / "compatibility/recordings"
TICKS = 300


def frames_of(origin, *selection):
    return [*link_frames(RecordSource(origin), *selection)]


def modelled(model, tick, *, is_cut):
    """Return the status, cause and lateness of a frame, from the link model alone."""
    late_ticks, flipped_bit = model.delivery(tick)
    if is_cut:
        return "lost", "cut", None
    if not late_ticks:
        return "lost", "loss" if flipped_bit is None else "corrupt", None
    if tick + 1 + min(late_ticks) >= TICKS:
        return "pending", None, None
    return "late" if min(late_ticks) else "delivered", None, min(late_ticks)


@pytest.mark.parametrize("seed", SEEDS)
def test_each_status_is_that_of_the_link_model(seed):
    rng = Random(seed)
    faults = {key: rng.uniform(0.05, 0.3) for key in ("loss", "corrupt", "duplicate", "reorder")}
    faults |= {"delay_ms": rng.choice((0, 0, 3)), "jitter_ms": rng.randint(0, 4)}
    cut = range(start := rng.randint(20, 200), start + rng.randint(1, 50))
    event = f'{{do="cut", link="knee-hip", at_s={cut.start / 1e3}, duration_s={len(cut) / 1e3}}}'
    settings = [f"link.{key}={value}" for key, value in faults.items()]
    settings += [f"run.seed={seed}", f"run.duration_s={TICKS / 1e3}", f"event=[{event}]"]
    spool = native_spool("paper", *settings, "election.rounds=20")
    scenario, joints = spool.scenario, spool.scenario.joints
    expected = {}
    for (a, b), parameters in scenario.initial_link_faults.items():
        model = LinkModel(seed=seed, sender=a, receiver=b, initial_faults=parameters)
        for tick in range(TICKS - 1):  # The faults of the next tick apply to a frame.
            is_cut = "hip" in (joints[a], joints[b]) and tick + 1 in cut
            expected[tick, joints[a], joints[b]] = modelled(model, tick, is_cut=is_cut)
    logged = {
        (frame.tick, frame.sender, frame.receiver): (frame.status, frame.cause, frame.late_ticks)
        for frame in frames_of(spool)
        if 0 <= frame.tick < TICKS - 1
    }
    assert logged == expected
    assert {cause for _, cause, _ in logged.values()} == {None, "loss", "corrupt", "cut"}


def assert_agrees_with_the_torque_frames(frames, spool):
    """A receipt names each consumed frame, and a torque frame repeats its board's vote."""
    scenario, joints = spool.scenario, spool.scenario.joints
    answers = {record.tick: decoded_answers(record) for record in spool.ticks}
    consumed = {}
    for tick, torques in answers.items():
        for receiver, torque in enumerate(torques):
            for sender, receipt in zip(scenario.adjacency[receiver], torque.links, strict=False):
                for age in range(receipt.heard_mask.bit_length()):
                    key = tick - 1 - age, joints[sender], joints[receiver]
                    sent_data = not scenario.has_step_boards or answers[key[0]][sender].frames
                    if receipt.heard_mask >> age & 1 and sent_data:
                        consumed.setdefault(key, age)
    arrived = [frame for frame in frames if frame.status in ("delivered", "late")]
    assert {(f.tick, f.sender, f.receiver): f.late_ticks for f in arrived} == consumed
    assert [frame.tick for frame in frames] == sorted(frame.tick for frame in frames)
    assert_content_is_that_of_the_senders(frames, scenario, answers)


def assert_content_is_that_of_the_senders(frames, scenario, answers):
    joints = scenario.joints
    for frame in frames:
        torque = answers[frame.tick][joints.index(frame.sender)]
        assert frame.user_frames == tuple((f.identifier, f.data.hex()) for f in torque.frames)
        clock = scenario.boards[joints.index(frame.sender)].clock
        if scenario.spare_links and frame.tick in clock.overrun_ticks:
            continue  # A late board forwards the best vote that it consumes, instead of its own.
        if (vote := frame.vote) is not None:
            assert (vote.epoch, vote.round) == (torque.epoch, torque.round)
        if vote is not None and not vote.silent:
            assert vote.candidate == joints[torque.candidate]
            # A compact frame has single precision.
            assert vote.urgency_rad == pytest.approx(torque.urgency, rel=2e-7, abs=1e-37)
            if scenario.election.protocol != "quorum":  # Its torque frames omit the payload.
                assert vote.payload == pytest.approx(torque.payload, rel=2e-7)


def assert_agrees_with_the_report(frames, origin):
    recording = collect(RecordSource(origin), links=True)
    joints, expected = recording.trajectory.joints, Counter()
    for link in counts(recording):
        for status, number in link.deliveries.items():
            expected[joints[link.sender], joints[link.receiver], *OUTCOMES[status]] = number
    logged = Counter((f.sender, f.receiver, f.status, f.cause) for f in frames if f.tick >= 0)
    assert logged == +expected


def assert_same_link_histories(spool, mcap, time_range):
    """A spool's frames come straight from its replay, and those of the file from its messages."""
    replayed, stored = (collect(RecordSource(one), time_range, links=True) for one in (spool, mcap))
    assert replayed.links.keys() == stored.links.keys()
    for link, history in replayed.links.items():
        np.testing.assert_equal(asdict(history), asdict(stored.links[link]))


def two_legs(seed):
    pytest.importorskip("mujoco")
    return random_scenario(seed, legs=2)


def ring(seed):
    return random_scenario(seed, spare_links=True)


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize(
    "scenario_of",
    [random_scenario, ring, two_legs, pytest.param(random_step_scenario, marks=needs_compiler)],
)
def test_the_log_of_a_random_robot_agrees_with_its_receipts_and_counts(scenario_of, seed, tmp_path):
    spool = run_to_spool(scenario_of(seed), run_natively)
    write_mcap(spool, mcap := tmp_path / "run.mcap")
    frames = frames_of(mcap)
    assert_agrees_with_the_torque_frames(frames, spool)
    assert_agrees_with_the_report(frames, mcap)
    rng = Random(seed)
    assert_same_link_histories(
        spool, mcap, TimeRange(rng.choice([0.0, 0.01]), rng.uniform(0.02, 1))
    )
    ticks = range(start := rng.randint(1, 100), start + rng.randint(1, 200))
    joint = rng.choice(spool.scenario.joints)
    selected = [f for f in frames if f.tick in ticks and joint in (f.sender, f.receiver)]
    assert frames_of(mcap, ticks, joint) == frames_of(spool, ticks, joint) == selected


@pytest.mark.parametrize(
    ("settings", "has_feature"),
    [
        (
            ("election.protocol=quorum", "election.rounds=8"),
            lambda f: f.vote and (f.vote.round, f.vote.payload) == (7, (0b111,)),
        ),
        (("election.protocol=event-triggered",), lambda f: f.vote and f.vote.silent),
        (
            ("bus.kind=can", "bus.every_ticks=4", "run.link_frame=compact", "election.rounds=14"),
            lambda f: f.status == "skipped",
        ),
        (('event=[{do="unplug", joint="hip", at_s=0.02}]',), lambda f: f.cause == "no-receiver"),
    ],
)
def test_protocols_buses_and_unplugged_boards_are_shown(settings, has_feature):
    spool = native_spool("paper", "run.duration_s=0.05", *settings)
    frames = frames_of(spool)
    assert_agrees_with_the_torque_frames(frames, spool)
    assert any(map(has_feature, frames))


@pytest.mark.parametrize(
    "name",
    ["02fa7b8/lockstep", "02fa7b8/lockstep.spool", "f50a14a/lockstep.spool", "aeaa330/two-legs"],
)
def test_recordings_of_earlier_releases_have_their_frames(name):
    frames = frames_of(RELEASED / name)
    assert_agrees_with_the_torque_frames(frames, read_spool_of(RELEASED / name))
    assert any(frame.vote for frame in frames)


def test_a_frame_without_content_has_the_reported_vote_even_for_an_unknown_board():
    """The replay cannot regenerate a frame whose checksum differs, as for an external program."""
    spool = run_to_spool(load("paper", ["run.duration_s=0.01"]))
    record = spool.ticks[-3]
    hip = decoded_answers(record)[2]
    assert hip.epoch != NO_EPOCH
    hip = hip._replace(urgency=7.0, candidate=99, links=(hip.links[0]._replace(sent_crc=1),))
    changed = record._replace(answers=(*record.answers[:2], encode(hip)))
    spool = spool._replace(ticks=[*spool.ticks[:-3], changed, *spool.ticks[-2:]])
    (frame,) = (frame for frame in frames_of(spool) if frame.size_bytes is None)
    assert (frame.tick, frame.sender, frame.status) == (record.tick, "hip", "delivered")
    assert (frame.vote.candidate, frame.vote.urgency_rad) == (None, 7.0)


def test_every_status_of_a_sent_frame_has_its_own_words():
    assert {*OUTCOMES} == {*DeliveryStatus} - {DeliveryStatus.UNSAID}
    assert len({*OUTCOMES.values()}) == len(OUTCOMES)
