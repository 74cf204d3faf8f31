"""Code and values that lose to inherited ones are never ignored without a word."""

from pathlib import Path

import pytest

import decmesh
from decmesh.launch.emulation import firmware_notes
from decmesh.scenario.load import load
from tests.file_notes import notes_on_files

LAW = """#include "decmesh_servo.h"
float torque_nm(const decmesh_config *config, const decmesh_servo_input *seen) {
  return decmesh_param(config, "gain", %s);
}
"""
SERVO = (
    "class %s:\n    def __init__(self, config): ...\n    def torque_nm(self, seen): return 0.0\n"
)


@pytest.fixture(autouse=True)
def _folders(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for number, name in enumerate(("base", "child")):
        Path(name).mkdir()
        Path(name, "law.c").write_text(LAW % f"{number}.0f")
        Path(name, "agent.py").write_text(f"# {name}\n" + SERVO % "A" + SERVO % "B")


def chain(base, child, root="paper"):
    Path("base/r.toml").write_text(f'extends = "{root}"\n{base}')
    Path("child/r.toml").write_text(f'extends = "../base/r.toml"\n{child}')
    return "child/r.toml"


def loaded(source, *settings):
    return load(source, list(settings), lambda _source: False)


@pytest.mark.slow
@pytest.mark.parametrize("key", ["controller.knee", "board.knee.controller", "controller"])
def test_a_law_in_c_is_the_one_beside_the_file_that_names_it(key):
    child = chain(f'{key} = "law.c:torque_nm"', "")
    decmesh.Scenario("base/r.toml").save("child/saved.toml")
    digests = {loaded(file).boards[1].controller.sha256 for file in (child, "child/saved.toml")}
    assert digests == {loaded("base/r.toml").boards[1].controller.sha256}
    own = loaded(chain("", f'{key} = "law.c:torque_nm"'))
    assert own.boards[1].controller.sha256 not in digests


def test_a_python_module_that_hides_the_one_of_the_base_is_named():
    (note,) = notes_on_files(chain('controller.knee = "agent:A"', ""))
    assert "child/agent.py" in note
    assert "base/agent.py" in note
    assert not notes_on_files(chain("", 'controller.knee = "agent:A"'))


BOTH_SIDES = 'board.left_knee.controller = "agent:A"\nboard.right_knee.controller = "agent:A"'


@pytest.mark.slow
@pytest.mark.parametrize(
    ("root", "base", "key", "is_overridden"),
    [
        ("paper", 'board.knee.controller = "agent:A"', "controller.knee", True),
        ("paper", 'controller.knee = "agent:A"', "board.knee.controller", False),
        ("paper", 'board.knee.controller = "agent:A"', "controller", False),
        ("biped", BOTH_SIDES, "board.knee.controller", True),
        ("biped", 'board.knee.controller = "agent:A"', "board.left_knee.controller", False),
    ],
)
def test_only_a_controller_that_never_had_a_board_is_overridden(root, base, key, is_overridden):
    child = chain(base, f'{key} = "agent:B"', root)
    Path("again.toml").write_text(f'extends = "{child}"')
    for scenario in (loaded(child), loaded("again.toml"), loaded("base/r.toml", f"{key}=agent:B")):
        assert scenario.rig.overridden_controllers == ("agent:B",) * is_overridden


@pytest.mark.slow
@pytest.mark.filterwarnings("ignore:controller.knee is not used")
def test_an_overridden_controller_makes_the_run_inconclusive():
    chain('board.knee.controller = "agent:A"', "")
    result = decmesh.run("base/r.toml", set={"controller.knee": "agent:B", "run.duration_s": 0.1})
    assert result.status == "inconclusive"
    assert "agent:B" in result.verdicts[0].message


def test_a_value_for_both_legs_that_one_does_not_get_is_named():
    base, change = "board.left_knee.servo.kd_s = 0.03", "board.knee.servo.kd_s=0.09"
    (note,) = notes_on_files(chain(base, change, "biped"))
    assert "board.left_knee.servo.kd_s" in note
    assert notes_on_files("base/r.toml", [change]) == [note]
    assert not notes_on_files(chain(change, base, "biped"))


@pytest.mark.slow
def test_a_parameter_that_the_law_does_not_mention_is_named():
    child = chain('controller.knee = "law.c:torque_nm"\nparams = {gain = 1, gian = 2}', "")
    (note,) = firmware_notes(loaded(child))
    assert "params.gian" in note
