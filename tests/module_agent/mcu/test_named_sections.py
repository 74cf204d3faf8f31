"""Variables in named sections keep their initial values, and C++ functions their names."""

import pytest

from decmesh.api.run import run
from module_agent.mcu.cores import McuError
from module_agent.mcu.demangling import demangled
from module_agent.step.build import step_compilation
from module_agent.step.sources import read_sources
from module_agent.step.templates import write_template

pytestmark = pytest.mark.slow

BOARD = r"""
#include <stdio.h>
#include "decmesh.h"
#define IN(name) __attribute__((section(name)))
IN(".ccmram") volatile char odd = 1;
IN(".dma") __attribute__((aligned(256))) volatile int aligned = 2;
IN("table") volatile long long entry = 3;
IN(".calibration") extern const int constant = 4;
IN(".noinit") volatile char kept[64];
IN(".RamFunc") __attribute__((noipa)) int fetch(const int *value) { return *value; }
extern "C" char __start_table[], __stop_table[], __heap_start[];
struct Servo {
  __attribute__((noipa)) static void update(int n) { for (volatile int i = n; i; i--) {} }
  __attribute__((noipa)) static void update(long n) { for (volatile int i = n; i; i--) {} }
};
void decmesh_step(const decmesh_config *, const decmesh_inputs *in, decmesh_outputs *) {
  Servo::update(2000);
  Servo::update(2000L);
  if (in->readings.tick == 1)
    printf("%d %d %d %d %d %d\n", odd, aligned, (int)entry, fetch(&constant),
           __stop_table - __start_table, (uintptr_t)__heap_start >= (uintptr_t)kept + 64);
}
"""
SCRIPT = """
MEMORY { FLASH : ORIGIN = 0x08000000, LENGTH = 64K  RAM : ORIGIN = 0x20000000, LENGTH = 64K
         CCM : ORIGIN = 0x10000000, LENGTH = 64K }
ENTRY(reset)
SECTIONS {
  .text : { *(.text*) } > FLASH
  .data : { _sdata = .; *(.data*) _edata = .; } > RAM AT > FLASH
  _sidata = LOADADDR(.data);
  %s
}
"""
IN_CCM = ".ccmram : { *(.ccmram) } > CCM AT > FLASH _siccmram = LOADADDR(.ccmram);"
RESET = """
extern int _sidata, _siccmram;
volatile int plain = 1;
__attribute__((section(".ccmram"))) volatile int fast = 2;
int reset(void) { plain = _sidata; %s return fast; }
"""


def test_a_chip_has_all_initial_values_and_profiles_overloads_under_their_name(tmp_path):
    write_template("minimal", tmp_path)
    (source := tmp_path / "knee.cpp").write_text(BOARD)
    knee = {"board.knee.source": str(source), "board.knee.mcu.core": "cortex-m4f"}
    result = run(tmp_path / "robot.toml", set={"run.duration_s": 0.03, **knee})
    assert [line.text for line in result.log] == ["1 2 3 4 8 1"]
    assert result.summary["mcu"]["knee"]["functions"]["Servo::update"] > 0.7


def build(folder, placement, copy=""):
    (folder / "chip.ld").write_text(SCRIPT % placement)
    (folder / "main.c").write_text(RESET % copy)
    step_compilation(read_sources(folder), "cortex-m4f").build(folder / "chip.elf")


@pytest.mark.parametrize("placement", ["", IN_CCM], ids=["unlisted", "listed"])
def test_a_section_that_custom_start_up_code_omits_fails_the_build(tmp_path, placement):
    with pytest.raises(McuError, match=r"'\.ccmram'"):
        build(tmp_path, placement)
    assert not (tmp_path / "chip.elf").exists()


def test_a_section_that_custom_start_up_code_copies_is_accepted(tmp_path):
    build(tmp_path, IN_CCM, "fast = _siccmram;")
    assert (tmp_path / "chip.elf").exists()


def test_clones_and_local_functions_are_demangled_if_binutils_is_there(monkeypatch):
    names = {"_ZN5Servo6updateEf.constprop.0": "Servo::update", "_ZN12_GLOBAL__N_14stepEv": "step"}
    assert demangled([*names, "main"]) == names
    monkeypatch.setenv("PATH", "")
    assert demangled(names) == {}
