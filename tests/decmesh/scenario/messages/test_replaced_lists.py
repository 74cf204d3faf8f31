"""A list that drops inherited events, link faults or requirements gets a note."""

import json
from pathlib import Path

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.scenario.prepare import prepare
from decmesh.scenario.reading import available, read_scenario
from decmesh.scenario.uses import RUN
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.plans.subject import Subject
from tests.commands import decmesh
from tests.file_notes import notes_on_files

LOSS = 'event=[{at_s=1,do="loss",loss=0.001}]'


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def notes(base, text="", *settings):
    Path("my.toml").write_text(f'extends = "{base}"\n{text}\n')
    return notes_on_files("my.toml", settings)


def test_the_note_names_the_file_that_lists_the_events():
    (note,) = notes("hotplug-limp", LOSS)
    assert note == (
        "the events of my.toml replace 2 events of hotplug-limp; copy them from `decmesh scenarios"
        " hotplug` to keep them"
    )


def test_link_faults_and_requirements_get_a_note():
    (link,) = notes("lossy", "[[link]]\ndelay_ms = 1")
    assert "1 link fault of lossy" in link
    (required,) = notes("paper", 'require=["fell == 0", "epochs > 1"]', 'require=["fell==0"]')
    assert "--set replace 1 requirement of my.toml" in required


def test_clearing_keeping_and_editing_get_no_note():
    assert notes("hotplug", "event = []") == []
    assert notes("hotplug", LOSS, "event=[]") == []
    assert notes("hotplug", "event = []", LOSS) == []
    assert notes("lossy", "link = [{loss=0.2}, {delay_ms=1}]", "link.loss=0.1") == []
    assert notes("push", "", "event.push.force_n=1") == []
    assert notes("paper", LOSS, 'event=[{at_s=1.0,do="faults",link="all",loss=0.001}]') == []


def test_no_built_in_scenario_gets_a_note():
    assert not [note for name in available(emulated=True) for note in notes_on_files(name)]


def test_a_finding_gets_no_note():
    source = read_scenario("storm")
    source.tree["event"].append({"at_s": 0.1, "do": "cut", "link": "all"})
    source.tree["link"].append({"loss": 0.5, "protected": True})
    Path("finding.toml").write_text(Subject(source, 1.0).file_text(Plan(()), Path()))
    assert 'extends = "storm"' in Path("finding.toml").read_text()
    assert not notes_on_files("finding.toml")


def test_a_run_gets_the_note():
    (note,) = prepare("hotplug-limp", [LOSS], RUN).notes
    assert "replace 2 events of hotplug-limp" in note


@pytest.mark.slow
def test_check_lists_the_note():
    result = CliRunner().invoke(app, ["check", "hotplug-limp", "--set", LOSS, "--json"])
    assert any("replace 2 events" in line for line in json.loads(result.stdout)["warnings"])


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    ["study hotplug-limp --seeds 1 --measure energy_j", "stress hotplug-limp --rows cut --runs 20"],
)
def test_study_and_stress_print_the_note_once(command):
    settings = "--set", LOSS, "--set", "run.duration_s=1.1", "--set", "run.tick_ms=5"
    result = decmesh(*command.split(), *settings, "--workers", "1", "--out", "out")
    assert "out" in result.stdout, result.stderr
    assert result.stderr.count("replace 2 events of hotplug-limp") == 1
