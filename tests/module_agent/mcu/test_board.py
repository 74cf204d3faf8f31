"""The built-in firmware on an emulated chip equals the other boards and fits its budget."""

from functools import cache

import pytest

from module_agent.firmware.board_in_c import BoardInC
from module_agent.mcu.cores import CORE_FLAGS
from tests.module_agent.mcu.firmware import admission, emulated, script_of, ticks_of

pytestmark = pytest.mark.slow

RATES = "loss=0.1, duplicate=0.5, corrupt=0.1, reorder=0.2"
FAULTS = (f"link=[{{link='all', {RATES}, delay_ms=5.0, jitter_ms=31.0}}]",)


@cache
def finished(core, *settings):
    """Return an emulated knee after its run, with the actual and expected output of each tick."""
    script = script_of("paper", *settings)
    board = emulated(script, core)
    return board, list(ticks_of(board, script))


@pytest.mark.parametrize("core", CORE_FLAGS)
@pytest.mark.parametrize(
    "settings",
    [(), FAULTS, (*FAULTS, "run.link_frame=compact")],
    ids=["perfect", "faulty", "compact"],
)
def test_frames_are_bit_identical_to_the_c_and_python_boards(core, settings):
    script = script_of("paper", *settings)
    native = [actual for actual, _ in ticks_of(BoardInC(*admission(script)), script)]
    _, ticks = finished(core, *settings)
    assert len(ticks) == 150
    assert [actual for actual, _ in ticks] == native
    assert all((actual.torque, actual.links) == (due.frame, due.links) for actual, due in ticks)


@pytest.mark.parametrize("core", CORE_FLAGS)
@pytest.mark.parametrize("settings", [(), FAULTS], ids=["perfect", "faulty"])
def test_a_board_of_the_paper_fits_the_budget(core, settings):
    board, ticks = finished(core, *settings)
    assert ticks
    assert board.fault is None
    assert 10_000 < board.image.flash_bytes <= 64 * 1024
    assert 10_000 < board.image.ram_bytes <= 64 * 1024
    assert 200 < board.stack_bytes <= 2048
    assert not board.image.uses_heap


@cache
def _counts(*settings, **options):
    script = script_of("paper", *settings)
    board = emulated(script)
    return [board.instructions for _ in ticks_of(board, script, **options)], board


def test_counts_do_not_depend_on_retransmissions_and_add_up_by_function():
    counts, board = _counts()
    assert _counts(copies=3)[0] == counts
    functions = board.instructions_by_function()
    assert functions.total() == sum(counts)
    assert functions["board_play"] > 0


def test_admission_is_not_counted():
    counts, board = _counts()
    assert counts[0] < counts[-1]  # The first tick has no samples to compute with.
    assert not {"read_board_file", "board_begin"} & board.instructions_by_function().keys()


def test_a_lost_frame_costs_the_chip_nothing():
    _, board = _counts("link=[{link='all', loss=0.5}]")
    _, perfect = _counts()
    received = [
        chip_board.instructions_by_function()["receive_frame"] for chip_board in (board, perfect)
    ]
    assert received[0] < 0.8 * received[1]
    assert "link_take" not in {function.name for function in board.image.functions}


@pytest.mark.parametrize(
    ("scenario", "joint"), [("add-module", "hip"), ("dec-pendulum", "ankle"), ("wireless", "hip")]
)
def test_sockets_estimators_and_wireless_elections_are_bit_identical(scenario, joint):
    script = script_of(scenario, joint=joint, ticks=300)
    ticks = list(ticks_of(emulated(script), script))
    assert len(ticks) == 300
    assert all((actual.torque, actual.links) == (due.frame, due.links) for actual, due in ticks)
