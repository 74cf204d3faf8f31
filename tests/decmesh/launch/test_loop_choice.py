"""The choice between the native tick loop and the Python plant gives its reason."""

import json

import pytest
from typer.testing import CliRunner

from decmesh.cli.application import app
from decmesh.launch.native.choice import LOOP_AVAILABLE, choose_loop
from decmesh.scenario.load import load
from module_agent.backend import BACKEND_VARIABLE
from protocol import edits

pytestmark = pytest.mark.skipif(not LOOP_AVAILABLE, reason="installed without a C compiler")


@pytest.fixture(autouse=True)
def _no_edits(monkeypatch):
    """These tests change the switches that force C, so an edit would become the reason."""
    monkeypatch.setattr(edits, "all_edits", dict)


@pytest.mark.parametrize(
    ("name", "backend", "reason"),
    [
        ("paper", "C", "all features are supported"),
        ("survivor", "C", "all features are supported"),
        ("computed-torque", "C", "all features are supported"),
        ("cortex-m", "Python", "emulated boards at ankle, knee, hip"),
    ],
)
def test_the_choice_gives_its_reason(name: str, backend: str, reason: str) -> None:
    assert choose_loop(load(name)) == (backend, reason)


@pytest.mark.slow
def test_check_names_the_loop(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(BACKEND_VARIABLE, "python")
    text, data = (
        CliRunner().invoke(app, ["check", "computed-torque", *flag]) for flag in ([], ["--json"])
    )
    assert (text.exit_code, data.exit_code) == (0, 0)
    assert "backend of ankle, knee, hip: Python (DECMESH_BOARDS=python is set)" in text.stdout
    assert "tick loop of in-process runs: Python (Python boards at ankle, knee, hip)" in text.stdout
    expected = {"backend": "Python", "reason": "Python boards at ankle, knee, hip"}
    assert json.loads(data.stdout)["tick_loop"] == expected


@pytest.mark.slow
@pytest.mark.parametrize(
    ("flags", "switch", "expected"),
    [
        ([], "", []),
        (["--verbose"], "", ["backend", "tick loop", "scope"]),
        ([], "python", ["tick loop"]),
        ([], "off", ["tick loop"]),
    ],
)
def test_check_prints_what_needs_no_action_only_if_verbose(
    monkeypatch: pytest.MonkeyPatch, flags: list[str], switch: str, expected: list[str]
) -> None:
    monkeypatch.setenv("DECMESH_LOOP", switch)
    result = CliRunner().invoke(app, ["check", "paper", *flags])
    assert result.exit_code == 0
    subjects = "backend", "tick loop", "scope"
    assert [subject for subject in subjects if f"\n{subject}" in result.stdout] == expected


def test_an_invalid_switch_is_pointed_out(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DECMESH_LOOP", "off")
    backend, reason = choose_loop(load("paper"))
    assert backend == "C"
    assert "DECMESH_LOOP='off' is ignored" in reason
