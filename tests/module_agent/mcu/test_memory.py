"""Firmware runs with the memory layouts of common linker scripts, and overflows are still found."""

import subprocess

import pytest

from module_agent.mcu.build import COMPILER
from module_agent.mcu.chip import ChipFaultError
from module_agent.mcu.cores import CORE_FLAGS, McuError
from module_agent.mcu.image import load_image
from module_agent.mcu.step_chip import StepChip

SCRIPT = """
MEMORY {{ FLASH : ORIGIN = {flash}, LENGTH = 64K
          CCM : ORIGIN = 0x10000000, LENGTH = 8K
          RAM : ORIGIN = 0x20000000, LENGTH = 32K
          DMA : ORIGIN = 0x30000000, LENGTH = 8K }}
ENTRY(reset)
SECTIONS {{
  .text : {{ *(.header) *(.vectors) *(.text*) *(.rodata*) }} > FLASH
  .ccm : {{ *(.ccm) }} > CCM AT > FLASH
  ccm_load = LOADADDR(.ccm);
  .dma : {{ *(.dma) }} > DMA
  .bss (NOLOAD) : {{ *(.bss*) . = ALIGN(8); }} > RAM AT > RAM
  {rest}
}}"""
AT_END = "end = .; top = 0x20008000;"
RESERVED = "._user_heap_stack (NOLOAD) : { end = .; . = 0x8000 - SIZEOF(.bss); } > RAM top = .;"
HEAP_ABOVE = ".stack (NOLOAD) : { . += 4096; } > RAM top = .; end = .;"
IN_CCM = "end = .; top = 0x10002000;"
LIMITED = f"{AT_END} __StackLimit = top - 4096;"
SOURCE = r"""
extern char top[], end[], ccm_load[];
char task_stack[512], variable;
void fill(volatile char *start, int size, char value) { while (size--) *start++ = value; }
void use_stack(int size) { fill(__builtin_alloca(size), size, 1); }
void start(void) { *(volatile int *)0x4F000008 = 1; }
DECLARATIONS
void reset(void) { BOOT; start(); TICK; for (;;) __asm__("wfi"); }
__attribute__((section(".vectors"))) void *const vectors[] = {top, reset};
"""
MALLOC = "void _sbrk(void) {}"


@pytest.fixture
def build(tmp_path):
    def build(rest=AT_END, *, flash="0x08000000", declarations="", boot="", tick=""):
        (script := tmp_path / "chip.ld").write_text(SCRIPT.format(flash=flash, rest=rest))
        source = SOURCE.replace("DECLARATIONS", declarations)
        source = source.replace("BOOT", boot).replace("TICK", tick)
        flags = [*CORE_FLAGS["cortex-m4f"], "-nostdlib", "-T", script, "-xc", "-"]
        command = [COMPILER, *flags, "-o", tmp_path / "test.elf"]
        subprocess.run(command, input=source, text=True, check=True, capture_output=True)
        return load_image(tmp_path / "test.elf")

    return build


def run(image):
    chip = StepChip(image)
    chip.reset(b"", bytes(20))
    for _ in range(8):
        result = chip.step(b"", [])
    assert result.slept
    return chip


@pytest.mark.slow
@pytest.mark.parametrize("layout", [AT_END, RESERVED, HEAP_ABOVE, IN_CCM, LIMITED])
@pytest.mark.parametrize("allocator", [MALLOC, ""], ids=["malloc", "custom"])
def test_a_heap_is_mapped_and_does_not_count_as_stack(build, layout, allocator):
    image = build(layout, declarations=allocator, tick="fill(end, 20000, 0); use_stack(2000)")
    assert 2000 < run(image).stack_bytes() < 2100


@pytest.mark.slow
@pytest.mark.parametrize(
    ("layout", "allocator", "tick", "problem"),
    [
        (AT_END, MALLOC, "fill(end, 20000, 0); use_stack(13000)", "stack and heap need over"),
        (AT_END, MALLOC, "fill(end, 8, 0); use_stack(top - end - 80)", "stack and heap need over"),
        (AT_END, "", "use_stack(top - end + 64)", "stack overflow"),
        (HEAP_ABOVE, MALLOC, "use_stack(4200)", "stack overflow"),
        (LIMITED, MALLOC, "use_stack(4200)", r"stack overflow \(over 4096 bytes"),
        (AT_END, "", "top[0] = 1", "write to 0x20008000"),
    ],
)
def test_an_overflow_is_a_fault(build, layout, allocator, tick, problem):
    with pytest.raises(ChipFaultError, match=problem):
        run(build(layout, declarations=allocator, tick=tick))


@pytest.mark.slow
def test_a_task_stack_in_a_variable_is_no_overflow(build):
    switch = '__asm__ volatile("mov sp, %0" :: "r"(task_stack + 512)); use_stack(100)'
    assert run(build(LIMITED, tick=switch)).register("msp") < 0x20000400


@pytest.mark.slow
def test_a_stack_in_a_variable_may_be_cleared_at_start_up(build):
    layout = "top = task_stack + 512;"
    image = build(layout, boot="fill(task_stack, 400, 0)", tick="use_stack(300)")
    assert image.stack.end - image.stack.start == 512
    assert 300 < run(image).stack_bytes() < 400


@pytest.mark.slow
def test_code_runs_from_ram(build):
    fast = '__attribute__((section(".ccm"))) void fast(void) { variable = 7; }'
    copy = "for (int i = 0; i < 64; i++) ((char *)0x10000000)[i] = ccm_load[i]"
    chip = run(build(declarations=fast, boot=copy, tick="fast()"))
    assert chip.instructions_by_function()["fast"] > 0


@pytest.mark.parametrize(("flash", "header_bytes"), [(0x08020200, 0), (0x08020000, 0x200)])
def test_the_vector_table_may_follow_a_header(build, flash, header_bytes):
    fields = f"header[{header_bytes // 4}] = {{(void *)0x96F3B83D, reset}}"
    header = f'void reset(void); __attribute__((section(".header"))) void *const {fields};'
    image = build(flash=hex(flash), declarations=header * bool(header_bytes))
    assert (image.flash_start, image.vector_table) == (flash, 0x08020200)
    assert run(image).read(0xE000ED08, 4) == (0x08020200).to_bytes(4, "little")  # VTOR


@pytest.mark.slow
def test_a_section_without_a_copy_in_flash_must_be_zero(build):
    buffer = '__attribute__((section(".dma"))) char buffer[64]'
    chip = run(build(declarations=f"{buffer};", tick="buffer[0] = 7"))
    assert chip.read(0x30000000, 1) == b"\7"
    with pytest.raises(McuError, match=r"\.dma.*0x30000000.*AT > FLASH"):
        build(declarations=f"{buffer} = {{1}};")
