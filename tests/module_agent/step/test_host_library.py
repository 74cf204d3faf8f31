"""A host library sees the scenario through the header, and its failures stay with its board."""

import os
import shutil
import signal
from dataclasses import replace

import pytest

from decmesh.launch.twin import Twin
from decmesh.scenario.load import load
from module_agent.assembly import build_board
from module_agent.firmware.config import board_config
from module_agent.firmware.controller import FaultError
from module_agent.step.engine import StepInputs
from module_agent.step.engines import build_engine
from protocol.robot.scenario import ScenarioError
from protocol.robot.sensors import Readings
from protocol.wire.user_frames import RECEIVED_MAX, SENT_MAX, UserFrame
from tests.module_agent.step.projects import needs_compiler, project  # noqa: F401

pytestmark = [pytest.mark.slow, needs_compiler]

FIELDS = {
    "config->board": 1,
    "config->boards": 3,
    "config->parent": 0,
    "config->child_count": 1,
    "config->children[0]": 2,
    "config->controls == DECMESH_JOINT_ANGLE": 1,
    "config->has_imu": 0,
    "config->has_force_plate": 0,
    "config->elections": 1,
    "config->period_ticks": 100,
    "config->rounds": 2,
    "config->lumped_delay_ticks": 10,
    "config->frame_bytes_max": 64,
    "config->tick_s": 0.001,
    "config->reference_rad": 0.0,
    "config->kp_nm_rad": 2 * 220.72,
    "config->kd_nm_s_rad": 2 * 16.55,
    "config->ki_nm_rad_s": 2 * 0.2 * 220.72,
    "config->gravity_nm_rad": 0.8 * 220.72,
    "config->torque_limit_nm": 1000,
    "config->mass_kg": 10,
    "config->length_m": 0.5,
    "config->com_m": 0.25,
    "config->com_forward_m": 0,
    "config->inertia_kg_m2": 0.3,
    "config->load_nm_rad": 9.81 * (10 * 0.25 + 30 * 0.75),
    "config->segment_share": (10 * 0.25 + 30 * 0.5) / (10 * 0.25 + 30 * 0.75),
    'decmesh_param(config, "gain", 0)': 1.5,
    'decmesh_param(config, "huge", 0)': float("inf"),
    'decmesh_param(config, "absent", 7)': 7,
    "in->readings.present": 3,
    **{f"in->readings.{name}": i for i, name in enumerate(Readings._fields)},
}
FAILURES = ["", "crash", "recurse", "abort", "exit", "loop", "oversize", "flood", "echo", "count"]
SOURCE = f"""#include "decmesh.h"
#include <stdio.h>
#include <stdlib.h>
static int *volatile nowhere;
static int recurse(volatile int *caller) {{ volatile int own = *caller; return nowhere ? 0 : recurse(&own) + own; }}
void crash(void) {{ *nowhere = 1; }}
void decmesh_step(const decmesh_config *config, const decmesh_inputs *in, decmesh_outputs *out) {{
  static int calls;
  if (in->readings.tick >= 100)
    out->torque_nm = (float[]){{{", ".join(FIELDS)}}}[in->readings.tick - 100];
  if (config->board != 1 || in->readings.tick != 3)
    return;
  printf("about to fail");
  switch ((int)decmesh_param(config, "failure", 0)) {{
  case 1: crash(); break;
  case 2: recurse(&calls); break;
  case 3: abort();
  case 4: exit(3);
  case 5: for (;;) {{}}
  case 6: decmesh_send(out, 1, config, 65); break;
  case 7: for (int i = 0; i < 100000; i++) puts("flood"); break;
  case 8: for (uint32_t i = in->frame_count; i--;) decmesh_send(out, in->frames[i].id, in->frames[i].data, in->frames[i].size); break;
  case 9: out->torque_nm = ++calls;
  }}
}}
"""  # noqa: E501
READINGS = Readings(*range(len(Readings._fields)))


@pytest.fixture(scope="module")
def scenario_with(tmp_path_factory):
    source = tmp_path_factory.mktemp("library") / "probe.c"
    source.write_text(SOURCE)

    def scenario(failure="", *overrides):
        settings = [f"board.*.source={source}", f"params.failure={FAILURES.index(failure)}"]
        return load("paper", [*settings, "run.duration_s=0.01", *overrides])

    return scenario


