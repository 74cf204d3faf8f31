"""With spare links, the C board sends the Python board's bytes, even if copies are invalid."""

import os
import struct
from collections import Counter
from itertools import zip_longest
from math import inf, nan
from pathlib import Path
from random import Random

import pytest

from decmesh.conformance.script import Cue, Reaction, Step, record_scripts
from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import assemble, build_board
from module_agent.firmware.board_in_c import C_AVAILABLE, BoardInC
from module_agent.firmware.config import board_config
from protocol.wire.compact import is_compact
from protocol.wire.copies import BACKFILL, split_copies
from protocol.wire.frames import (
    NO_TICK,
    LinkFrame,
    Observation,
    Reason,
    decode,
    encode,
    encode_link,
)
from protocol.wire.link_frame import COPIES_BYTES_MAX
from tests.decmesh.launch.random_robots import random_scenario
from tests.module_agent.c_board import needs_compiler, run_script
from tests.module_agent.c_features import DURATION, FEATURES

pytestmark = [
    pytest.mark.skipif(not C_AVAILABLE, reason="the C extension is not built"),
    pytest.mark.slow,
]

SEEDS = range(int(os.environ.get("DECMESH_SPARE_LINK_SEEDS", "12")))


class CountingTwin(Twin):
    """Counts the backfills that its boards send."""

    backfills = 0

    def deliver_frames(self, board, payloads):
        for payload in payloads:
            frame = decode(LinkFrame, payload)
            copies = split_copies(frame.copies, frame.tick, compact=is_compact(payload))
            self.backfills += any(header.flags & BACKFILL for header, _ in copies)
        super().deliver_frames(board, payloads)


@pytest.mark.parametrize("kind", ["spare_links", "compact_ring"])
def test_random_robots_are_bit_identical_under_faults(kind) -> None:
    """The records contain the CRC of every link frame."""
    backfills = 0
    for seed in SEEDS:
        scenario = random_scenario(seed, legs=2 if seed % 12 == 11 else 1, **{kind: True})
        twin = CountingTwin(scenario, build_board)
        assert all(isinstance(twin.boards[board], BoardInC) for board in scenario.built_in)
        for expected, actual in zip_longest(Twin(scenario).run(), twin.run()):
            assert repr(actual) == repr(expected), seed
        backfills += twin.backfills
    assert backfills > 0


def random_copy(rng: Random, tick: int) -> bytes:
    count = rng.choice((0, 1, 3, 7, 13, 13, 13, 14))
    head = rng.randrange(4), rng.randrange(3), count, rng.choice((0, 0, 1, 1, 2, 3, 3, 4))
    near = [tick - age for age in (-2, -1, 0, 1, 2, 5, 63, 64, 65)]
    ticks = rng.choices((*near, NO_TICK, 2**31 - 1), k=3)
    values = [rng.random() for _ in range(count)]
    if values and rng.random() < 0.3:
        values[rng.randrange(count)] = rng.choice((nan, inf, -1.0, 1e6, 1.1e6))
    return struct.pack(f"<4B3i{count}d", *head, *ticks, *values)


def with_random_copies(step: Step, rng: Random) -> Step:
    if step.given.cue is not Cue.RECEIVE or rng.random() < 0.5:
        return step
    frame = decode(LinkFrame, step.given.frame)
    copies = [copy for _, copy in split_copies(frame.copies)]
    copies += [random_copy(rng, frame.tick) for _ in range(rng.choice((1, 3, 20)))]
    rng.shuffle(copies)
    size = rng.choice((COPIES_BYTES_MAX, rng.randrange(300)))
    payload = encode(frame._replace(copies=b"".join(copies)[:size]))
    return step._replace(given=step.given._replace(frame=payload))


def random_compact_copy(rng: Random, tick: int) -> bytes:
    count = rng.choice((0, 1, 3, 7, 13, 13, 13, 14))
    head = rng.randrange(4), rng.randrange(3), count + 16 * rng.choice((0, 0, 1, 1, 2, 3, 3, 4))
    tick -= rng.choice((-33, -32, -2, -1, 0, 1, 2, 5, 63, 64, 65))
    ages = rng.choices((0, 1, 2, 63, 254, 255), k=2)
    values = [rng.random() for _ in range(count)]
    if values and rng.random() < 0.3:
        values[rng.randrange(count)] = rng.choice((nan, inf, -1.0, 65504.0))
    return struct.pack(f"<6B{count}e", *head, tick % 256, *ages, *values)


def with_random_compact_copies(step: Step, rng: Random) -> Step:
    if step.given.cue is not Cue.RECEIVE or rng.random() < 0.5:
        return step
    frame = decode(LinkFrame, step.given.frame)
    copies = [copy for _, copy in split_copies(frame.copies, frame.tick, compact=True)]
    copies += [random_compact_copy(rng, frame.tick) for _ in range(rng.choice((1, 3, 8)))]
    copies += [rng.randbytes(rng.randrange(9))] * (rng.random() < 0.2)
    rng.shuffle(copies)
    size = rng.choice((190, rng.randrange(190)))
    payload = encode_link(frame._replace(copies=b"".join(copies)[:size]), compact=True)
    return step._replace(given=step.given._replace(frame=payload))


def python_output(config, steps, rejected):
    """Yield the link frames and the torque frame of each tick, and count the rejected copies."""
    first = decode(Observation, next(s.given.frame for s in steps if s.given.cue is Cue.OBSERVE))
    board = assemble(config, first.run_id, first.incarnation)
    for (cue, frame, link), expected in steps:
        if cue is Cue.RECEIVE:
            board.receive(link, frame)
        elif cue is Cue.OBSERVE:
            board.observe(frame)
        if expected.reaction is Reaction.SENDS:
            actuation = board.run_tick()
            yield actuation.links, actuation.torque
    rejected.update(board.rejection_counts())


@needs_compiler
@pytest.mark.parametrize("seed", SEEDS[::12])
@pytest.mark.parametrize("frames", ["full", "compact"])
def test_invalid_copies_have_the_same_effect_under_the_sanitizers(
    frames: str, seed: int, sanitized: Path, tmp_path: Path
) -> None:
    source, settings = FEATURES["spare-links"]
    settings = [*settings, f"run.link_frame={frames}"]
    altered = with_random_copies if frames == "full" else with_random_compact_copies
    scenario, rng, rejected = load(source, [*settings, DURATION]), Random(seed), Counter[Reason]()
    for script in record_scripts(scenario).values():
        config = board_config(scenario, script.joint)
        steps = [altered(step, rng) for step in script.steps]
        (tmp_path / "board.json").write_bytes(config.file)
        replies = run_script(sanitized, tmp_path / "board.json", steps)
        in_c = [reply[1:3] for reply in replies if reply.reaction is Reaction.SENDS]
        assert in_c == list(python_output(config, steps, rejected)), script.joint
    assert set(+rejected) == {Reason.MALFORMED, Reason.RANGE, Reason.TICK}
