"""A link fault that the user sets gets a note if an event of the scenario makes it milder."""

import pytest

import decmesh
from decmesh.scenario.load import load
from decmesh.scenario.messages.link_overrides import link_override_notes
from tests.commands import decmesh as command

HEAL = "{at_s = 0.01, do = 'heal', link = 'ankle-knee'}"
LOSS = "{at_s = 0.01, do = 'loss', link = 'all', loss = 0.3}"


@pytest.mark.parametrize(
    ("event", "setting", "noted"),
    [
        (HEAL, "link.loss=0.5", True),
        (HEAL, "link.delay_ms=3", True),
        (HEAL, "link.ankle-knee.jitter_ms=2", True),
        (HEAL, "link.knee-hip.loss=0.5", False),
        (HEAL, "link.loss=0", False),
        (HEAL, "run.seed=3", False),
        (LOSS, "link.loss=0.5", True),
        (LOSS, "link.loss=0.1", False),
        (LOSS, "link.delay_ms=3", False),
        ("{at_s = 0.01, do = 'cut', link = 'knee-hip', duration_s = 1}", "link.loss=0.5", False),
    ],
)
def test_only_a_fault_that_becomes_milder_gets_a_note(event, setting, noted):
    settings = [f"event=[{event}]", setting]
    notes = list(link_override_notes(load("paper", settings), settings))
    start = (
        f"{setting.partition('=')[0]} applies from the start, but the scenario's events at 0.01 s"
    )
    assert [note.startswith(start) for note in notes] == [True] * noted


@pytest.mark.slow
def test_run_prints_the_note(tmp_path):
    settings = [f"--set=event=[{HEAL}]", "--set=link.loss=0.5", "--duration=0.3"]
    result = command("run", "paper", "--twin", *settings, "--out", tmp_path / "run")
    assert "link.loss applies from the start" in result.stderr


@pytest.mark.slow
@pytest.mark.usefixtures("_forked_workers")
def test_a_study_gives_the_note_once(caplog):
    settings = {"event": [{"at_s": 0.01, "do": "heal", "link": "all"}], "run.duration_s": 0.3}
    decmesh.study("paper", vary={"link.loss": [0, 0.5, 0.9]}, set=settings, workers=1)
    assert caplog.text.count("link.loss applies from the start") == 1
