"""Control laws get the states and the gains that "Controllers and programs" lists."""

import re
from pathlib import Path
from textwrap import indent
from typing import Any

import numpy as np
import pytest

import decmesh
from decmesh import State
from protocol.edits import BACKEND_VARIABLE, LOOP_VARIABLE
from tests.backends import on_both_backends
from tests.docs.documents import CHAPTERS, FENCE, ROOT, section, text_of
from tests.module_agent.step.projects import needs_compiler

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("_in_empty_folder")]

PAGE = CHAPTERS / "reference/custom-code.md"
JOINTS = "ankle", "knee", "hip"
GAINS = "kp_nm_rad", "kd_nm_s_rad", "ki_nm_rad_s", "gravity_nm_rad"
PYTHON_LAW = """
from decmesh import record


class Law:
    def __init__(self, config):
        self.config = config

    def torque_nm(self, seen):
        record("state", int(seen.state))
        record("enabled", seen.enabled)
        record("configured_kp", self.config.gains.g_servo * self.config.gains.kp_nm_rad)
        for name in {names}:
            record(name, getattr(seen.gains, name))
{lines}
"""
PROGRAM = """
import json
import sys
from math import atan2

STATES = {states}
for line in sys.stdin:
    seen, reply = json.loads(line), dict()
    if seen["type"] == "tick":
        gains, load = seen["gains"], seen["supported"]
        reply["torque_nm"] = -(
            gains["gravity_nm_rad"] * atan2(load["x_m"], load["y_m"])
            + gains["kp_nm_rad"] * seen["error_rad"]
            + gains["kd_nm_s_rad"] * seen["rate_rad_s"]
        )
        reply["signals"] = dict(gains, state=STATES[seen["state"]], enabled=seen["enabled"])
    print(json.dumps(reply), flush=True)
"""
C_LAW = """
#include "decmesh_servo.h"

float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  (void)config;
  decmesh_record("state", seen->state);
  decmesh_record("enabled", seen->enabled);
  return -(seen->gravity_nm_rad * seen->sway_rad + seen->kp_nm_rad * seen->error_rad +
           seen->kd_nm_s_rad * seen->rate_rad_s);
}
"""
LAWS = {
    "python": {"controller": "law:Law"},
    "c": {"controller": "servo.c:torque_nm"},
    "json": {"controller": "program:Program", "board.*.params.command": "{python} agent.py"},
}
EARLY_LOAD = {"event.0.at_s": 0.05}
FAULTS = [
    {"at_s": 0.05, "do": "cut", "link": "knee-hip", "duration_s": 0.1},
    {"at_s": 0.3, "do": "sensor", "joint": "knee", "fault": "off", "duration_s": 0.05},
]


@pytest.fixture(autouse=True)
def _laws(_in_empty_folder: None) -> None:
    (lines,) = (fence["text"] for fence in FENCE.finditer(section(PAGE, "Gains")))
    Path("law.py").write_text(PYTHON_LAW.format(lines=indent(lines, " " * 8), names=GAINS))
    states = {state.name.lower(): state.value for state in State}
    Path("agent.py").write_text(PROGRAM.format(states=states))
    Path("servo.c").write_text(C_LAW)


def listed_states(*modes: str) -> set[str]:
    rows = re.findall(
        r"^\| `State.(\w+)` \|.*\| ([\w-]+) \|$", section(PAGE, "States"), re.MULTILINE
    )
    return {name.lower() for name, mode in rows if mode in modes}


@pytest.mark.parametrize("mode", ["basic", "fail-operational"])
@on_both_backends
@pytest.mark.parametrize("law", ["python", pytest.param("c", marks=needs_compiler), "json"])
def test_a_law_gets_exactly_the_listed_states(
    law: str, backend: str, mode: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(BACKEND_VARIABLE, backend)
    monkeypatch.setenv(LOOP_VARIABLE, backend)
    settings = {"run.duration_s": 0.4, "failsafe.mode": mode, "event": FAULTS}
    result = decmesh.run("paper", set=LAWS[law] | settings)
    values = np.concatenate([result.signals[f"{joint}.state"] for joint in JOINTS])
    states = {State(int(value)).name.lower() for value in np.unique(values[~np.isnan(values)])}
    assert states == listed_states("Both", mode.capitalize())
    if mode == "fail-operational":
        ankle, _knee, hip = result.ticks.state.T
        assert set(result.signals["hip.state"][hip == State.ISOLATED]) == {State.RUNNING}
        assert not result.signals["hip.enabled"][hip == State.ISOLATED].any()
        assert set(result.signals["ankle.state"][ankle == State.PREDICTING]) == {State.RECKONING}


def test_the_json_message_and_the_header_list_the_same_states() -> None:
    states = listed_states("Both", "Fail-operational")
    (row,) = re.findall(r"^\| `state` \|.*", section(PAGE, "Messages"), re.MULTILINE)
    assert set(re.findall(r'"(\w+)"', row)) == states
    header = text_of(ROOT / "module_agent/c/step/decmesh_servo.h")
    assert {name.lower() for name in re.findall(r"DECMESH_(\w+) = \d", header)} == states


@pytest.mark.parametrize(
    ("body", "settings"),
    [
        ("backpack", EARLY_LOAD),
        (
            "backpack",
            EARLY_LOAD | {"board.*.servo.g_servo": 0.9, "board.knee.servo.kp_nm_rad": 300.0},
        ),
        ("paper", {}),
        ("paper", {"board.*.servo.g_servo": 0.9, "board.hip.servo.load_stiffness_nm_rad": 60.0}),
    ],
)
@on_both_backends
def test_a_python_law_gets_the_gains_of_a_json_program(
    body: str, settings: dict[str, Any], backend: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv(BACKEND_VARIABLE, backend)
    monkeypatch.setenv(LOOP_VARIABLE, backend)
    settings = {"run.duration_s": 0.1, **settings}
    python, program = (
        decmesh.run(body, set=LAWS[law] | settings).signals for law in ("python", "json")
    )
    for name in (f"{joint}.{gain}" for joint in JOINTS for gain in GAINS):
        np.testing.assert_allclose(python[name], program[name], rtol=0, equal_nan=False)
    for joint in JOINTS:  # `backpack` starts upright.
        configured, used = python[f"{joint}.configured_kp"], python[f"{joint}.kp_nm_rad"]
        assert configured[20] == pytest.approx(used[20], rel=1e-4)
        assert np.ptp(configured) == 0.0
    if body == "backpack":
        assert python["hip.kp_nm_rad"][-1] > 1.5 * python["hip.configured_kp"][-1]
