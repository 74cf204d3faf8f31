"""Readable transcripts of elections among three boards: `election*.txt` beside this file.

They are built from the torque frames, each of which holds its tick's gossip and a receipt for every
consumed frame.
"""

from collections.abc import Iterator
from math import degrees
from typing import NamedTuple

import pytest

from protocol.robot.structure import in_line
from protocol.wire.frames import TorqueFrame, decode
from tests.decmesh.reference_runs import run_twin
from tests.transcripts.stored import JOINTS, PERIOD_TICKS, assert_matches, leaning_robot

ROUNDS = 2
LEGEND = """\
A board's urgency w is its distance from its reference. The most urgent board may move: y = 1.
In each tick a board sends the largest w that it knows, with the name of its owner. Its
neighbours receive that in the next tick. After round 2, each board sets its y."""

Ticks = dict[int, list[TorqueFrame | None]]
"""The torque frame of each board by tick; None while the board is unplugged."""


class Story(NamedTuple):
    title: str
    events: str
    leaders: tuple[str, ...]
    """The boards that may move, for each epoch."""
    detailed_epochs: tuple[int, ...] = (0,)


STORIES = {
    "election.txt": Story("Every frame arrives.", "", ("hip",)),
    "election_one_frame_lost.txt": Story(
        "The knee's last frame to the ankle is lost.",
        '{at_s=0.002, do="cut", link="knee-ankle", one_way=true, duration_s=0.001}',
        ("ankle and hip",),
    ),
    "election_delayed_vote.txt": Story(
        "The hip's frames reach the knee one tick late, so the ankle never receives the hip's w.",
        '{at_s=0, do="delay", link="hip-knee", one_way=true, delay_ms=1, duration_s=0.01}',
        ("ankle and hip", "hip"),
    ),
    "election_cut.txt": Story(
        "The link between knee and hip is cut until tick 10, so each side elects a leader.",
        '{at_s=0, do="cut", link="knee-hip", duration_s=0.01}',
        ("ankle and hip", "hip"),
    ),
    "election_leader_returns.txt": Story(
        "The hip leads, is unplugged in tick 5 and is plugged in again in tick 25.",
        '{at_s=0.005, do="unplug", joint="hip"}, {at_s=0.025, do="plug", joint="hip"}',
        ("hip", "ankle", "hip"),
        detailed_epochs=(1, 2),
    ),
}


def run_story(story: Story) -> Ticks:
    records, _ = run_twin(leaning_robot(story.events, len(story.leaders)))
    return {
        record.tick: [decode(TorqueFrame, answer) if answer else None for answer in record.answers]
        for record in records
    }


def best(frame: TorqueFrame | None) -> str:
    assert frame is not None
    return f"{JOINTS[frame.candidate]} {degrees(frame.urgency):.1f}°"


def describe_received(board: int, frame: TorqueFrame, ticks: Ticks) -> str:
    """Describe the neighbours' frames that a board consumed, according to its receipts."""
    entries = []
    for neighbour, receipt in zip(in_line(len(JOINTS)).adjacency[board], frame.links, strict=True):
        mask = receipt.heard_mask
        sent_ticks = [frame.tick - 1 - age for age in range(mask.bit_length()) if mask >> age & 1]
        votes = [
            best(ticks[sent][neighbour]) + ("" if sent == frame.tick - 1 else f" (of tick {sent})")
            for sent in sent_ticks
            if sent >= frame.epoch * PERIOD_TICKS
        ]
        entries.append(f"from {JOINTS[neighbour]}: {' and '.join(votes) or 'no vote'}")
    return "; ".join(entries)


def describe_round(tick: int, ticks: Ticks) -> Iterator[str]:
    number = tick % PERIOD_TICKS
    yield f"tick {tick}   " + (f"round {number}" if number else "each board sends its own w")
    for board, frame in enumerate(ticks[tick]):
        if frame is None:
            yield f"  {JOINTS[board]:6} is unplugged"
            continue
        assert frame.round == number
        if number == 0:
            assert frame.candidate == board
            yield f"  {JOINTS[board]:6} sends {best(frame)}"
            continue
        y = f", so y = {frame.enabled}" if number == ROUNDS else ""
        yield f"  {JOINTS[board]:6} receives {describe_received(board, frame, ticks)}"
        yield f"  {'':6} knows {best(frame)}{y}"


def leaders(epoch: int, ticks: Ticks) -> str:
    frames = ticks[epoch * PERIOD_TICKS + ROUNDS]
    return " and ".join(JOINTS[board] for board, at in enumerate(frames) if at and at.enabled)


def paragraphs(story: Story, ticks: Ticks) -> Iterator[str]:
    yield story.title
    yield LEGEND
    for epoch in range(len(story.leaders)):
        for number in range(ROUNDS + 1) if epoch in story.detailed_epochs else ():
            yield "\n".join(describe_round(epoch * PERIOD_TICKS + number, ticks))
        latch = epoch * PERIOD_TICKS + ROUNDS
        yield f"Epoch {epoch}: from tick {latch}, {leaders(epoch, ticks)} may move."


@pytest.mark.parametrize("name", STORIES)
def test_election_matches_its_transcript(name: str, pytestconfig: pytest.Config) -> None:
    story = STORIES[name]
    ticks = run_story(story)
    assert tuple(leaders(epoch, ticks) for epoch in range(len(story.leaders))) == story.leaders
    assert_matches(name, paragraphs(story, ticks), pytestconfig)
