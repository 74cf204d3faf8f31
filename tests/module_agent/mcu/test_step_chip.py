"""Step firmware runs in exact simulated time, and its errors name their cause and place."""

import re
import struct

import pytest

from module_agent.mcu.chip import ChipFaultError, MissingValueError
from module_agent.mcu.cores import McuError
from module_agent.mcu.emulator import ChipSettings
from module_agent.mcu.image import load_image
from module_agent.mcu.step_chip import StepChip
from tests.module_agent.mcu.bare_metal import SOURCES, build_program

pytestmark = pytest.mark.slow

PROGRAMS = re.findall(r"\w+", (SOURCES / "board.c").read_text().split("PROGRAMS[] = ")[1])
RCC_CR = 0x40021000


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return load_image(build_program("board", tmp_path_factory.mktemp("programs")))


def _booted(image, program, **settings):
    chip = StepChip(image, ChipSettings(**settings))
    chip.reset(struct.pack("<I", PROGRAMS.index(program)), b"")
    return chip


def _words(chip, frames=()):
    return struct.unpack_from("<3I", chip.step(struct.pack("<I", 7), frames).status)


def test_systick_and_the_cycle_counter_follow_the_clock(image):
    chip = _booted(image, "echo")
    readings, milliseconds, cycles = zip(*(_words(chip) for _ in range(4)), strict=True)
    assert readings == (7, 7, 7, 7)
    assert milliseconds == (501, 502, 503, 504)  # The boot has a delay of 500 ms.
    assert cycles[3] - cycles[1] == pytest.approx(2 * 170_000, abs=1)


def test_a_frame_is_queued_at_the_cycle_in_which_it_is_sent(image):
    chip = _booted(image, "echo", clock_hz=100e6, cycles_per_instruction=2.0)
    first, second = chip.step(b"", [(10_000, b"a"), (12_500, b"b" * 64), (5_000, b"")]).frames
    assert (first[:2], second[:2]) == ((10_000, b"a"), (12_500, b"b" * 64))
    # The delay has two instructions of 20 ns per unit, and the handlers add fewer than 100.
    assert 400_000 < first[2] < 402_000
    assert 900_000 < second[2] < 902_000
    result = chip.step(b"", [])
    assert [(identifier, queued_ns // 10_000) for identifier, _, queued_ns in result.frames] == [
        (5_000, 10)
    ]
    assert result.slept


def test_frames_beyond_the_fifos_are_lost_with_a_note(image):
    chip = _booted(image, "echo")
    assert len(chip.step(b"", [(1, b"")] * 65).frames) == 16
    assert [b"lost" in line for _, line in chip.take_log()] == [True, True]


def test_neither_skipping_an_idle_loop_nor_a_debugger_changes_the_timing(image):
    def trace(chip):
        ticks = [(chip.step(b"", [(3, b"")]), chip.instructions, chip.cycle) for _ in range(5)]
        return ticks, chip.take_log(), chip.instructions_by_function()

    skipping, stepping, halts = *(_booted(image, "busy", clock_hz=8e6) for _ in range(2)), []
    stepping.debug(halts.append)
    stepping.set_breakpoints((), step=True)
    ticks, log, functions = trace(skipping)
    assert (ticks, log, functions) == trace(stepping)
    assert halts == [False] * sum(instructions for _, instructions, _ in ticks)
    assert [(cycle // 8000, line) for cycle, line in log] == [(2, b"ui\n"), (4, b"ui\n")]
    assert functions.most_common(1)[0][0] == "delay"


def test_wfe_sleeps_until_a_disabled_interrupt_becomes_pending(image):
    chip = _booted(image, "events")
    assert [_words(chip)[1] for _ in range(4)] == [0, 1, 2, 3]


def test_sleep_on_exit_does_not_return_to_the_thread(image):
    chip = _booted(image, "sleep_on_exit")
    assert [_words(chip)[:2] for _ in range(3)] == [(7, 0)] * 3


def test_listed_vendor_registers_let_the_clock_setup_pass(image):
    chip = _booted(image, "clock_setup", registers=((RCC_CR, 1 << 25),))
    assert _words(chip)[1] == 4
    assert b"0x40021008" in chip.take_log()[0][1]
    assert _words(_booted(image, "serial_number", registers=((0x1FFF7590, 9),)))[1] == 9
    with pytest.raises(McuError, match=r"mcu\.registers: 0x20000000"):
        _booted(image, "echo", registers=((0x20000000, 0),))


def test_a_debugger_reads_vendor_registers_as_the_firmware_does(image):
    chip = _booted(image, "clock_setup", registers=((RCC_CR, 0x03020500), (0x1FFF7590, 9)))
    assert chip.read(RCC_CR, 12) == struct.pack("<3I", 0x03020500, 0, 4)
    assert chip.read(RCC_CR + 1, 2) == b"\x05\x02"
    assert chip.read(0x1FFF7590, 1) == b"\x09"
    assert chip.read(0x42420104, 8) == struct.pack("<2I", 0, 1)  # Bits 1 and 2 of RCC_CFGR.
    assert chip.read(0x70000000, 4) is None
    assert _booted(image, "echo").read(RCC_CR, 4) is None


def test_reading_vendor_registers_leaves_no_trace(image):
    def trace(read_bytes):
        chip = StepChip(image, ChipSettings(registers=((RCC_CR, 1 << 25),)))
        assert all(chip.read(0x40000000 + at, 256) for at in range(0, read_bytes, 256))
        chip.reset(struct.pack("<I", PROGRAMS.index("clock_setup")), b"")
        return _words(chip), chip.cycle, chip.take_log()

    assert trace(32768) == trace(0)  # More registers than the firmware may use.


@pytest.mark.parametrize(
    ("program", "registers", "message"),
    [
        ("clock_setup", (), "not emulated .*0x40021008.*mcu.registers.* clock_setup"),
        ("clock_setup", ((RCC_CR, 0),), "not emulated .*0x40021000.*mcu.registers.* clock_setup"),
        ("clock_error", ((RCC_CR, 0),), "boot .*0x40021000.*not emulated.* clock_error"),
        ("serial_number", (), "not emulated .*0x1fff7590.* serial_number"),
        ("system_reset", (), "reset is not emulated.* system_reset"),
        ("handler_hangs", (), r"hard fault \(unaligned .*0x20000001.* unaligned"),
        ("handler_returns", (), "hard fault .*CPACR.* handler_returns"),
        ("no_handler", (), "hard fault .*exception 15.* delay"),
        ("null_vector", (), "hard fault .*exception 15.* delay"),
        ("stacking_hangs", (), "hard fault .*0x700000e0 is outside RAM.* stacking_hangs"),
        ("stacking_returns", (), "hard fault .*0x700000e0 is outside RAM.* stacking_returns"),
        ("stacking_call_hangs", (), "hard fault .*0x700000e0 is outside RAM.* stacking_call_hangs"),
        ("return_repeats", (), "hard fault .*exception return 0xfffffff5.* bad_return"),
        ("breakpoint_repeats", (), r"hard fault \(breakpoint\).* breakpoint_repeats"),
        ("pended_fault", (), "hard fault .*exception 5 .*SHCSR.* pended_fault"),
        ("long_frame", (), "65 bytes.* long_frame"),
    ],
)
def test_an_error_names_its_cause_function_and_line(image, program, registers, message):
    with pytest.raises(ChipFaultError, match=rf"{message} at board\.c:\d+$") as error:
        _booted(image, program, registers=registers)
    assert ("fault" in str(error.value)) == ("fault" in message)
    assert isinstance(error.value, MissingValueError) == ("mcu.registers" in str(error.value))