def knee(scenario):
    config = board_config(scenario, "knee")
    engine = build_engine(config, 1, 1)
    return engine, lambda tick, frames=(), config=config: engine.step(
        StepInputs(config, tick, READINGS, 3, frames)
    )


def test_every_field_of_the_header_has_the_scenarios_value(scenario_with):
    knee_settings = "servo.g_servo=2", "link.inertia_kg_m2=0.3", "params={gain=1.5, huge=1e300}"
    scenario = scenario_with("", *(f"board.knee.{setting}" for setting in knee_settings))
    _, step = knee(scenario)
    values = {field: step(100 + i).torque_nm for i, field in enumerate(FIELDS)}
    assert values == pytest.approx(FIELDS)
    commanded = replace(board_config(scenario, "knee"), reference_rad=0.25)
    assert step(100 + list(FIELDS).index("config->reference_rad"), (), commanded).torque_nm == 0.25


def test_boards_share_no_static_variables(scenario_with):
    (_, first), (_, second) = knee(scenario_with("count")), knee(scenario_with("count"))
    assert [first(3).torque_nm, first(3).torque_nm, second(3).torque_nm] == [1, 2, 1]


def test_the_largest_number_of_frames_passes_in_both_directions(scenario_with):
    _, step = knee(scenario_with("echo", "bus={kind='can-fd', ready_ms=0.25}"))
    frames = [UserFrame(i, bytes([i]) * (i + 1), 250_000) for i in range(RECEIVED_MAX)]
    assert step(3, frames).frames == frames[::-1][:SENT_MAX]
    assert step(4).frames == []


def test_a_flood_of_output_does_not_block_and_is_counted(scenario_with):
    engine, step = knee(scenario_with("flood"))
    assert step(3).enabled
    *lines, note = (text for *_, text in engine.log.take(3, final=True))
    dropped = len("about to fail") + 100_000 * len("flood\n") - sum(len(line) + 1 for line in lines)
    assert note.startswith(f"decmesh: {dropped:,} bytes")
    assert step(101).torque_nm == 3


@pytest.mark.parametrize(
    ("failure", "expected"),
    [
        ("crash", "invalid memory access or stack overflow in crash at probe.c:6"),
        ("recurse", "stack overflow"),
        ("abort", "aborted"),
        ("exit", "exit(3)"),
        ("loop", "did not return within 2 s"),
        ("oversize", "65 bytes"),
    ],
)
def test_a_failure_faults_only_its_board_and_the_run_completes(scenario_with, failure, expected):
    twin = Twin(scenario_with(failure), build_board)
    assert [record.tick for record in twin.run()][-1] == 9
    ankle, failed, hip = twin.boards
    assert (ankle.fault, hip.fault) == (None, None)
    if not shutil.which("addr2line"):
        expected = expected.partition(" in crash")[0]
    assert expected in failed.fault.summary
    assert "about to fail" in failed.log.last_output()


def test_a_killed_process_is_a_fault_and_a_dropped_engine_leaves_none(scenario_with):
    (killed, step), (dropped, _) = knee(scenario_with()), knee(scenario_with())
    os.kill(killed._runner.pid, signal.SIGKILL)
    with pytest.raises(FaultError, match="signal 9"):
        step(0)
    runner = dropped._runner
    del dropped, _
    assert runner.returncode is not None


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("\nint x = y;", r"board.c:2:.*error"),
        ("int step;", "must define the function decmesh_step"),
        ("void f(void); void decmesh_step(void) { f(); }", "undefined reference to .f"),
    ],
)
def test_code_that_cannot_start_is_rejected_in_one_line(project, source, expected):  # noqa: F811
    (project / "board.c").write_text(source)
    with pytest.raises(ScenarioError, match=f"^board.knee.source: .*{expected}[^\n]*$"):
        knee(load(str(project / "robot.toml")))


def test_a_source_that_changes_after_loading_is_not_built(project):  # noqa: F811
    scenario = load(str(project / "robot.toml"))
    (project / "decmesh.h").write_text("")
    with pytest.raises(ScenarioError, match="has changed"):
        knee(scenario)
