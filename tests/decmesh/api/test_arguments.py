"""Messages name an option as the caller's interface spells it, and leave the user's text alone."""

import inspect
import re
import warnings
from pathlib import Path

import pytest

import decmesh
from decmesh.api.arguments import ARGUMENTS
from decmesh.option_names import WARNING, spelled
from decmesh.scenario.load import load
from decmesh.scenario.option_setting import OptionSetting
from decmesh.studies.study.source import VariedLists

FLAG = re.compile(r"--[a-z]")
ERRORS = decmesh.FailedError, decmesh.ScenarioError
SHORT = {"run.duration_s": 0.01}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def error_of(function, *arguments, **options):
    with pytest.raises(ERRORS) as raised:
        function(*arguments, **options)
    return str(raised.value)


def test_each_spelled_flag_is_an_argument_of_the_api():
    sources = (path.read_text() for path in Path(decmesh.__file__).parent.rglob("*.py"))
    used = {flag for text in sources for flag in re.findall(r"""spelled\(['"](--[\w-]+)""", text)}
    assert "--runs" in used
    assert used <= ARGUMENTS.keys()
    functions = decmesh.study, decmesh.stress, decmesh.measure_consensus
    parameters = {name for each in functions for name in inspect.signature(each).parameters}
    names = {name.partition("=")[0] for flag, name in ARGUMENTS.items() if flag != WARNING}
    assert names <= parameters


@pytest.mark.parametrize(
    ("options", "named"),
    [
        ({"boards": "3:1"}, "boards='3:1:1'|boards='3:1'"),
        ({"loss": "0,x"}, "loss='x' is invalid"),
        ({"rounds": 10**9}, "rounds=1000000000 is out"),
        ({"tick_ms": 0.001}, "tick_ms=0.001 is out"),
        ({"delay_ms": 1e9}, "delay_ms=1000000000 must .* change the delay or tick_ms"),
        ({"burst_ms": 5}, "burst_ms needs exact=True"),
        ({"exact": True, "epochs": 5}, "exact=True cannot be combined with epochs"),
        ({"exact": True, "failover": True}, "combined with failover=True"),
        ({"exact": True, "boards": 50, "burst_ms": 5}, r"set=\{'body.modules': \d+, "),
        ({"timer": "x"}, "invalid timer='x'"),
        ({"bus": "x"}, "unknown bus='x'"),
        ({"bus": "can/per=1"}, "bus can/per=1: "),
        ({"protocol": "quorum/x"}, "invalid protocol='quorum/x'"),
        ({"channel": "superposition", "graph": "ring"}, "use range to vary"),
        ({"channel": "superposition", "noise": 1}, "noise=1 must .* of weakest"),
        ({"link_trace": "missing.log"}, "link_trace: missing.log: no such file"),
        ({"link_trace": "missing.log", "loss": 0.1}, "omit loss and delay_ms"),
        ({"out": "/dev/null/x", "boards": 3}, "another out$"),
    ],
)
def test_no_error_of_a_measurement_shows_a_flag(options, named):
    message = error_of(decmesh.measure_consensus, **options)
    assert re.search(named, message)
    assert not FLAG.search(message)


@pytest.mark.parametrize(
    ("function", "options", "named"),
    [
        ("study", {"set": {"run.seed": "x"}}, "^set run.seed: "),
        ("study", {"set": {"run.mode": "realtime"}}, r"add set=\{'run.mode': 'lockstep'"),
        ("study", {"vary": "link.loss=0:1"}, "or add samples$"),
        ("study", {"samples": 3}, "add vary KEY"),
        ("study", {"vary": {"link.loss": [2]}, "workers": 1}, "first error: link.loss: "),
        ("study", {"measure": "foot_shift_cm"}, r"add set=\{'body.legs': 2\}"),
        ("stress", {"rows": "x"}, "^rows='x' matches"),
        ("stress", {"rows": "x", "tolerate": "cut=1s"}, "e.g. tolerate='unplug "),
        ("test", {"time_s": -1}, "^time_s=-1 is invalid"),
        ("test", {"set": {"run.mode": "realtime"}}, r"add set=\{'run.mode': 'lockstep'"),
    ],
)
def test_no_error_of_a_sweep_shows_a_flag(function, options, named):
    message = error_of(getattr(decmesh, function), "paper", **options)
    assert re.search(named, message)
    assert not FLAG.search(message)
    assert spelled("--runs", 30) == "--runs 30"  # The names apply only during the call.


def test_no_note_shows_a_flag_but_a_row_is_that_of_the_command(caplog):
    changes = SHORT | {"link.loss": 0.1, "link.one_way": True}
    with warnings.catch_warnings(record=True, action="always") as caught:
        table = decmesh.study("paper", {"link.loss": [0, 2]}, set=changes, workers=1)
    issued = [str(each.message) for each in caught]
    assert "set={'link.loss': 0.1} has no effect, because vary link.loss overrides it" in issued
    assert "as in set={'link': [{'link': 'A-B', 'one_way': True, 'loss': 0.1}]}" in caplog.text
    assert not any(map(FLAG.search, [*issued, *caplog.messages]))
    assert table[1]["failure"].startswith("--vary link.loss: ")


@pytest.mark.parametrize("text", ["my --out 3", "a --set b=1 c", "x --runs 'y'"])
def test_a_flag_in_the_text_of_a_user_stays_text(text):
    assert repr(text) in error_of(decmesh.measure_consensus, graph=[text])
    assert repr(text) in error_of(decmesh.stress, "paper", rows=text)
    assert repr(text) in error_of(decmesh.study, "paper", measure=text)
    assert text in error_of(decmesh.test, f"{text}.toml")


def test_a_flag_in_a_file_name_stays_in_the_notes(caplog):
    file = Path("my --set 1.toml")
    file.write_text('extends = "paper"\nrequire = ["fell == 0"]\n')
    decmesh.run(file, set=SHORT | {"require": ["ended_s > 0"]})
    assert f"the requirements of set replace 1 requirement of {file}" in caplog.text
    (note,) = VariedLists(str(file), []).notes(['require=["ended_s > 0"]'])
    assert note.startswith(f"the requirements of --vary replace 1 requirement of {file}")


def test_a_key_in_a_value_stays_although_an_option_sets_that_key():
    duration = OptionSetting.of("--duration 0.2", "run.duration_s=0.2")
    assert "'run.duration_s'" in error_of(load, "paper", [duration, "run.seed=run.duration_s"])
    assert "increase --duration to" in error_of(load, "blackout", [duration])
    assert "increase run.duration_s to" in error_of(load, "blackout", [str(duration)])


def test_the_fix_for_realtime_depends_on_how_it_was_selected():
    option = OptionSetting.of("--realtime", "run.mode=realtime")
    stream, datagram = "rig.transport=stream", "rig.transport=datagram"
    assert "; omit --realtime or remove" in error_of(load, "can-fd", [option])
    assert f"omit --realtime and set {stream} or" in error_of(load, "can-fd", [datagram, option])
    typed = [datagram, "run.mode=realtime"]
    assert f"; set run.mode=lockstep and {stream} or" in error_of(load, "can-fd", typed)
