"""Scenarios, modules and settings with characters pasted from a web page."""

import tomllib
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.messages.pasted_text import parse_pasted, plain_syntax
from decmesh.scenario.module_file import MODULES, read_module
from decmesh.scenario.reading import SCENARIOS, tree_of
from decmesh.scenario.settings import value_of
from decmesh.scenario.stimulus_file import read_column
from protocol.robot.modules import ModuleError
from protocol.robot.scenario import ScenarioError

ODD = "\u00a0\u201cx\u201d \u2212 \u200b\u2019"


@pytest.mark.parametrize(
    ("pasted", "plain"),
    [
        ('a =\u00a0"x"', 'a = "x"'),
        ("\u00a0\n\u2003[t]\u200b\n\ufeffa\u202f=\u30001\u2060", "[t]\na = 1"),
        ("a = [\u22124.5, \u20131, 1e\u22123]", "a = [-4.5, -1, 1e-3]"),
        ("a = \u201cit\u2019s\u00a0#1\u201d # \u201c", 'a = "it\u2019s\u00a0#1"'),
        ("a = [\u201ex\u201c, \u2018y\\z\u2019, \u00abz\u00bb]", "a = ['x', 'y\\z', 'z']"),
        ('a = "x\u201d\nb = \u201cy"', 'a = "x"\nb = "y"'),
        ("\n```toml\na =\u00a01\n```\n", "a = 1"),
        ("a\uff1d1\u2028\ufb01le = 2\ndur\u00adation = 3", "a = 1\nfile = 2\nduration = 3"),
    ],
)
def test_look_alikes_outside_strings_are_read(pasted: str, plain: str) -> None:
    assert parse_pasted(pasted) == tomllib.loads(plain)


@pytest.mark.parametrize(
    "string",
    [f'"{ODD}\\"{ODD}"', f"'{ODD}\\'", f'"""{ODD}\n"{ODD}\\"""""', f"'''\n{ODD}'\n{ODD}''''"],
)
def test_strings_and_comments_are_never_changed(string: str) -> None:
    valid = f"a = {string} # it's {ODD}\nb = {string}\n"
    assert plain_syntax(valid) == valid
    assert parse_pasted(f"{valid}c =\u00a01") == tomllib.loads(valid) | {"c": 1}


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("run.seed = 1\u202f000", "U+202F"),
        ("run.seed = \u00ad1", "U+00AD"),
        ("run.seed = \u202e12", "U+202E"),
        ("run.seed = 1\x0c", "U+000C"),
        ("run.duration_s = 2\u00d710", "U+00D7"),
        ("description = \u201copen", "U+201C"),
        ('election.disabled_holds = "controlled\u2011variable"', "U+2011"),
        ('run.mode = "lockstep\u00a0"', "U+00A0"),
        ('election.protocol = "quorum\u200b"', "U+200B"),
        ('event = [{at_s = 0, do = "unplug", joint = "\u200bhip"}]', "U+200B"),
    ],
)
def test_an_ambiguous_character_is_named_with_its_line(
    tmp_path: Path, line: str, code: str
) -> None:
    path = tmp_path / "copied.toml"
    path.write_text(f'extends = "paper"\n{line}\n', "utf-8")
    with pytest.raises(ScenarioError) as raised:
        load(str(path))
    assert f"line 2 contains {code}" in str(raised.value)


def test_a_character_in_the_name_of_the_base_is_named(tmp_path: Path) -> None:
    path = tmp_path / "copied.toml"
    path.write_text('extends = "paper\u2011b"\n', "utf-8")
    with pytest.raises(ScenarioError, match=r"line 1 contains U\+2011"):
        load(str(path))


def test_a_name_in_capitals_gets_a_suggestion() -> None:
    with pytest.raises(ScenarioError, match="did you mean 'paper'"):
        load("PAPER")


def test_a_character_in_the_path_is_not_blamed(tmp_path: Path) -> None:
    path = tmp_path / "a\u2013b.toml"
    path.write_text('extends = "paper"\nrun.seed = -1\n', "utf-8")
    with pytest.raises(ScenarioError) as raised:
        load(str(path))
    assert "U+" not in str(raised.value)


def pasted_copy(original: Path, folder: Path) -> str:
    text = original.read_text("utf-8").replace(" = ", "\u00a0=\u00a0")
    text = text.replace("\u00a0-", "\u00a0\u2212").replace('\u00a0"', "\u00a0\u201c")
    (folder / original.name).write_text(text.replace('"\n', "\u201d\n"), "utf-8")
    return str(folder / original.name)


def test_a_pasted_scenario_has_the_same_digest(tmp_path: Path) -> None:
    assert load(pasted_copy(SCENARIOS / "paper.toml", tmp_path)).digest == load("paper").digest


def test_a_pasted_module_is_the_same(tmp_path: Path) -> None:
    copy = pasted_copy(MODULES / "head.toml", tmp_path)
    assert read_module(copy, 1.0) == read_module("head", 1.0)
    Path(copy).write_text('controls = "joint\u2011angle"\n', "utf-8")
    with pytest.raises(ModuleError, match=r"line 1 contains U\+2011"):
        read_module(copy, 1.0)


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("\u2212.5", -0.5),
        ("2\u200b", 2),
        ("[1,\u00a02]", [1, 2]),
        ("\u201cquorum\u201d", "quorum"),
        ("quorum\u200b", "quorum"),
        ("a\u2013b.csv", "a\u2013b.csv"),
        (f'"{ODD}"', ODD),
    ],
)
def test_pasted_values_of_settings(text: str, value: object) -> None:
    assert value_of(text) == value


def test_a_pasted_stimulus_table(tmp_path: Path) -> None:
    text = "```csv\ntime_s,tilt_rad\n0,0\u200b\n1,\u20130.5\n2,\uff10\uff0e\uff12\n```\n"
    (tmp_path / "tilt.csv").write_text(text, "utf-8")
    assert read_column("tilt.csv", "", unit="rad", folders=[tmp_path]).values == [0, -0.5, 0.2]


def test_pasted_keys_of_settings() -> None:
    tree = tree_of("paper", ["\u200brun.seed\u00a0=\u00a07", "description=\u201cA\u201d"])
    assert (tree["run"]["seed"], tree["description"]) == (7, "\u201cA\u201d")


@pytest.mark.parametrize(
    ("setting", "code"),
    [("board.hip.controls=joint\u2011angle", "2011"), ("run.seed=1\u00a0000", "00A0")],
)
def test_an_ambiguous_character_in_a_setting_is_named(setting: str, code: str) -> None:
    with pytest.raises(ScenarioError, match=rf"U\+{code}"):
        load("paper", [setting])


@pytest.mark.parametrize("key", ["unplug ankle", "cut ankle-knee", "sensor *.imu"])
@pytest.mark.parametrize(
    "text", ['[tolerate]\n{} = "1s"', 'tolerate.{}="1s"', 'tolerate = {{cut = "1s", {} = "1s"}}']
)
def test_an_unquoted_key_with_a_space_gets_its_fix(text: str, key: str) -> None:
    with pytest.raises(ValueError, match="needs quotes") as error:
        parse_pasted(text.format(key))
    assert f'"{key}" =' in str(error.value)
    assert key in parse_pasted(text.format(f'"{key}"'))["tolerate"]
