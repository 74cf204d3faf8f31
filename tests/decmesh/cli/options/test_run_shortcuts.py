"""`--duration`, `--loss` and `--delay`, and the scenarios that `run` and `scenarios` offer."""

import re
from functools import partial
from pathlib import Path

import pytest
import typer
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.cli.options.run_shortcuts import (
    check_rate_settings,
    load_with_shortcuts,
    parse_shortcuts,
)
from decmesh.cli.scenarios import named_scenario
from decmesh.scenario.load import load
from decmesh.scenario.prepare import prepare
from decmesh.scenario.reading import available
from decmesh.scenario.uses import RUN
from protocol.process.exit_codes import ExitCode
from protocol.robot.scenario import Scenario, ScenarioError

for_run = partial(prepare, use=RUN)


def loaded(source: str, *settings: str, **options: str) -> Scenario:
    shortcuts = parse_shortcuts(*map(options.get, ("duration", "loss", "delay")))
    return load_with_shortcuts(for_run, source, shortcuts, settings).scenario


@pytest.mark.parametrize(
    ("option", "texts", "setting"),
    [
        ("duration", ["0.3", ".3s", "300ms", "300 ms", "3e-1", "0.005min"], "run.duration_s=0.3"),
        ("duration", ["120", "2min", "2m", "120sec"], "run.duration_s=120"),
        ("loss", ["0.011", "1.1%", "1.1 %"], "link.loss=0.011"),
        ("delay", ["7ms", "0.007s", "7000us"], "link.delay_ms=7"),
        ("delay", ["0", "0ms"], "link.delay_ms=0"),
    ],
)
def test_an_option_equals_its_setting(option: str, texts: list[str], setting: str) -> None:
    digests = {loaded("paper", **{option: text}).digest for text in texts}
    assert digests == {load("paper", [setting]).digest}


def test_loss_replaces_that_of_the_file_and_a_setting_refines_one_link() -> None:
    faults = loaded("lossy", "link.knee-hip.loss=0.5", loss="5%").link_faults
    assert [link.changes["loss"] for link in faults] == [0.05, 0.05, 0.5, 0.5]


