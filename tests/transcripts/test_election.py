"""Readable transcripts of one epoch of three boards: `election*.txt` beside this file.

They are built from the torque frames, each of which holds its tick's gossip and a receipt for every
consumed frame. After a change to the election, run `pytest tests/transcripts --rewrite-transcripts`
and review the diff.
"""

from collections.abc import Iterator
from math import degrees
from pathlib import Path

import pytest

from decmesh.launch.twin import run_twin
from decmesh.scenario.load import load
from protocol.robot.structure import in_line
from protocol.wire.frames import TorqueFrame, decode

JOINTS = ("ankle", "knee", "hip")
LEANING = ["board.0.initial_deg=4", "board.1.initial_deg=4", "board.2.initial_deg=8"]
"""The body leans forward, the trunk most, so the hip is most urgent and the ankle next."""
FIRST_TICK, ROUNDS = 0, 2
LOST = """
[[event]]
at_s = 0.002
do = "cut"
link = "knee-ankle"
one_way = true
duration_s = 0.001
"""
CASES = {
    "election.txt": ("Every frame arrives.", ""),
    "election_one_frame_lost.txt": ("The knee's last frame to the ankle is lost.", LOST),
}


def run_epoch(events: str, folder: Path) -> list[list[TorqueFrame]]:
    """Return the torque frames of each tick of the epoch, up to the latch."""
    source = folder / "scenario.toml"
    text = f'extends = "paper"\n[run]\nduration_s = 0.01\n{events}'
    source.write_text(text, encoding="utf-8")
    records, _ = run_twin(load(str(source), LEANING))
    return [
        [decode(TorqueFrame, answer) for answer in record.answers]
        for record in records
        if FIRST_TICK <= record.tick <= FIRST_TICK + ROUNDS
    ]


def best(frame: TorqueFrame) -> str:
    return f"{JOINTS[frame.candidate]} {degrees(frame.urgency):.1f}°"


def describe_received(board: int, frame: TorqueFrame, before: list[TorqueFrame]) -> str:
    """Describe the neighbours' frames that a board consumed, according to its receipts."""
    entries = [
        f"{JOINTS[neighbour]}: {best(before[neighbour])}"
        if receipt.heard_mask & 1
        else f"{JOINTS[neighbour]}: nothing"
        for neighbour, receipt in zip(
            in_line(len(JOINTS)).adjacency[board], frame.links, strict=True
        )
    ]
    return ", ".join(entries)


def transcript(title: str, ticks: list[list[TorqueFrame]]) -> Iterator[str]:
    yield f"One epoch of three boards, {ROUNDS} rounds. {title}"
    yield "w: how far a board is from its reference. Who has the largest may move: y = 1."
    yield "In each round a board says whose w is the largest that it knows of, and how large it is;"
    yield "its neighbours hear that in the next tick. After the last round each decides its y."
    for number, frames in enumerate(ticks):
        tick = FIRST_TICK + number
        yield ""
        if number == 0:
            yield f"tick {tick}   the epoch begins: each board says its own w"
            for board, frame in enumerate(frames):
                assert frame.candidate == board
                yield f"  {JOINTS[board]:6} says {best(frame)}"
            continue
        heading = "round {0}, the last: each board decides" if number == ROUNDS else "round {0}"
        yield f"tick {tick}   {heading.format(number)}"
        for board, frame in enumerate(frames):
            assert frame.round == number
            yield f"  {JOINTS[board]:6} hears {describe_received(board, frame, ticks[number - 1])}"
            y = f", so y = {frame.enabled}" if number == ROUNDS else ""
            yield f"  {'':6} knows {best(frame)}{y}"
    enabled = [JOINTS[board] for board, frame in enumerate(ticks[-1]) if frame.enabled]
    yield ""
    yield f"May move in this epoch: {' and '.join(enabled) or 'nobody'}."


@pytest.mark.parametrize("name", CASES)
def test_epoch_matches_its_transcript(
    name: str, tmp_path: Path, pytestconfig: pytest.Config
) -> None:
    title, events = CASES[name]
    text = "\n".join(transcript(title, run_epoch(events, tmp_path))) + "\n"
    stored = Path(__file__).with_name(name)
    if pytestconfig.getoption("--rewrite-transcripts"):
        stored.write_text(text, encoding="utf-8")
    assert text == stored.read_text(encoding="utf-8")
