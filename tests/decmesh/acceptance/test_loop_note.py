"""The note of `test` on a loop that `check` finds unstable."""

import subprocess
import sys

import pytest
from msgspec import structs

from decmesh.acceptance.loop_note import unstable_loop_notes
from decmesh.scenario.load import load
from tests.decmesh.check.advised import stability_with_advice

pytestmark = pytest.mark.slow

UNSTABLE = "board.ankle.servo.ki_per_s=3"


@pytest.mark.parametrize(
    ("name", "settings", "is_unstable"),
    [
        ("paper", [], False),
        ("can-fd", [], False),
        ("paper", [UNSTABLE], True),
        ("backpack", ["board.*.servo.gravity_weight=0.3"], True),
        ("biped", ["body.board.left_ankle.servo.ki_per_s=3"], True),
    ],
)
def test_the_note_agrees_with_check(name, settings, is_unstable):
    scenario = load(name, settings)
    checked = stability_with_advice(scenario, lambda more: load(name, [*settings, *more]))
    assert checked.stable_with_elections is not is_unstable
    assert len(unstable_loop_notes(scenario)) == is_unstable


def test_custom_code_gets_no_note():
    scenario = load("paper", [UNSTABLE])
    rig = structs.replace(scenario.rig, commands={"ankle": ("true",)})
    assert not unstable_loop_notes(structs.replace(scenario, rig=rig))
    assert not unstable_loop_notes(load("hysteresis", [UNSTABLE]))


def test_the_analysis_does_not_import_scipy():
    program = (
        "import sys; from decmesh.acceptance.loop_note import unstable_loop_notes;"
        " from decmesh.scenario.load import load; unstable_loop_notes(load('paper'));"
        " sys.exit('scipy' in sys.modules)"
    )
    subprocess.run([sys.executable, "-c", program], check=True)
