"""A parameter of C code is rejected if nothing reads it and it nearly matches a name."""

import pytest

from decmesh.launch.emulation import check_emulation
from decmesh.scenario.load import load
from module_agent.step.notes import unread_params
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import ScenarioError
from tests.commands import decmesh

READ = 'float f(void) { return decmesh_param(config, "torque_scale", 1); }\n'
STEP_BOARDS = 'board = { ankle.source = "law.c", knee.source = "law.c", hip.source = "law.c" }'
MACRO = "#define PARAM(name) decmesh_param(config, #name, 1)\nfloat x = PARAM(torque_scale);\n"


@pytest.mark.parametrize(
    ("code", "name", "expected"),
    [
        (READ, "torque_scale", {}),
        (MACRO, "torque_scale", {}),
        (MACRO, "Torque_Scale", {"Torque_Scale": "torque_scale"}),
        (READ, "torque_scael", {"torque_scael": "torque_scale"}),
        (READ + "// torqueScale", "torqueScale", {"torqueScale": "torque_scale"}),
        (READ + "#define TORQUE_SCALE 1", "TORQUE_SCALE", {"TORQUE_SCALE": "torque_scale"}),
        (READ, "torque_scale_x", {"torque_scale_x": None}),
        (READ, "torque_scale2", {"torque_scale2": None}),
        (READ, "gain", {"gain": None}),
    ],
)
def test_only_a_misspelt_name_has_a_near_match(tmp_path, code, name, expected):
    (tmp_path / "law.c").write_text(code)
    assert unread_params(tmp_path / "law.c", None, [name]) == expected


@pytest.mark.parametrize("table", ['controller = { knee = "law.c:f" }', STEP_BOARDS])
def test_a_misspelt_parameter_is_rejected(tmp_path, table):
    (tmp_path / "law.c").write_text(READ)
    file = tmp_path / "robot.toml"
    file.write_text(f'extends = "paper"\n{table}\n[params]\nTorque_Scale = 0.1\n')
    with pytest.raises(ScenarioError, match="reads 'torque_scale', not 'Torque_Scale'"):
        check_emulation(load(str(file), []))


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "plant robot.toml",
        "deploy robot.toml --to hosts",
        "measure posture robot.toml --sines 1 --cycles 2",
    ],
)
def test_each_command_that_starts_the_code_rejects_it(tmp_path, command):
    (tmp_path / "law.c").write_text(READ)
    (tmp_path / "robot.toml").write_text(
        'extends = "tilt"\ncontroller = { knee = "law.c:f" }\nparams.Torque_Scale = 0.1'
    )
    done = decmesh(*command.split(), cwd=tmp_path, timeout_s=60)
    assert (done.returncode, "'Torque_Scale'" in done.stderr) == (ExitCode.BAD_INPUT, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    ["deploy robot.toml --to hosts", "measure posture robot.toml --sines 1 --cycles 2"],
)
def test_a_parameter_without_a_near_match_gets_one_note(tmp_path, command):
    (tmp_path / "law.c").write_text(
        '#include "decmesh_servo.h"\n'
        "float f(const decmesh_config *config, const decmesh_servo_input *seen) {\n"
        '  return -decmesh_param(config, "gain", 90) * seen->error_rad;\n}\n'
    )
    (tmp_path / "robot.toml").write_text(
        'extends = "tilt"\ncontroller = { knee = "law.c:f" }\nparams.other = 0.1'
    )
    done = decmesh(*command.split(), cwd=tmp_path, timeout_s=120)
    assert done.stderr.count("params.other does not occur") == 1
