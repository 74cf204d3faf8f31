"""The notes that each use of a scenario gets, and the errors of deeply nested tables."""

import warnings
from pathlib import Path

import pytest

import decmesh
from decmesh.scenario import uses
from decmesh.scenario.prepare import prepare
from decmesh.scenario.reading import available
from decmesh.scenario.writing import inline
from protocol.robot.scenario import ScenarioError

USES = {name: use for name, use in vars(uses).items() if isinstance(use, uses.Use)}
SHORT = "run.duration_s=0.1"
EVIDENCE = {
    "overrun of hip": "board.hip.clock.overrun_at_s=[5]",
    "outlasts the run": 'event=[{at_s=0.05,do="cut",link="knee-hip",duration_s=1}]',
}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def count(text, use, *settings):
    return sum(text in note for note in prepare("paper", [SHORT, *settings], use).notes)


@pytest.mark.slow
def test_no_built_in_scenario_gets_a_note_except_on_its_clock_skew():
    notes = [(name, note) for name in available() for note in prepare(name, [], uses.TEST).notes]
    assert [(name, note.split()[0]) for name, note in notes] == [("hardware", "clock.skew_ppm")]


@pytest.mark.slow
@pytest.mark.parametrize("text", EVIDENCE)
def test_every_use_gets_a_note_on_the_evidence_unless_it_sweeps(text):
    counts = {name: count(text, use, EVIDENCE[text]) for name, use in USES.items()}
    assert counts == {name: int(not use.varied) for name, use in USES.items()}


def test_only_a_use_that_starts_a_program_notes_its_unchecked_faults():
    settings = 'board.hip.command=["true"]', "link.duplicate=0.5"
    assert count("must inject link faults", uses.TEST, *settings) == 1
    assert count("must inject link faults", uses.STRESS, *settings) == 0


def test_a_use_imports_custom_code_only_if_it_specifies_that():
    Path("law.py").write_text("raise RuntimeError('imported')\nclass Law: ...\n")
    assert prepare("paper", ["controller=law:Law"], uses.TEST).scenario.rig.sources
    with pytest.raises(ScenarioError, match="imported"):
        prepare("paper", ["controller=law:Law"], uses.RUN)


def test_python_logs_the_events_that_a_script_drops(caplog):
    decmesh.Robot("push", set={"event": [{"at_s": 1, "do": "heal"}]})
    (note,) = caplog.messages
    assert "replace 3 events of push" in note


def test_python_does_not_log_the_note_that_loading_has_issued(caplog):
    boards = decmesh.Scenario("paper").tables["board"][::2]
    Path("robot.toml").write_text(f'extends = "paper"\nboard = {inline(boards)}\n')
    with warnings.catch_warnings(record=True) as issued:
        warnings.simplefilter("always")
        decmesh.Robot("robot.toml")
    assert ["drop knee" in str(each.message) for each in issued] == [True]
    assert caplog.messages == []


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_study_logs_more_notes_than_its_limit_without_a_warning(caplog):
    times = [[5 + index] for index in range(12)]
    vary = {"board.hip.clock.overrun_at_s": times}
    decmesh.study("paper", vary, set={"run.duration_s": 0.01}, workers=1)
    assert "overrun of hip" in caplog.messages[0]
    assert caplog.messages[-1] == "further notes are omitted"


@pytest.mark.parametrize("depth", [101, 300, 5000])
@pytest.mark.parametrize("brackets", [("[", "]"), ("{a=", "}")])
def test_a_deep_base_file_is_named_in_one_line(depth, brackets):
    Path("base.toml").write_text(f"event = {brackets[0] * depth}1{brackets[1] * depth}")
    Path("robot.toml").write_text('extends = "base.toml"')
    with pytest.raises(ScenarioError, match=r"^base.toml: .* too deeply$"):
        decmesh.Scenario("robot.toml")
