"""The documented differences of host and chip are those that a control law observes."""

import platform
import re

import pytest

import decmesh
from tests.decmesh.emulation import needs_emulator
from tests.docs.documents import CHAPTERS, section
from tests.module_agent.step.projects import needs_compiler

pytestmark = [
    pytest.mark.slow,
    needs_compiler,
    needs_emulator,
    pytest.mark.skipif(
        (platform.machine(), platform.libc_ver()[0]) != ("x86_64", "glibc"),
        reason="the table describes x86-64 Linux",
    ),
]

PROBE = r"""
#include "decmesh_servo.h"
#include <float.h>
#include <stdio.h>
#include <stdlib.h>

#define BITS(type) (int)(8 * sizeof(type))
#define HASH(name, expression) do {                           \
    uint32_t hash = 0, word;                                  \
    for (volatile int i = 1; i < 60; i++) {                   \
      __auto_type value = expression;                         \
      memcpy(&word, &value, sizeof word);                     \
      hash = 31 * hash + word;                                \
    }                                                         \
    printf(name "=%lx\n", (unsigned long)hash);               \
  } while (0)

enum small { SMALL = 255 };
static const char *first;
static int mark(const char *name) { first = first ? first : name; return 0; }
static void f(int a, int b) { (void)a, (void)b; }
static volatile float big = 3e9f, minus_one = -1, zero, factor = 1 + 0x1p-12f;
static volatile int one = 1, width = 32, nought;

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  (void)config;
  if (seen->tick)
    return 0;
  _Static_assert(BITS(long) == BITS(size_t) && BITS(long) == BITS(void *), "");
  _Static_assert(BITS(int_fast16_t) == BITS(int_fast32_t) && (char)-1 > 0, "");
  f(mark("a()"), mark("b()"));
  printf("%d %d %d %d %d ", BITS(long), BITS(int_fast8_t), BITS(int_fast16_t), BITS(enum small),
         LDBL_MANT_DIG);
  printf("%s %s %d %s %d ", _Generic((int32_t)0, int: "int", long: "long"),
         (wchar_t)-1 > 0 ? "unsigned" : "signed", rand(), first, signbit(zero / zero) != 0);
  printf("%d %u %u\n", (int)big, (unsigned)minus_one, (unsigned)one << width);
  HASH("sinf", sinf(i * 0.37f));
  HASH("exact", sqrtf(i) + roundf(i * 0.5f) + fmaf(i, 0.1f, -0.3f));
  HASH("double", 1 - (1.2e-10 + i * 5e-13));
  printf("fused=%d\n", factor * factor - (1 + 0x1p-11f) != 0);
  printf("quotient=%d\n", width / nought);
  return 0;
}
"""


def observed(**keys):
    keys = {"run.duration_s": 0.03, "board.knee.controller": "probe.c:torque_nm", **keys}
    column, *lines = (line.text for line in decmesh.run("paper", set=keys).log)
    return column.split(), dict(line.split("=") for line in lines if "=" in line)


def test_the_manual_lists_the_differences_of_host_and_chip(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "probe.c").write_text(PROBE)
    text = section(CHAPTERS / "reference/execution.md", "Host and chip").replace("`", "")
    _, *rows = re.findall(r"^\| [^|\n]+ \| (\S+) \| (\S+) \|$", text, re.MULTILINE)
    host_column, host = observed()
    m4_column, m4 = observed(**{"board.knee.mcu.core": "cortex-m4f"})
    m7_column, m7 = observed(**{"board.knee.mcu.core": "cortex-m7"})
    assert rows == list(zip(host_column, m4_column, strict=True))
    assert m7_column == m4_column
    assert host["sinf"] != m4["sinf"]
    assert host["exact"] == m4["exact"] == m7["exact"]
    assert host["double"] == m7["double"] != m4["double"]
    assert host["fused"] == m4["fused"] == m7["fused"] == "0"
    assert (host.get("quotient"), m4["quotient"], m7["quotient"]) == (None, "0", "0")
