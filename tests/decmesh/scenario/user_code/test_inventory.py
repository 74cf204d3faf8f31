"""The questions about custom code differ on purpose. The table has each answer for each kind."""

from pathlib import Path

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.user_code.inventory import CustomCode
from module_agent.step.templates import write_template
from tests.module_agent.step.projects import needs_compiler

MODELS = """
class Law:
    def __init__(self, config):
        pass

    def torque_nm(self, seen):
        return 0.0


class Rule(Law):
    def vote(self, now):
        return None
"""
C_LAW = """
#include "decmesh_servo.h"
float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) { return 0; }
"""
PYTHON, IN_C = "board.hip.controller=models:Law", "board.hip.controller=law.c:torque_nm"
CHIP = "board.hip.mcu.core=cortex-m4f"
STEP = "board.*.source=step"
SETTINGS = {
    "none": [],
    "built-in baseline": ["board.hip.baseline=built-in"],
    "built-in chip": [CHIP],
    "python law": [PYTHON],
    "python baseline": ["board.hip.baseline=models:Law"],
    "python rule": ["election.rule=models:Rule"],
    "python law on all boards": ["controller=models:Law"],
    "json law": ["board.hip.controller=program:Program", "board.hip.params.command=cat"],
    "json rule": ["election.rule=program:Program", "election.params.command=cat"],
    "c law": [IN_C],
    "c law, python baseline": [IN_C, "board.hip.baseline=models:Law"],
    "c law on a chip": [IN_C, CHIP],
    "c law and baseline on a chip": [IN_C, CHIP, "board.hip.baseline=law.c:torque_nm"],
    "step": [STEP],
    "step on chips": [STEP, "board.*.mcu.core=cortex-m4f"],
    "mailbox elf": ["board.hip.mcu.elf=mailbox.elf"],
    "external program": ['board.hip.command=["cat"]'],
}
QUESTIONS = (
    "is_built_in",
    "runs_in_process",
    "runs_on_host",
    "is_used",
    "has_control_law",
    "has_json_programs",
    "has_external_programs",
    "has_c_code",
    "has_only_c_code",
)
ANSWERS = """
none                          | x . . . . . . . . | 0 |
built-in baseline             | x . . . . . . . . | 0 |
built-in chip                 | . . . . . . . . . | 0 |
python law                    | . x x x x . . . . | 1 | hip
python baseline               | . x x x x . . . . | 1 | hip
python rule                   | . x x x . . . . . | 1 |
python law on all boards      | . x x x x . . . . | 3 | ankle knee hip
json law                      | . x x x x x . . . | 1 | hip
json rule                     | . x x x . x . . . | 1 |
c law                         | . x x x x . . x x | 1 | hip
c law, python baseline        | . x x x x . . x . | 2 | hip
c law on a chip               | . x . x x . . x x | 1 | hip
c law and baseline on a chip  | . x x x x . . x x | 2 | hip
step                          | . x x x x . . x x | 0 | ankle knee hip
step on chips                 | . x . x x . . x x | 0 | ankle knee hip
mailbox elf                   | . x . x . . . . . | 0 |
external program              | x . . x x . x . . | 0 |
"""
"""Columns: kind, a mark for each of the `QUESTIONS`, number of classes, joints with a law."""
ROWS = {
    kind.strip(): columns
    for kind, *columns in (line.split("|") for line in ANSWERS.strip().splitlines())
}


@pytest.fixture
def _project(_in_empty_folder):
    write_template("minimal", Path("step"))
    for name, text in ("models.py", MODELS), ("law.c", C_LAW), ("mailbox.elf", "not loaded"):
        Path(name).write_text(text)


@pytest.mark.slow
@needs_compiler
@pytest.mark.usefixtures("_project")
@pytest.mark.parametrize("kind", SETTINGS)
def test_each_kind_of_code_has_its_answers(kind):
    marks, classes, joints = ROWS[kind]
    expected = {name: mark == "x" for name, mark in zip(QUESTIONS, marks.split(), strict=True)}
    code = CustomCode.of(load("paper", SETTINGS[kind]))
    assert {name: getattr(code, name) for name in QUESTIONS} == expected
    assert len(code.classes) == int(classes)
    assert code.law_joints == set(joints.split())
