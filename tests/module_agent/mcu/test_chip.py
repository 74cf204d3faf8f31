"""Instruction counts are exact, and a crash is reported with its location."""

import pytest

from module_agent.mcu.chip import ChipFaultError
from module_agent.mcu.cores import McuError
from module_agent.mcu.mailbox import MailboxRecord
from module_agent.mcu.mailbox_chip import MailboxChip
from protocol.robot.states import State
from protocol.wire.frames import Fault, LinkFrame, TorqueFrame, decode
from tests.module_agent.mcu.firmware import (
    crashing_firmware,
    emulated,
    image_with_main,
    script_of,
    ticks_of,
)

pytestmark = pytest.mark.slow

MAIN = r"""#include <string.h>
#include "mailbox.h"
#define TEST __attribute__((noipa)) static
volatile double value = 1.5;
char *volatile nowhere;
TEST void null(void) { *(volatile char *)nowhere = 1; }
TEST void peripheral(void) { value = *(volatile int *)0x40020000; }
TEST void jump(void) { ((void (*)(void))nowhere)(); value = 0; }
TEST void trap(void) { __builtin_trap(); }
TEST int recurse(int n) { volatile int a[20]; a[0] = n; return value ? recurse(n + 1) + a[0] : 0; }
TEST void spin(void) { for (;;) value = value / 3.0 + 1.0; }
TEST void copy(int n) { memset(nowhere, 1, n); value = 0; }
TEST void doze(void) { __asm__ volatile("wfi"); value = 0; }
TEST void count(int n) {
  __asm__ volatile("1: nop.w\n cmp %0, #5\n it eq\n nopeq\n subs %0, #1\n bne 1b" : "+l"(n));
}
int main(void) {
  for (;;) {
    mailbox_wait();
    const record_t *record = mailbox_next(NULL);
    switch (record->kind) {
    case 6: null(); break;
    case 7: peripheral(); break;
    case 8: jump(); break;
    case 9: trap(); break;
    case 10: recurse(0); break;
    case 11: spin(); break;
    case 12: copy(100); break;
    case 13: doze(); break;
    case 14: count(record->link); break;
    }
  }
}
"""
"""The kind of a record selects the function on that line."""


@pytest.fixture(scope="module")
def image(tmp_path_factory):
    return image_with_main(tmp_path_factory.mktemp("chip"), MAIN)


def _run(image, line, argument=0):
    chip = MailboxChip(image)
    chip.reset()
    chip.exchange([MailboxRecord(line, argument, b"")])
    return chip


def test_narrow_wide_and_skipped_instructions_each_count_once(image):
    assert _run(image, 14, 110).instructions - _run(image, 14, 10).instructions == 100 * 6


@pytest.mark.parametrize(
    ("line", "function", "cause"),
    [
        (6, "null", "write to 0x00000000"),
        (7, "peripheral", "peripherals are not emulated"),
        (8, "jump", "hard fault"),
        (9, "trap", "undefined instruction"),
        (10, "recurse", "stack overflow"),
        (11, "spin", "endless loop"),
        (12, "copy", "memset"),
        (13, "doze", "without a valid reply"),
    ],
)
def test_a_fault_names_its_cause_function_and_line(image, line, function, cause):
    with pytest.raises(ChipFaultError, match=f"{cause}.* {function} at firmware.c:{line}$"):
        _run(image, line)


def test_a_reply_without_frames_faults_the_board(image, tmp_path):
    (elf := tmp_path / "test.elf").write_bytes(image.elf)
    board = emulated(script_of(), elf=elf)  # It ignores the configuration, and sends no frames.
    first, _ = next(ticks_of(board, script_of()))
    assert "missing frame" in decode(Fault, first.faults[0]).text


def test_a_configuration_that_the_firmware_rejects_is_an_error():
    with pytest.raises(McuError, match=r"knee.*portable"):
        emulated(script_of("paper", 'run.arithmetic="libm"'))


def test_a_crashed_board_reports_once_and_continues_with_zero_torque():
    script = script_of(ticks=300)
    board = emulated(script, elf=crashing_firmware())
    ticks = [actual for actual, _ in ticks_of(board, script)]
    faults = [decode(Fault, frame) for actual in ticks for frame in actual.faults]
    assert [fault.tick for fault in faults] == [100]
    assert "board.c:" in faults[0].text
    for actual in ticks:
        torque = decode(TorqueFrame, actual.torque)
        assert [decode(LinkFrame, frame).tick for frame in actual.links] == [torque.tick] * 2
        assert (torque.state == State.FAULT) == (torque.tick >= 100)
        assert torque.tick < 100 or torque.torque_nm == 0.0
