"""`run` and `explain` name the setting that prevents a fall with a limp joint."""

import re
from pathlib import Path

import pytest

from decmesh.scenario.load import load
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import RUN
from decmesh.text.brake_hint import brake_hint
from decmesh.verdict.repeats.limp_fall import limp_joints
from tests.commands import decmesh
from tests.decmesh.cli.quick_explain import explain_without_shortening

pytestmark = pytest.mark.slow

UNPLUG = '{at_s=0.5, do="unplug", joint="knee"}'
PUSH = '{at_s=0.6, do="push", segment="trunk", force_n=5000, duration_s=0.3}'
ALL, OWN = "unattended.how=braked", "board.knee.unattended.how=braked"


def settings_in(text: str) -> list[str]:
    return re.findall(r"--set (\S*unattended\S*)", text)


@pytest.mark.parametrize(
    ("duration_s", "events", "expected"),
    [(3, UNPLUG, [ALL]), (0.6, UNPLUG, [ALL]), (3, f"{UNPLUG}, {PUSH}", [])],
    ids=["run", "follow-up", "push"],
)
def test_run_and_explain_agree(
    duration_s: float, events: str, expected: list[str], tmp_path: Path
) -> None:
    text = f'extends = "paper"\nevent = [{events}]\nrun.duration_s = {duration_s}\n'
    (tmp_path / "robot.toml").write_text(text, "utf-8")
    run = decmesh("run", "robot.toml", "--twin", "--out", "fall", cwd=tmp_path)
    assert "Traceback" not in run.stderr
    explanations = [explain_without_shortening(each, tmp_path) for each in ("robot.toml", "fall")]
    for output in (run.stdout, *explanations):
        assert "FAIL" in output
        assert settings_in(output) == expected


@pytest.mark.parametrize(
    ("name", "setting", "joints", "expected"),
    [
        ("paper", "board.hip.unattended.how=limp", ["knee"], [ALL]),
        ("paper", "board.knee.unattended.how=limp", ["knee"], [OWN]),
        ("paper", "board.knee.unattended.how=limp", ["knee", "hip"], [ALL, OWN]),
        ("biped", "unattended.how=limp", ["left_knee"], [ALL]),
        ("biped", "board.knee.unattended.how=limp", ["left_knee"], [f"board.left_knee.{ALL}"]),
    ],
)
def test_the_named_settings_brake_the_joints(
    name: str, setting: str, joints: list[str], expected: list[str]
) -> None:
    (line,) = brake_hint(joints, prepare(name, [setting], RUN).written)
    assert settings_in(line) == expected
    assert not {*joints} & {*limp_joints(load(name, [setting, *expected]))}
