"""A chip's port supplies the roll only to code that reads it, so earlier recordings replay."""

import pytest

from module_agent.step.build import step_compilation
from module_agent.step.sources import read_sources
from tests.decmesh.emulation import needs_emulator

pytestmark = [pytest.mark.slow, needs_emulator]

BOARD = """
#include "decmesh.h"
#include "../torque.h"
struct { float roll; } estimate;
void decmesh_step(const decmesh_config *config, const decmesh_inputs *in, decmesh_outputs *out) {
  out->torque_nm = %s;
}
"""


@pytest.mark.parametrize(
    ("torque", "header", "supplied"),
    [
        ("0", "", False),
        ("estimate.roll", "", False),
        ("0 /* in->roll.rad */", "", False),
        ("in->roll.rad", "", True),
        ("TORQUE", "#define TORQUE in->roll.rad", True),
    ],
)
def test_the_port_supplies_the_roll_only_if_it_is_read(tmp_path, torque, header, supplied):
    source = tmp_path / "board"
    source.mkdir()
    (source / "board.c").write_text(BOARD % torque)
    (tmp_path / "torque.h").write_text(f"{header}\n")
    compilation = step_compilation(read_sources(source), "cortex-m4f")
    assert ("-DDECMESH_UNUSED_ROLL" not in compilation.flags) == supplied