@pytest.mark.parametrize(
    ("argv", "message"),
    [
        ("paper --duration soon", "--duration: invalid time 'soon'"),
        ("paper --duration -1", "--duration: invalid time '-1'"),
        ("paper --duration 0", "--duration 0: "),
        ("paper --duration 0.5ms", "--duration 0.5ms: .* whole number of ticks"),
        ("paper --delay 5", "--delay: invalid time '5'.* unit"),
        ("paper --delay 5s", "--delay 5s: "),
        ("paper --loss 20", "--loss: invalid loss '20'.* 20%"),
        ("paper --loss nan", "--loss: invalid loss 'nan'"),
        ("paper --loss 0.1 --set link.*.loss=0.2", "--loss conflicts with --set"),
        ("paper --duration 1 --set run.duration_s=2", "--duration conflicts with --set"),
        ("blackout --duration 0.2", r"event.0.at_s: .* increase --duration to 2\.3$"),
        ("scenario.json --loss 0.1", "--loss: scenario.json is a resolved scenario"),
    ],
)
@pytest.mark.parametrize("command", ["run", "plant"])
def test_an_error_names_the_option(
    command: str, argv: str, message: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.delattr("os.execv")  # A plant must not replace the test process.
    with pytest.raises((typer.BadParameter, ScenarioError)) as caught:
        app([command, *argv.split()], standalone_mode=False)
    error = caught.value
    text = error.format_message() if isinstance(error, typer.BadParameter) else str(error)
    assert re.search(message, text)


@pytest.mark.parametrize(
    ("argv", "message"),
    [
        ("run paper --rate 300", "^--rate 300: a period of"),
        ("run can-fd --rate 500", r"^can-fd with --rate changed: bus: .*; omit --rate or remove"),
        ("run cortex-m --realtime --rate 100", "; omit --realtime and --rate, or "),
        ("run can-fd --rate 500 --loss 1% --delay 2ms", "^can-fd with --rate, --loss, --delay "),
        ("run scenario.json --realtime", "; --realtime needs a TOML file"),
        ("run paper --seed -1", "^--seed -1: .* too small"),
        ("stress paper --seed 99999999999999999999", "^--seed 9+: .* too large"),
    ],
)
def test_an_error_names_no_setting_that_was_not_typed(argv: str, message: str) -> None:
    with pytest.raises(ScenarioError, match=message) as caught:
        app(argv.split(), standalone_mode=False)
    assert not re.search(r"--set|run\.mode|run\.seed|rate_hz|link\.", str(caught.value))


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--rate 500", "--realtime"])
def test_an_error_about_the_mode_names_its_option(option: str, tmp_path: Path) -> None:
    app(["firmware", str(tmp_path / "own"), "--template", "minimal"], standalone_mode=False)
    with pytest.raises(ScenarioError, match=f"^{option}: ") as caught:
        app(["run", str(tmp_path / "own/robot.toml"), *option.split()], standalone_mode=False)
    assert not re.search(r"--set|run\.mode|rate_hz", str(caught.value))


def test_a_typed_setting_keeps_its_name_and_its_advice() -> None:
    with pytest.raises(ScenarioError, match=r"with run\.mode changed: .*set run\.mode=lockstep"):
        app(["run", "can-fd", "--set", "run.mode=realtime"], standalone_mode=False)


def test_an_event_may_raise_an_option_but_not_lower_it(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    loaded("tour", delay="2ms")
    assert capsys.readouterr().err == ""
    file, event = tmp_path / "robot.toml", 'extends = "paper"\n[[event]]\nat_s = 2\nlink = "all"\n'
    file.write_text(f'{event}do = "loss"\nloss = 0.5')
    loaded(str(file), loss="10%")
    assert re.search(r"--loss 10% .* at 2 s", capsys.readouterr().err, re.DOTALL)
    file.write_text(f'{event}do = "heal"')
    for option, text in {"delay": "2ms", "loss": "10%"}.items():
        with pytest.raises(typer.BadParameter, match=f"--{option} {text} .* at 2 s.*duration_s"):
            loaded(str(file), **{option: text})
    file.write_text(f'{event}do = "cut"\nduration_s = 1')
    loaded(str(file), delay="2ms", loss="10%")
    assert capsys.readouterr().err == ""


def test_run_without_a_scenario_suggests_some_that_need_no_extra() -> None:
    result = CliRunner().invoke(app, ["run"])
    suggested = set(re.findall(r"^ +decmesh run (\S+)", result.stderr, re.MULTILINE))
    assert (result.exit_code, result.stdout) == (ExitCode.BAD_INPUT, "")
    assert {"paper", "lossy", "hotplug"} <= suggested <= set(available())


@pytest.mark.slow
@pytest.mark.parametrize("name", available(emulated=True))
def test_a_printed_scenario_has_the_same_digest_elsewhere(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if name not in available():
        pytest.importorskip("mujoco")
    monkeypatch.chdir(tmp_path)
    Path(f"{name}.toml").write_bytes(CliRunner().invoke(app, ["scenarios", name]).stdout_bytes)
    assert load(f"{name}.toml").digest == load(name).digest


def test_an_unknown_scenario_cannot_be_printed() -> None:
    with pytest.raises(ScenarioError, match="did you mean 'paper'"):
        app(["scenarios", "papr"], standalone_mode=False)


@pytest.mark.parametrize(
    ("event", "options", "is_weakened"),
    [
        ('do = "unplug"\njoint = "knee"\nduration_s = 1.5', ("1.001", None, None), True),
        ('do = "unplug"\njoint = "knee"\nduration_s = 1.5', ("12", "90%", None), False),
        ('do = "loss"\nloss = 0.0', (None, "90%", None), True),
        ('do = "loss"\nloss = 0.1\nduration_s = 5', (None, "90%", None), True),
        ('do = "loss"\nloss = 0.5\nduration_s = 5', (None, "10%", None), False),
        ('do = "heal"', (None, None, "2ms"), True),
        ('do = "heal"\nlink = "leader"', (None, None, "2ms"), True),
        ('do = "cut"\nlink = "leader"\nduration_s = 1', (None, "10%", "2ms"), False),
        ('do = "cut"\nlink = "knee-hip"\nduration_s = 1', (None, "10%", "2ms"), False),
    ],
)
@pytest.mark.parametrize("require", ["", 'require = ["fell == 0"]'])
def test_an_option_that_weakens_a_test_is_rejected(event, options, is_weakened, require, tmp_path):
    file = tmp_path / "test.toml"
    file.write_text(f'extends = "paper"\n{require}\n[[event]]\nat_s = 1\n{event}\n')
    arguments = for_run, str(file), parse_shortcuts(*options), []
    if is_weakened:
        with pytest.raises(typer.BadParameter, match="a pass would prove too little") as error:
            load_with_shortcuts(*arguments, is_test=not require)
        if remedy := re.search(r"lower --set (\S+)", str(error.value)):
            assert load_with_shortcuts(for_run, str(file), [], [remedy[1]]).scenario.link_faults
    else:
        scenario = load_with_shortcuts(*arguments, is_test=not require).scenario
        assert scenario.events or scenario.leader_events


def test_a_shortened_run_with_events_gets_a_note(capsys: pytest.CaptureFixture[str]) -> None:
    loaded("paper", duration="1")
    assert capsys.readouterr().err == ""
    loaded("translation", duration="1.1")
    assert "--duration 1.1 ends the run" in capsys.readouterr().err


def test_a_copy_that_a_built_in_name_hides_gets_a_note(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    Path("paper.toml").write_text('extends = "lossy"')
    for name, has_note in {"paper": True, "paper.toml": False, "lossy": False}.items():
        assert named_scenario(name) == name
        assert ("name it as paper.toml" in capsys.readouterr().err) == has_note


def test_link_faults_need_links(capsys: pytest.CaptureFixture[str]) -> None:
    for options in ({"loss": "100%"}, {"delay": "20ms"}):
        with pytest.raises(typer.BadParameter, match="has one board and no links"):
            loaded("dec-pendulum", **options)
    loaded("dec-pendulum", loss="0", delay="0")
    assert capsys.readouterr().err == ""
    (note,) = for_run("dec-pendulum", ["link.loss=1"]).notes
    assert "link is not used" in note


@pytest.mark.parametrize(
    "setting",
    [
        "realtime.rate_hz=125",
        "realtime={rate_hz=125}",
        "run.mode=lockstep",
        'run.mode = "lockstep"',
    ],
)
def test_a_setting_that_the_rate_would_replace_is_rejected(setting: str) -> None:
    with pytest.raises(typer.BadParameter) as caught:
        app(["run", "paper", "--rate", "1000", "--set", setting], standalone_mode=False)
    assert caught.value.message == f"--rate conflicts with --set {setting}; omit one"


def test_the_rate_allows_the_settings_that_it_keeps() -> None:
    rates = ["board.hip.rate_hz=250", "board.*.rate_hz=250"]
    check_rate_settings([*rates, "run.mode=realtime", "realtime.missed=skip", "invalid"])


@pytest.mark.parametrize(
    ("options", "key", "values", "has_note", "is_weakened"),
    [
        ((None, "30%", None), "loss", (0, 0), True, True),
        ((None, "30%", None), "loss", (0.5, 0.1), True, True),
        ((None, "30%", None), "loss", (0.5, 0.5), True, False),
        ((None, "30%", None), "loss", (0, 0.3), False, False),
        ((None, "30%", None), "loss", (0,), False, False),
        ((None, "30%", None), "delay_ms", (1, 1), False, False),
        ((None, None, "3ms"), "delay_ms", (1, 1), True, True),
        ((None, None, "3ms"), "delay_ms", (1,), False, False),
    ],
)
def test_an_option_that_settings_override_on_every_link_is_reported(
    options, key, values, has_note, is_weakened, capsys
):
    links = zip(("knee-hip", "ankle-knee"), values, strict=False)
    settings = ["run.tick_ms=0.5", *(f"link.{link}.{key}={value}" for link, value in links)]
    arguments = for_run, "paper", parse_shortcuts(*options), settings
    if is_weakened:
        with pytest.raises(typer.BadParameter, match="every link, so a pass would prove too"):
            load_with_shortcuts(*arguments)
    else:
        load_with_shortcuts(*arguments, is_test=True)
        assert ("has no effect" in capsys.readouterr().err) == has_note
