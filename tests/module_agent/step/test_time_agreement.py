"""The C code of `minimal`, `serial` and `interrupts` on boards with their own clocks.

The plant aligns all loops, so these tests call `decmesh_step` themselves, in continuous time.
Times are in nominal ticks.
"""

import ctypes
import shutil
import struct
import subprocess
from collections import deque
from itertools import count, product
from random import Random

import pytest

from module_agent.step.build import SUPPORT
from module_agent.step.templates import TEMPLATES
from tests.module_agent.step.projects import needs_compiler

pytestmark = [pytest.mark.slow, needs_compiler]

PERIOD, WARM_UP, TRANSIT = 40, 10, 0.2
SOURCE = "minimal/board.c"
DRIVER = r"""
static decmesh_config settings = {
    .controls = DECMESH_JOINT_ANGLE, .elections = 1, .period_ticks = PERIOD, .kp_nm_rad = 1};
static decmesh_inputs inputs;
decmesh_outputs outputs = DECMESH_OUTPUTS_INIT;

void configure(int board, int boards, int rounds) {
  settings.board = board, settings.boards = boards, settings.rounds = rounds;
}

void deliver(const decmesh_frame *frame) { inputs.frames[inputs.frame_count++] = *frame; }

int step(int tick, int angle_mrad) {
  inputs.readings.tick = tick, inputs.readings.joint_rad = angle_mrad / 1000.0f;
  outputs.frame_count = 0;
  decmesh_step(&settings, &inputs, &outputs);
  inputs.frame_count = 0;
  return own.tick;
}
"""
OUTPUTS = struct.Struct("<fi16x72s")
"""The torque, `enabled` and the first frame of `decmesh_outputs`."""
OBVIOUS_RULE = {
    "other.tick > tick": "other.tick + 1 > tick",
    "= other.tick - tick": "= other.tick + 1 - tick",
    " + (lag_ticks > config->boards)": "",
}
"""The edits that give `tick = max(tick, received + 1)`."""


class Board:
    def __init__(self, library, tick):
        self.library, self.count, self.inbox = library, count(tick), deque()
        self.outputs = (ctypes.c_char * OUTPUTS.size).in_dll(library, "outputs")

    def step(self, now, angle_mrad, neighbours):
        while self.inbox and self.inbox[0][0] <= now:
            self.library.deliver(self.inbox.popleft()[1])
        self.tick = self.library.step(next(self.count), angle_mrad)
        self.torque_nm, self.enabled, self.frame = OUTPUTS.unpack(self.outputs)
        for neighbour in neighbours:
            neighbour.inbox.append((now + TRANSIT, self.frame))


def build(folder, edits):
    """Compile the template, and return a function that boots a board with its own variables."""
    source, copies = (SUPPORT / SOURCE).read_text(), count()
    for old, new in edits.items():
        assert old in source
        source = source.replace(old, new)
    (folder / "board.c").write_text(source + DRIVER)
    options = ["-shared", "-fPIC", f"-I{SUPPORT}", f"-DPERIOD={PERIOD}"]
    subprocess.run(["cc", *options, "board.c", "-o", "board.so"], cwd=folder, check=True)

    def boot(index, boards, rounds, tick):
        library = ctypes.CDLL(str(shutil.copy(folder / "board.so", folder / f"{next(copies)}.so")))
        library.configure(index, boards, rounds)
        return Board(library, tick)

    return boot


@pytest.fixture(scope="module")
def boot(tmp_path_factory):
    return build(tmp_path_factory.mktemp("clocks"), {})


def linked(boards, index, *, ring=False):
    hops = (1, len(boards) - 1) if ring else (1,)
    return [board for i, board in enumerate(boards) if board and abs(i - index) in hops]


def leaders(boards):
    return [i for i, board in enumerate(boards) if board.enabled]


