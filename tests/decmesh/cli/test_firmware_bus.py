"""The template `network` gets more lines where its frames overload one."""

import tomllib

import pytest

from decmesh.cli.firmware_template import choose_template

CABLES = 'bus.per = "cable"'


@pytest.mark.parametrize(
    ("modules", "keys", "per", "note"),
    [
        (5, "", None, ""),
        (6, "", "cable", CABLES),
        (6, "election.enabled = false", None, ""),
        (6, "run.tick_ms = 2", None, ""),
        (4, 'bus = { kind = "can", background_load = 0.55 }', "cable", CABLES),
        (7, 'bus.kind = "can-fd"', "cable", CABLES),
        (6, 'bus = { kind = "can", per = "robot" }', "robot", "--set bus.per=cable"),
        (4, 'bus = { kind = "can", bit_rate = 125000 }', None, "faster bus"),
    ],
)
def test_an_overload_is_cured_or_reported(modules, keys, per, note, tmp_path, capsys):
    robot = tmp_path / "mine.toml"
    robot.write_text(f'extends = "chain"\nbody.modules = {modules}\n{keys}\n')
    template = choose_template("network", None, str(robot), tmp_path)
    assert tomllib.loads(template.scenario_text)["bus"].get("per") == per
    printed = capsys.readouterr().err
    assert note in printed
    assert ("overload" in printed) == bool(note)
