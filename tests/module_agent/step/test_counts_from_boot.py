"""`clock.counts_from_boot`: the firmware's tick, and the elections that can still be judged."""

import shutil
from pathlib import Path

import numpy as np
import pytest

import decmesh
from decmesh.cli.application import app
from decmesh.scenario.load import load
from decmesh.scenario.prepare import prepare
from decmesh.scenario.uses import CHECK
from decmesh.tolerance.plans.faults import Plan
from decmesh.tolerance.trials.trial import Trial
from module_agent.step.templates import TWO_LEGS, write_template
from protocol.robot.scenario import ScenarioError
from tests.decmesh.emulation import needs_emulator
from tests.module_agent.step.projects import needs_compiler, project  # noqa: F401

# ruff: noqa: F811 - the fixture is imported
pytestmark = [pytest.mark.slow, needs_compiler]
pytestmark += [pytest.mark.usefixtures("_in_empty_folder", "_forked_workers")]
KEY, UNJUDGED = "board.*.clock.counts_from_boot", "unjudged-elections"
SHARED_CLOCK_BOARD = Path(__file__).with_name("shared_clock_board.c")
"""The template `minimal` of release 0.7.0."""


@pytest.fixture(scope="module")
def minimal(tmp_path_factory):
    """A folder with the minimal template, which no test edits, so that it is built once."""
    write_template("minimal", folder := tmp_path_factory.mktemp("minimal") / "my board")
    return folder


def outage(joint, at_s=0.33):
    return {"at_s": at_s, "do": "unplug", "joint": joint, "duration_s": 0.007}


def run(folder, events, changes=None, *, follows=True):
    """Unless it `follows`, only the run's own ticks can fail it. Chips are slow to follow up."""
    settings = {KEY: True, "run.duration_s": 1.5, "unattended.how": "braked", "event": events}
    settings |= changes or {}
    if follows:
        return decmesh.run(folder / "robot.toml", set=settings)
    settings["allow"] = ["late-fault"]
    return decmesh.run(folder / "robot.toml", set=settings, follow_up=False)


@pytest.mark.parametrize("template", ["minimal", pytest.param("interrupts", marks=needs_emulator)])
def test_a_template_moves_as_with_a_shared_clock(tmp_path, template):
    write_template(template, tmp_path)
    own, shared = (
        run(tmp_path, [outage("hip")], {KEY: key}, follows=template == "minimal")
        for key in (True, False)
    )
    assert own.summary["state_sha256"] == shared.summary["state_sha256"]
    assert own.measures["agreed"] == 1
    assert own.verdicts == shared.verdicts == []


@pytest.mark.parametrize(
    "changes", [{}, pytest.param({"board.hip.mcu.core": "cortex-m4f"}, marks=needs_emulator)]
)
def test_firmware_that_needs_a_shared_clock_fails_with_a_hint(project, changes):
    shutil.copy(SHARED_CLOCK_BOARD, project / "board.c")
    result = run(project, [outage("hip")], changes, follows=not changes)
    assert result.status == "fail"
    assert any("clock of hip" in verdict.message for verdict in result.verdicts)


def test_the_tick_restarts_and_signals_keep_that_of_the_plant(project):
    source, send = project / "board.c", "  decmesh_send("
    record = 'decmesh_record("tick", in->readings.tick);'
    source.write_text(source.read_text().replace(send, record + send))
    result = run(project, [outage("hip")], {"board.hip.lumped_delay_ms": 10})
    ticks = np.asarray(result.signals["hip.tick"])
    assert ticks[:330].tolist() == list(range(330))
    assert ticks[337:].tolist() == list(range(-10, 1153))


@pytest.mark.parametrize(
    ("events", "changes", "elections"),
    [
        ([outage("all")], {}, 4),
        ([outage("all", 0.0)], {}, 0),
        ([outage("all")], {"board.ankle.clock.counts_from_boot": False}, 15),
        ([outage("hip"), outage("knee", 0.53), outage("ankle", 0.73)], {}, 15),
        ([outage("hip")], {"link.delay_ms": 2}, 4),
        ([], {"link.delay_ms": 2}, 15),
        ([outage("hip")], {"bus.ready_ms": 0.9}, 4),
    ],
)
def test_elections_count_until_the_time_of_the_plant_is_lost(minimal, events, changes, elections):
    required = ["agreed == 1", "agreed >= 0.1", "recovery_ms < 200", "overlap_ms < 500"]
    result = run(minimal, events, changes | {"require": required, "election.rounds": 12})
    kinds, status = {each.kind for each in result.verdicts}, "pass"
    if elections < 15:
        status = "inconclusive"
    assert len(result.epochs.number) == elections
    assert kinds - {"sole-exceeded"} == ({UNJUDGED} if elections < 15 else set())
    assert [each.status for each in result.requirements] == [status] * 3 + ["pass"]


def test_unjudged_elections_neither_fail_nor_confirm_a_trial(minimal):
    scenario = run(minimal, [outage("all")], {"require": ["agreed == 1"]}).scenario
    trial = Trial(scenario, Plan(()))
    outcome = trial.outcome(trial.evaluate())
    assert set(outcome.kinds) <= {"sole-exceeded"}  # The brakes tip the foot.
    assert "counts_from_boot" in outcome.unjudged


def test_other_boards_reject_the_key():
    with pytest.raises(ScenarioError, match=r"counts_from_boot: only a step board"):
        decmesh.run("paper", set={KEY: True})


def test_boards_that_boot_together_need_two_rounds_per_hop(minimal):
    assert run(minimal, [outage("all")], {"election.rounds": 4}).measures["overlap_ms"] < 100


def test_holders_do_not_inherit_the_key_and_a_saved_run_keeps_it(tmp_path, capsys):
    pytest.importorskip("mujoco")
    write_template(TWO_LEGS, tmp_path)
    keys = {"board.hip.clock.counts_from_boot": True, "run.duration_s": 0.05, "event": []}
    result = decmesh.run(tmp_path / "robot.toml", set=keys, follow_up=False)
    counting = [each.joint for each in result.scenario.boards if each.clock.counts_from_boot]
    assert counting == ["left_hip", "right_hip"]
    result.save(tmp_path / "run")
    app(
        ["save", str(tmp_path / "run"), "--out", str(tmp_path / "saved.toml")],
        standalone_mode=False,
    )
    assert "counts_from_boot" not in "".join(capsys.readouterr())
    assert "not exact" not in (tmp_path / "saved.toml").read_text()
    assert load(str(tmp_path / "saved.toml")).boards == result.scenario.boards


@pytest.mark.parametrize("skew_ppm", [0, 50])
def test_check_notes_that_a_skew_shifts_no_epochs(skew_ppm):
    notes = prepare("paper", [f"board.hip.clock.skew_ppm={skew_ppm}"], CHECK).notes
    assert any("skew_ppm" in note for note in notes) == bool(skew_ppm)