def run_freely(boot, seed, size, drift, *, ring=False):
    """Assert one time and the right leader, from two periods after the last boot."""
    draw, hops = Random(seed), size - 1
    rounds, boards = 3 * hops, [None] * size
    starts = [start + draw.random() for start in draw.sample([0, 61, 137, 2, 5, 98][:size], size)]
    rates = [1 + drift * sign for sign in draw.sample([-1, 1, 0, 1, -1, 0.3][:size], size)]
    passes = sorted((starts[i] + n / rates[i], i) for i in range(size) for n in range(1200))
    for now, i in (each for each in passes if each[0] < 1150):
        boards[i] = boards[i] or boot(i, size, rounds, 0)
        # The most urgent board changes between any two elections.
        urgent = (getattr(boards[i], "tick", 0) + PERIOD // 2) // PERIOD % size
        boards[i].step(now, 100 + 100 * (i == urgent), linked(boards, i, ring=ring))
        if now > max(starts) + 2 * PERIOD:
            ticks = [board.tick for board in boards]
            # The large jump of each boot can gain a tick.
            assert max(ticks) <= now * max(rates) + size, "the time runs away"
            assert max(ticks) - min(ticks) <= hops + 2
            epoch, round_ = divmod(min(ticks), PERIOD)
            if round_ >= rounds:
                assert leaders(boards) == [epoch % size]


def run_aligned(boards, ticks, urgent):
    """Return the torque and `enabled` of the plugged boards in each tick."""
    outputs = []
    for now in ticks:
        for i, board in enumerate(boards):
            if board:
                board.step(now, 100 + now + 100 * (i == urgent), linked(boards, i))
        outputs.append([(board.torque_nm, board.enabled) for board in boards if board])
    return outputs


def test_three_templates_share_this_code():
    assert all(SOURCE in TEMPLATES[name] for name in ("minimal", "serial", "interrupts"))


@pytest.mark.parametrize("drift", [0, 0.01])
@pytest.mark.parametrize(("size", "ring"), [(3, False), (3, True), (6, False), (6, True)])
def test_free_running_boards_agree_on_time_and_leader(boot, size, ring, drift):
    for seed in range(5):
        run_freely(boot, seed, size, drift, ring=ring)


def test_the_obvious_rule_runs_away(tmp_path):
    obvious = build(tmp_path, OBVIOUS_RULE)
    for seed in range(5):
        with pytest.raises(AssertionError, match="runs away"):
            run_freely(obvious, seed, 3, 0.01)


@pytest.mark.parametrize("round_", [-1, 0, 1, 2, 3, 20])
def test_a_plugged_board_acts_as_with_a_shared_clock(boot, round_):
    plug_tick = 2 * PERIOD + round_

    def outputs(plugged, urgent, first_tick):
        boards = [None if i == plugged else boot(i, 3, 2, 0) for i in range(3)]
        run_aligned(boards, range(plug_tick), urgent)
        boards[plugged] = boot(plugged, 3, 2, first_tick)
        return run_aligned(boards, range(plug_tick, 4 * PERIOD), urgent)[1:]  # It needs a frame.

    for case in product(range(3), repeat=2):
        assert outputs(*case, -WARM_UP) == outputs(*case, plug_tick), case


@pytest.mark.parametrize("urgent", [0, 1])
def test_a_clock_jump_skips_no_decision_and_leaves_one_leader(boot, urgent):
    rounds = 3
    for round_, lead in product(range(-2, rounds + 1), (1, 2, 3, 4, 9, PERIOD, 5 * PERIOD + 7)):
        # Two boards have each elected themselves, and are then connected.
        boards, start = [boot(0, 2, rounds, 0), boot(1, 2, rounds, lead)], 2 * PERIOD + round_
        for i, board in enumerate(boards):
            for now in range(start - 1):
                board.step(now, 100 + 100 * (i == urgent), [])
        assert leaders(boards) == [0, 1]
        for now in range(start - 1, start + PERIOD + rounds + 1):
            for i, board in enumerate(boards):
                board.step(now, 100 + 100 * (i == urgent), linked(boards, i))
            if urgent == 1 and now == start + rounds + 2:
                assert leaders(boards) == [1], (round_, lead)
        assert leaders(boards) == [urgent], (round_, lead)


def test_a_frame_of_another_kind_does_not_set_the_clock(boot):
    board = boot(0, 3, 2, 0)
    board.library.deliver(struct.pack("<II64s", 0x200, 32, b"\x01" * 32))
    board.step(0, 0, [])
    assert board.tick == 0
